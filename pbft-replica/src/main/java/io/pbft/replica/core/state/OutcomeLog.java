package io.pbft.replica.core.state;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.LongStream;

/**
 * Stores the outcomes of the batches above the stable checkpoint. See spec/outcomes.md. Not thread-safe.
 *
 * <p>The digest of an outcome covers the digest of the previous outcome, its <em>parent</em>. Outcomes therefore form a
 * <em>chain</em>, and replicas that agree on one digest agree on all earlier outcomes. This class also tracks the chain
 * that produced the current state, and how much of it a quorum has confirmed.
 */
public final class OutcomeLog {
    /** The last outcome of a chain. */
    public record Head(long seq, Digest digest) {
        public static final Head NONE = new Head(0, Digest.ZERO);
    }

    private final LogSize logSize;

    /**
     * The known outcomes by sequence number, with the most recently added one first. A sequence number can have several
     * outcomes, for example if the replica executed the batch again from a different parent, or if a repair supplied a
     * certified outcome that overrides the replica's own.
     */
    private final TreeMap<Long, ArrayDeque<OutcomeRecord>> known = new TreeMap<>();

    /** The digests at the end of the current chain that the replica has not confirmed. */
    private final TreeMap<Long, Digest> unconfirmed = new TreeMap<>();

    private Head head = Head.NONE;

    /**
     * The sequence number of the last confirmed outcome of the current chain. It is -1 if the replica has loaded a
     * checkpoint whose last outcome is not known to be confirmed.
     */
    private long confirmedSeq;

    OutcomeLog(LogSize logSize) {
        this.logSize = logSize;
    }

    /** Adds an outcome, which takes precedence over any known outcome of the same batch and parent. */
    public void add(OutcomeRecord outcome) {
        if (find(outcome.seq(), other -> other.digest().equals(outcome.digest()))
                .isEmpty()) {
            known.computeIfAbsent(outcome.seq(), seq -> new ArrayDeque<>(1)).addFirst(outcome);
            logSize.addOutcomeBytes(outcome.encoding().size());
        }
    }

    /**
     * Returns the known outcome of {@code batch} on top of the current chain, if there is one. After a restart or a
     * rollback, the replica applies that outcome instead of calling the service again. A non-deterministic service
     * could otherwise make it vote for two different outcomes of one batch (rule: one outcome for a batch).
     */
    public Optional<OutcomeRecord> next(long seq, Digest batch) {
        return find(
                seq,
                outcome -> outcome.parent().equals(head.digest())
                        && outcome.batch().equals(batch));
    }

    /** Returns an unconfirmed outcome of the current chain. */
    public Optional<OutcomeRecord> unconfirmedAt(long seq) {
        return find(seq, outcome -> Objects.equals(outcome.digest(), unconfirmed.get(seq)));
    }

    private Optional<OutcomeRecord> find(long seq, Predicate<OutcomeRecord> condition) {
        ArrayDeque<OutcomeRecord> candidates = known.get(seq);
        return candidates == null
                ? Optional.empty()
                : candidates.stream().filter(condition).findFirst();
    }

    public void append(OutcomeRecord outcome) {
        InvariantViolation.check(outcome.parent().equals(head.digest()), "an outcome does not continue the chain");
        add(outcome);
        logSize.intervalOutcomeBytes += outcome.encoding().size();
        head = new Head(outcome.seq(), outcome.digest());
        unconfirmed.put(head.seq(), head.digest());
    }

    /** Returns the bytes that outcomes may add before the next regular checkpoint (rule: outcome budget). */
    public long remainingBytes() {
        return LogSize.OUTCOME_BYTES_MAX - logSize.intervalOutcomeBytes;
    }

    public void onRegularCheckpoint() {
        logSize.intervalOutcomeBytes = 0;
    }

    /** Returns whether the outcomes that a stable checkpoint at {@code seq} would discard amount to a whole budget. */
    public boolean isFullUpTo(long seq) {
        LongStream sizes = known.headMap(seq, true).values().stream()
                .flatMap(ArrayDeque::stream)
                .mapToLong(outcome -> outcome.encoding().size());
        return sizes.sum() >= LogSize.OUTCOME_BYTES_MAX;
    }

    public Head head() {
        return head;
    }

    public NavigableMap<Long, Digest> unconfirmed() {
        return Collections.unmodifiableNavigableMap(unconfirmed);
    }

    public long confirmedSeq() {
        return confirmedSeq;
    }

    /** Returns the first sequence number whose state may depend on an unconfirmed outcome. */
    public long firstUnconfirmedSeq() {
        if (unconfirmed.isEmpty()) {
            return Long.MAX_VALUE;
        }
        return confirmedSeq < 0 ? 0 : unconfirmed.firstKey();
    }

    /** Records that a quorum shares the current chain up to {@code seq}. */
    public void confirmUpTo(long seq) {
        while (!unconfirmed.isEmpty() && unconfirmed.firstKey() <= seq) {
            confirmedSeq = unconfirmed.pollFirstEntry().getKey();
        }
    }

    public void discardUpTo(long seq) {
        while (!known.isEmpty() && known.firstKey() <= seq) {
            known.pollFirstEntry()
                    .getValue()
                    .forEach(outcome ->
                            logSize.addOutcomeBytes(-outcome.encoding().size()));
        }
    }

    /** Adds the head to the system changes of a checkpoint. */
    public void storeHead(Map<Bytes, Optional<Bytes>> changes) {
        if (head.seq() > 0) {
            WireWriter out = new WireWriter();
            out.i64(head.seq());
            out.digest(head.digest());
            out.i64(logSize.intervalOutcomeBytes);
            changes.put(SystemEntry.LAST_OUTCOME.key(), Optional.of(out.toBytes()));
        }
    }

    /**
     * Resets the current chain to the last outcome in a checkpoint. That outcome counts as unconfirmed, because a
     * replica writes a checkpoint without waiting for confirmation. If the checkpoint is known to be confirmed, the
     * caller must then call {@link #confirmUpTo}.
     */
    public void load(List<StateView.Entry> system) {
        head = Head.NONE;
        confirmedSeq = 0;
        logSize.intervalOutcomeBytes = 0;
        unconfirmed.clear();
        for (StateView.Entry entry : system) {
            if (SystemEntry.LAST_OUTCOME.matches(entry.key())) {
                WireReader in = new WireReader(entry.value());
                head = new Head(in.i64("seq"), in.digest("digest"));
                logSize.intervalOutcomeBytes = in.i64("intervalBytes");
                confirmedSeq = -1;
                unconfirmed.put(head.seq(), head.digest());
            }
        }
    }
}
