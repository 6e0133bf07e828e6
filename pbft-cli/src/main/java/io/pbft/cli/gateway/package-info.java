/** Access to any service without its code: {@code pbft call}, and the HTTP gateway with its log of idempotency keys. */
package io.pbft.cli.gateway;
