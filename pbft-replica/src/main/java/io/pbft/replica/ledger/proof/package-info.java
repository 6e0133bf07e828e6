/**
 * Internal: creates and verifies proofs about a ledger's entries, its heads and the keys of the state, and analyzes
 * forks. See docs/reference/ledger.md.
 */
package io.pbft.replica.ledger.proof;
