/** Runs Apache Kafka with pbft as a replacement for ZooKeeper. */
package io.pbft.trials.kafka;
