package io.pbft.simulator.check;

import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.ledger.LedgerFrontier;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.replica.LedgerStatus;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.NewViewPlan;
import io.pbft.replica.core.Promise;
import io.pbft.replica.ledger.IndexRecord;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.simulator.node.ReplicaNode;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Checks that correct replicas compute the same ledger, that it has an entry for exactly the non-null batches, and that
 * every entry under a head that a correct replica signs is durable on a correct disk. Not thread-safe.
 */
final class LedgerCheck {
    private final ViolationCollector findings;
    private final Supplier<Stream<ReplicaNode>> correctReplicas;

    /** The entries that correct replicas have executed, by index. */
    private final TreeMap<Long, LedgerEntry> entries = new TreeMap<>();

    /** The head after each sequence number that has an entry. */
    private final TreeMap<Long, LedgerHead> headsBySeq = new TreeMap<>(Map.of(0L, LedgerHead.EMPTY));

    private final TreeSet<Long> nonNullSeqs = new TreeSet<>(List.of(0L));
    private LedgerFrontier frontier = LedgerFrontier.EMPTY;
    private long signedSize;
    private final Map<List<Object>, Boolean> completeByStatus = new HashMap<>();

    LedgerCheck(ViolationCollector findings, Supplier<Stream<ReplicaNode>> correctReplicas) {
        this.findings = findings;
        this.correctReplicas = correctReplicas;
    }

    void onEffect(int replica, Effect effect) {
        if (effect instanceof Effect.Execute batch && !batch.seed().equals(NewViewPlan.NULL_DIGEST)) {
            nonNullSeqs.add(batch.seq());
        } else if (effect instanceof Effect.AppendLedger append) {
            onAppend(replica, append.index(), append.entry());
        } else if (effect instanceof Effect.JournalAndSend send
                && send.promise() instanceof Promise.SendCheckpoint vote) {
            onSigned(vote.checkpoint());
        }
    }

    private void onAppend(int replica, long index, LedgerEntry entry) {
        if (index == frontier.size() && entry.seq() > headsBySeq.lastKey()) {
            entries.put(index, entry);
            frontier = frontier.append(entry.leafHash());
            headsBySeq.put(entry.seq(), frontier.head());
        } else if (!entry.equals(entries.get(index))) {
            findings.report(
                    Check.LEDGER,
                    "replica " + replica + " computed ledger entry " + index + " for sequence number " + entry.seq()
                            + " differently from its correct peers");
        }
    }

    private void onSigned(Checkpoint vote) {
        findings.markActive(Check.LEDGER);
        Optional<LedgerHead> expected = Optional.ofNullable(headsBySeq.get(nonNullSeqs.floor(vote.seq())));
        if (expected.isEmpty() || !vote.ledger().equals(expected)) {
            findings.report(Check.LEDGER, "the ledger head in " + ViolationText.of(vote) + " does not match the log");
        } else if (expected.get().size() > signedSize) {
            checkDurable(signedSize, expected.get().size());
            signedSize = expected.get().size();
        }
    }

    /** Checks at the end of a run that no later write has destroyed an entry. */
    void checkAllDurable() {
        checkDurable(0, signedSize);
    }

    private void checkDurable(long from, long to) {
        LongStream.range(from, to)
                .filter(index -> correctReplicas.get().noneMatch(replica -> hasDurably(replica, index)))
                .findFirst()
                .ifPresent(index -> findings.report(
                        Check.LEDGER,
                        "a signed head covers ledger entry " + index + ", but no correct replica has it on disk"));
    }

    /**
     * Returns whether the replica's ledger is certified as far as it must be and has no gap that it can close. An entry
     * is out of reach if administrators have removed every correct replica that has it.
     */
    boolean isComplete(ReplicaNode replica, boolean mustCertifyAll) {
        LedgerStatus status = replica.ledger().status().orElse(null);
        if (status == null || status.entries() < (mustCertifyAll ? frontier.size() : 0)) {
            return false;
        }
        // Reading all entries is slow, so it is repeated only if the status has changed.
        return completeByStatus.computeIfAbsent(
                List.of(
                        replica.index(),
                        replica.startCount(),
                        replica.config().era().number(),
                        status.describeGaps()),
                key -> hasNoGapToClose(replica, status));
    }

    private boolean hasNoGapToClose(ReplicaNode replica, LedgerStatus status) {
        if (status.hasGaps()) {
            List<ReplicaNode> peers = correctReplicas
                    .get()
                    .filter(peer -> peer.isUp() && replica.hasMember(peer.index()))
                    .toList();
            return LongStream.range(0, status.entries())
                    .anyMatch(index -> peers.stream().noneMatch(peer -> hasDurably(peer, index)));
        }
        if (!LongStream.range(0, status.entries()).allMatch(index -> hasDurably(replica, index))) {
            findings.report(
                    Check.LEDGER, "replica " + replica.index() + " reports a complete ledger, but lacks an entry");
        }
        return true;
    }

    private boolean hasDurably(ReplicaNode replica, long index) {
        LedgerReader reader = new LedgerReader(replica.ledger().durableContent());
        try {
            List<IndexRecord> records = LedgerReader.await(reader.records(index, index + 1));
            return records.get(0).entry().equals(entries.get(index))
                    && !LedgerReader.await(reader.bodies(records)).isEmpty();
        } catch (LedgerException e) {
            return false;
        }
    }
}
