/** Manages the ports and peer connections of a replica. */
package io.pbft.replica.server.net;
