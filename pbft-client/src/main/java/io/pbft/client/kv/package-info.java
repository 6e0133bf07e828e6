/** A typed client for the built-in key-value service, built on {@link io.pbft.client.PbftClient}. */
package io.pbft.client.kv;
