/** A front end that serves ZooKeeper clients from a pbft cluster. */
package io.pbft.zookeeper;
