/** Stores a replica's configuration, rejects unsafe changes and compares it with its peers'. Not public API. */
package io.pbft.replica.server.config;
