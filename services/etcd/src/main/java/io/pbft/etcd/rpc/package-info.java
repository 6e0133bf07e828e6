/**
 * The table of etcd's remote methods, independent of gRPC and HTTP. The KV, Watch and Lease methods delegate to {@link
 * io.pbft.etcd.api.Etcd}. Locks and elections are built from those methods, and the administrative methods describe
 * this front end as a cluster with one member.
 */
package io.pbft.etcd.rpc;
