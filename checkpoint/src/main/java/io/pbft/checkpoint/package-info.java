/**
 * The storage API that applications see: the replicated state ({@link io.pbft.checkpoint.State} and {@link
 * io.pbft.checkpoint.StateView}) and {@link io.pbft.checkpoint.StorageFailure}.
 *
 * <p>The internal subpackages implement the journal, the Merkle tree, checkpoints and state transfer. Their contracts
 * are {@link io.pbft.checkpoint.journal.Journal} and {@link io.pbft.checkpoint.store.StateStore}, each with an on-disk
 * implementation for servers and an in-memory one for simulations. {@code docs/explanation/storage.md} describes the
 * design.
 */
package io.pbft.checkpoint;
