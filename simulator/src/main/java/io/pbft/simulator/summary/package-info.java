/** Describes a finished run for people: which faults acted, how the nodes reacted, and which checks failed. */
package io.pbft.simulator.summary;
