/**
 * The storage API that applications see: the replicated state ({@link io.pbft.checkpoint.State} and {@link
 * io.pbft.checkpoint.StateView}) and {@link io.pbft.checkpoint.StorageFailure}.
 *
 * <p>The subpackages in {@code pbft-checkpoint} implement the journal, the Merkle tree and checkpoints.
 */
package io.pbft.checkpoint;
