/**
 * Internal: stores, reads, copies and verifies the files of a ledger. See docs/reference/ledger.md. The directory, the
 * reader and the copier have no thread or clock of their own, so the simulator runs them unchanged.
 *
 * <p>An executed batch reaches an auditor in these steps:
 *
 * <ol>
 *   <li>{@code LedgerCommitment} adds an entry to a Merkle tree whose right edge is part of the replicated state. A stable
 *       checkpoint therefore certifies the ledger up to that point.
 *   <li>{@code LedgerAppender} writes the entries before each checkpoint, and {@code VoterLedger} publishes the certified
 *       heads and serves readers. An observer keeps its own copy current with {@code LedgerFollower}.
 *   <li>{@code pbft ledger verify} checks a copy against the genesis with {@code LedgerVerifier}, which executes nothing.
 *   <li>{@code pbft ledger replay} executes the entries with {@code LedgerReplay}, and compares the outcomes and the state
 *       roots. Its {@code ReplayDriver} uses the same {@code Execution} and {@code OperationRunner} as a replica. Like a
 *       restore, a replay runs the store callbacks of its own checkpoints. It also limits the requests of other threads, so
 *       its queue stays bounded.
 * </ol>
 */
package io.pbft.replica.ledger;
