/** Internal: turns the core's promises and reservations into journal entries, and restores them after a restart. */
package io.pbft.replica.journal;
