/**
 * Internal: the canonical binary encoding of messages, statements and certificates, the payload that signatures cover,
 * and the JSON form of the cluster configuration.
 */
package io.pbft.protocol.codec;
