/**
 * The replicated state machine of the etcd service: a multi-version key-value store with transactions, compaction and
 * leases. Only {@link io.pbft.etcd.store.EtcdMachine} is public.
 */
package io.pbft.etcd.store;
