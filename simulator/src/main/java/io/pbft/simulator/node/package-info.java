/** Simulated replicas, clients and administrators, which host the real protocol cores. */
package io.pbft.simulator.node;
