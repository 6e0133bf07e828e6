/** Trials that run etcd's clients and applications against {@code pbft etcd}, and compare it with etcd itself. */
package io.pbft.trials.etcd;
