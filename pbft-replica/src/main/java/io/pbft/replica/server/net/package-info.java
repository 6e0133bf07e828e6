/**
 * Connects a replica to the transport: addresses and keys, admission control, signature verification and message
 * queues. Not public API.
 */
package io.pbft.replica.server.net;
