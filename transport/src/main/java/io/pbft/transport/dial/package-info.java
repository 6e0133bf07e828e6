/** Internal: resolves the addresses of replicas, and decides when a node may try to connect to them. */
package io.pbft.transport.dial;
