/**
 * etcd's v3 data model and wire protocols on a pbft cluster.
 *
 * <p>While the requests in the queue of {@code Driver} exceed 2 MiB, a connection's thread processes that queue before it
 * reads further ones.
 */
package io.pbft.etcd;
