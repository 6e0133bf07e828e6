/** Fetches era transition proofs from replicas whose keys a client or replica does not know yet. */
package io.pbft.transport.discovery;
