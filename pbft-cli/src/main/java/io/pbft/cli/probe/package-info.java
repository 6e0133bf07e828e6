/** Queries the status of replicas over authenticated connections, from any machine with a client key. */
package io.pbft.cli.probe;
