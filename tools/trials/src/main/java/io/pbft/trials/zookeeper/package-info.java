/** Checks that ZooKeeper clients observe the same behavior on pbft as on ZooKeeper. */
package io.pbft.trials.zookeeper;
