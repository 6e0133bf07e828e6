/**
 * The logic of the etcd front end as a deterministic, single-threaded function. {@link io.pbft.etcd.core.FrontEnd}
 * receives requests, the cluster's replies and the time, and produces responses and {@link io.pbft.etcd.core.Effects}.
 * It holds no copy of the data.
 */
package io.pbft.etcd.core;
