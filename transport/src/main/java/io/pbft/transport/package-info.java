/**
 * Exchanges opaque frames between authenticated nodes. The entry point is {@link
 * io.pbft.transport.Transport}.
 *
 * <p>Frames may be lost if a queue is full or a connection breaks, so the protocol layer retransmits when necessary.
 * Frames are never corrupted or forged, and never reordered within one lane of a connection.
 *
 * <p>Inside TLS 1.3, each frame is a 4-byte big-endian length followed by that many bytes. The length must not exceed
 * the limit for the sender. The accepting side first sends an empty frame to confirm the connection, and both sides use
 * empty frames as keep-alives.
 */
package io.pbft.transport;
