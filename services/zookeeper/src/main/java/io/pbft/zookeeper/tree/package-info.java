/**
 * ZooKeeper's tree as a replicated state machine, and the protocol between front ends and replicas.
 *
 * <p>A <em>speaker</em> is one run of a front end, identified by a random number. A session's <em>turn</em> is a
 * counter that increases whenever its client reconnects.
 *
 * <p>Encodings, and the messages of exceptions that replicas throw, are replicated state. Changing them would make
 * replicas diverge during a rolling upgrade.
 */
package io.pbft.zookeeper.tree;
