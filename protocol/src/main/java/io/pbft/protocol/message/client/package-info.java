/** Internal: the messages between clients and replicas, for requests, replies, reads and event subscriptions. */
package io.pbft.protocol.message.client;
