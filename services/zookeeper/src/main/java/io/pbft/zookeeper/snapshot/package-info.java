/** Reads the snapshots and transaction logs of a ZooKeeper server, so that a new cluster can start with its tree. */
package io.pbft.zookeeper.snapshot;
