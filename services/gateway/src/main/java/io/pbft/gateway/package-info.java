/**
 * The HTTP gateway to all services, with its log of idempotency keys. {@link io.pbft.gateway.Gateway} starts it.
 *
 * <p>One event loop, {@code gateway-net}, serves all connections and calls, and no thread waits for a call. The
 * client's pool ({@code pbft-callbacks}) delivers events, and a fixed pool ({@code gateway-worker}) handles TLS
 * handshakes and monitoring. The limit on connections bounds the handshakes. Each task of {@code pbft-callbacks},
 * {@code gateway-sync} and {@code gateway-eras} belongs to a call or an event stream, and {@code EraProofs} queues at
 * most as many downloads as there can be connections.
 */
package io.pbft.gateway;
