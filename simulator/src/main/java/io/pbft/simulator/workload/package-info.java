/** The application that simulated clusters replicate, its operations and its sequential specification. */
package io.pbft.simulator.workload;
