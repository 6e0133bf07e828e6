/** Jute, the serialization format of ZooKeeper's protocol and transaction logs. */
package io.pbft.zookeeper.jute;
