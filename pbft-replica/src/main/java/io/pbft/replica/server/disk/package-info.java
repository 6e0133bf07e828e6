/** Opens, recovers, inspects, backs up and restores a replica's data directory. Not public API. */
package io.pbft.replica.server.disk;
