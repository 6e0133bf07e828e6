/** Collects and exchanges replica statuses, and decides whether a replica is ready. Not public API. */
package io.pbft.replica.server.status;
