/**
 * Runs a replica in a process, by providing threads, queues, storage and networking for a {@link
 * io.pbft.replica.driver.ReplicaDriver}. Start with {@link io.pbft.replica.server.ReplicaServer}.
 *
 * <pre>
 * network threads -> Admission -> VerifierPool -> Inbox -> CoreLoop (the driver) -> journal thread -> Inbox
 *                                                           |                   \-> reply thread -> network
 *                                                           \-> network
 * </pre>
 *
 * <p>On a machine with one or two CPUs, all of this runs on the network thread by default, because handoffs between
 * threads would cost more than they gain.
 *
 * <p>{@link io.pbft.replica.server.net.Admission} limits each sender's messages from their arrival until the core has
 * processed them. Excess messages are dropped and counted. Local completions are never dropped.
 */
package io.pbft.replica.server;
