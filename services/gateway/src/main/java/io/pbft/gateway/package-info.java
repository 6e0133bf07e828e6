/** The HTTP gateway to all services, with its log of idempotency keys. {@link io.pbft.gateway.Gateway} starts it. */
package io.pbft.gateway;
