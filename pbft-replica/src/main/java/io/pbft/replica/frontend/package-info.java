/**
 * Replicated building blocks for services that are used through a front end: a clock that heartbeats advance, and
 * uploads of requests that exceed one operation. The stored bytes and the exception messages are replicated state.
 *
 * <p>The event loops of the etcd and ZooKeeper front ends and of the guest forwarder receive replies and events from their
 * client. These queues have no fixed bound, so their consumer must never wait for the cluster.
 */
package io.pbft.replica.frontend;
