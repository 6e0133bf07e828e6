/**
 * The state machine API and the driver that runs the protocol core. Applications implement {@link
 * io.pbft.replica.StateMachine}. {@link io.pbft.replica.ReplicaDriver} connects the core to storage and the network, in
 * both the server and the simulator.
 */
package io.pbft.replica;
