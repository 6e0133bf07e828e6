/** A linearizability checker for the history of a single object. */
package io.pbft.simulator.linear;
