/**
 * Internal: the write-ahead log that persists a replica's votes, with its segment format, group commit and crash
 * recovery.
 */
package io.pbft.checkpoint.journal;
