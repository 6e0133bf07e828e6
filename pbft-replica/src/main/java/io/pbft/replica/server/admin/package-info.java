/** Support for a replica's HTTP admin endpoint. */
package io.pbft.replica.server.admin;
