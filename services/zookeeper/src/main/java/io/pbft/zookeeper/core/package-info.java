/**
 * The front end's logic as a deterministic state machine. Client frames, cluster responses and time are inputs, and
 * everything to be sent is an effect. This package uses no clock, socket, thread or randomness, so tests can simulate
 * it.
 *
 * <p>Here, "client" means a ZooKeeper client, unless the text refers to a client of the cluster.
 */
package io.pbft.zookeeper.core;
