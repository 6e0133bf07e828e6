/**
 * Internal: the parts of a running client that surround its core. They provide the interface to the network,
 * backpressure, session epochs and the tracking of the cluster's configuration.
 */
package io.pbft.client.runtime;
