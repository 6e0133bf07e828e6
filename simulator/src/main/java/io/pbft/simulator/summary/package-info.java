/** Describes a finished run for people: which faults acted, how the nodes reacted, and what the checks found. */
package io.pbft.simulator.summary;
