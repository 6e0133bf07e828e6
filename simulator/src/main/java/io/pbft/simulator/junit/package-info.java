/**
 * The public API for testing your own state machine in the simulator. Start with {@link
 * io.pbft.simulator.junit.SimulatedCluster}.
 */
package io.pbft.simulator.junit;
