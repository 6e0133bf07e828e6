/**
 * The deterministic client protocol: batching, retransmission, reply quorums, reads and event subscriptions. This
 * package uses no clocks, threads, sockets, randomness or logging. Start with {@link io.pbft.client.core.ClientCore}.
 */
package io.pbft.client.core;
