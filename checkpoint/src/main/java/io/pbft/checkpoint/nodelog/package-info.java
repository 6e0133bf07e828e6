/**
 * Stores the state tree in an append-only log inside LMDB. A checkpoint appends the nodes that it changes and shares
 * all others with earlier checkpoints, so a checkpoint is just a reference to its root. {@link
 * io.pbft.checkpoint.nodelog.NodeLog} describes the layout, and {@link io.pbft.checkpoint.nodelog.CleaningPolicy} explains
 * how space is reclaimed. No class here is thread-safe.
 */
package io.pbft.checkpoint.nodelog;
