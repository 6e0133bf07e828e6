/**
 * Internal: the canonical binary encoding of messages, statements and certificates, and the payload that signatures
 * cover.
 */
package io.pbft.protocol.codec;
