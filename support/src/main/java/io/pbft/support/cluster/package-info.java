/** Looks up a cluster's earlier eras and its services on behalf of a client. */
package io.pbft.support.cluster;
