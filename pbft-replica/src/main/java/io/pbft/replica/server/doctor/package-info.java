/** Derives the findings of {@code pbft doctor} from the statuses of all replicas. Not public API. */
package io.pbft.replica.server.doctor;
