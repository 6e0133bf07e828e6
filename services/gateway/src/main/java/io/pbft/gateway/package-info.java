/**
 * The HTTP gateway to all services, with its log of idempotency keys. {@link io.pbft.gateway.Gateway} starts it.
 *
 * <p>One event loop, {@code gateway-net}, serves all connections and calls, and no thread waits for a call. Fixed pools
 * deliver events ({@code gateway-callbacks}), and handle TLS handshakes and monitoring ({@code gateway-worker}). The limit
 * on connections bounds the handshakes. Each task of {@code gateway-callbacks}, {@code gateway-sync} and
 * {@code gateway-eras} belongs to a call or an event stream, and {@code EraProofs} queues at most 256 downloads per era.
 */
package io.pbft.gateway;
