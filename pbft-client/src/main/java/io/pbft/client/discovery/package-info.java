/** Finds the current configuration of a cluster whose replica keys have all changed. It is not API. */
package io.pbft.client.discovery;
