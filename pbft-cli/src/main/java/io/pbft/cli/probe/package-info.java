/** Asks the replicas of a cluster how they are, over the authenticated network, from any machine that has a client's key. */
package io.pbft.cli.probe;
