/**
 * Queries the status and era history of replicas over authenticated connections, from any machine with a client key.
 */
package io.pbft.cli.probe;
