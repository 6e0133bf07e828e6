/** Internal: the Merkle tree over the replicated state, and the tree comparison that drives state transfer. */
package io.pbft.checkpoint.tree;
