package io.pbft.simulator.check;

import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Era;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.Reservation;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;

/**
 * Checks that a correct replica honors its durable state across view changes and restarts.
 *
 * <ul>
 * <li>Its view never decreases.
 * <li>It respects the NEW-VIEW. It accepts no other batch at a sequence number that the NEW-VIEW carries over, and does
 * not vote at or below the checkpoint that the NEW-VIEW proves.
 * <li>For each sequence number, its VIEW-CHANGE contains a certificate at least as recent as the newest that it
 * journaled (OSDI'99, section 4.4).
 * <li>It never has to fetch a batch that it prepared (rule: batches before the view).
 * <li>Its reservation, which covers votes that it may have sent and lost, only grows within a view. A graceful shutdown
 * may shrink it because all votes are then durable, but the reservation of an earlier process must remain.
 * <li>Its state transfer replays no batch beyond a checkpoint whose proof is durable (rule: replayed transfer).
 * <li>It answers an up-to-date read only after executing every sequence number for which it had journaled a COMMIT when
 * the read arrived (SRDS'21, docs/explanation/differences.md).
 * </ul>
 *
 * <p>Agreement and linearizability depend on all of these properties, but fail only if several replicas lose the same
 * state at the worst moment, so the properties are checked directly. {@link PromiseCheck} checks individual votes. Not
 * thread-safe.
 */
final class DurableStateCheck {
    private record ReadId(int client, long nonce) {}

    private record PreparedBatch(long view, Digest digest) {}

    /** The durable state of one replica. */
    private static final class DurableState {
        /** The highest view of a durable VIEW-CHANGE or NEW-VIEW. */
        long view;

        /** The view of the durable NEW-VIEW, the checkpoint that it proves, and the batches that it carries over. */
        long enteredView = -1;

        long viewStartSeq;
        final TreeMap<Long, Digest> reproposedDigests = new TreeMap<>();

        /** By sequence number, the highest view of a durable prepared certificate. */
        final TreeMap<Long, Long> preparedViews = new TreeMap<>();

        /** By sequence number, the last certificate that the core submitted to the journal. */
        final TreeMap<Long, PreparedBatch> submittedCertificates = new TreeMap<>();

        /** The highest checkpoint whose proof is durable. */
        long stableSeq;

        Reservation reservation = Reservation.NONE;

        /** The reservation at the time the process started. */
        Reservation reservationAtStart = Reservation.NONE;

        /** Whether the process is shutting down gracefully. */
        boolean stopping;

        /** The highest sequence number of a durable COMMIT. */
        long highestCommitSeq;

        /** The value of {@link #highestCommitSeq} when each read arrived. Used only for lookups. */
        final Map<ReadId, Long> commitSeqByRead = new HashMap<>();
    }

    private final ViolationCollector findings;
    private final TreeMap<Integer, DurableState> stateByReplica = new TreeMap<>();

    DurableStateCheck(ViolationCollector findings) {
        this.findings = findings;
    }

    private DurableState stateOf(int replica) {
        return stateByReplica.computeIfAbsent(replica, r -> new DurableState());
    }

    /** Records that a correct replica's process started in {@code era}. */
    void onStarted(int replica, long era) {
        DurableState bound = stateOf(replica);
        if (Era.of(bound.reservation.view()) < era) {
            // Votes from an earlier era are no longer valid.
            bound.reservation = Reservation.NONE;
        }
        bound.reservationAtStart = bound.reservation;
        bound.stopping = false;
    }

    /** Records that a correct replica began a graceful shutdown, so the following writes are its last. */
    void onStopping(int replica) {
        stateOf(replica).stopping = true;
    }

    /** Checks an entry that became durable at a correct replica. */
    void onDurable(int replica, JournalEntry entry) {
        DurableState bound = stateOf(replica);
        switch (entry.kind()) {
            case VIEW_CHANGE ->
                bound.view = Math.max(
                        bound.view, decodeStatement(entry, ViewChange.class).view());
            case NEW_VIEW -> onNewView(bound, decodeStatement(entry, NewView.class));
            case PREPARED -> bound.preparedViews.merge(entry.seq(), entry.view(), Math::max);
            case PREPARE -> {
                checkVote(replica, bound, entry);
                Digest carriedOver =
                        entry.view() == bound.enteredView ? bound.reproposedDigests.get(entry.seq()) : null;
                if (carriedOver != null) {
                    require(
                            decodeStatement(entry, Prepare.class).digest().equals(carriedOver),
                            () -> "replica " + replica + " signed a PREPARE for sequence number " + entry.seq()
                                    + " that contradicts the NEW-VIEW of view " + Era.text(entry.view()));
                }
            }
            case COMMIT -> {
                checkVote(replica, bound, entry);
                bound.highestCommitSeq = Math.max(bound.highestCommitSeq, entry.seq());
            }
            case RESERVED -> {
                Reservation next = Reservation.decode(entry.content());
                Reservation before = bound.stopping ? bound.reservationAtStart : bound.reservation;
                require(
                        next.view() > before.view() || next.covers(before.view(), before.upTo()),
                        () -> "replica " + replica + " reduced its vote reservation from sequence number "
                                + before.upTo() + " in view " + Era.text(before.view()) + " to " + next.upTo()
                                + " in view " + Era.text(next.view()));
                bound.reservation = next;
            }
            case STABLE ->
                bound.stableSeq = Math.max(
                        bound.stableSeq,
                        Codec.decodeCheckpointCertificate(entry.content()).seq());
            case PROPOSAL, CHECKPOINT, OUTCOME, CONFIRMED -> {}
        }
    }

    void onReplayedCheckpoint(int replica, long seq) {
        long stableSeq = stateOf(replica).stableSeq;
        require(
                seq <= stableSeq,
                () -> "replica " + replica + " stored the replayed checkpoint " + seq
                        + ", but its journal proves only that checkpoint " + stableSeq + " is stable");
    }

    private void checkVote(int replica, DurableState bound, JournalEntry entry) {
        require(
                entry.view() != bound.enteredView || entry.seq() > bound.viewStartSeq,
                () -> "replica " + replica + " signed a " + entry.kind() + " for sequence number " + entry.seq()
                        + " in view " + Era.text(entry.view()) + ", which starts after checkpoint "
                        + bound.viewStartSeq);
    }

    private static void onNewView(DurableState bound, NewView newView) {
        bound.view = Math.max(bound.view, newView.view());
        bound.enteredView = newView.view();
        bound.viewStartSeq = newView.viewChanges().stream()
                .mapToLong(change -> change.statement().stable().seq())
                .max()
                .orElse(0);
        bound.reproposedDigests.clear();
        for (Signed<PrePrepare> prePrepare : newView.prePrepares()) {
            bound.reproposedDigests.put(
                    prePrepare.statement().seq(), prePrepare.statement().digest());
        }
    }

    /** Checks a correct replica's status. It is called at any time, in particular right after a start. */
    void onReport(int replica, ReplicaReport report) {
        long view = stateOf(replica).view;
        require(
                report.view() >= view,
                () -> "replica " + replica + " returned to view " + Era.text(report.view())
                        + " after it journaled view " + Era.text(view));
    }

    /** Records that a correct replica's core received a read. */
    public void onRead(int replica, int client, ReadRequest request) {
        if (request.upToDate()) {
            DurableState bound = stateOf(replica);
            bound.commitSeqByRead.putIfAbsent(new ReadId(client, request.nonce()), bound.highestCommitSeq);
        }
    }

    /** Checks a correct replica's request for batches. {@code stable} is its stable checkpoint. */
    void onBatchFetch(int replica, BatchFetch fetch, long stable) {
        DurableState bound = stateOf(replica);
        bound.submittedCertificates.tailMap(stable, false).forEach((seq, certificate) -> {
            Long durable = bound.preparedViews.get(seq);
            require(
                    durable == null
                            || durable != certificate.view
                            || !fetch.digests().contains(certificate.digest),
                    () -> "replica " + replica + " had to fetch the batch for sequence number " + seq
                            + ", although it prepared that batch in view " + Era.text(certificate.view));
        });
    }

    /** Checks an effect that a correct replica's core emitted. */
    public void onEffect(int replica, Effect effect) {
        if (effect instanceof Effect.RunQuery query) {
            ReadId read = new ReadId(query.client(), query.nonce());
            Map<ReadId, Long> arrivals = stateOf(replica).commitSeqByRead;
            // A certified read has several answers, and its first arrival is the bound for all of them.
            Long committed = query.certification().isPresent() ? arrivals.get(read) : arrivals.remove(read);
            require(
                    committed == null || query.seq() >= committed,
                    () -> "replica " + replica + " served a read of client " + query.client() + " at sequence number "
                            + query.seq() + ", but had journaled a COMMIT for " + committed
                            + " before the read arrived");
        } else if (effect instanceof Effect.JournalAndSend journalAndSend) {
            if (journalAndSend.promise() instanceof Promise.SendViewChange leave) {
                checkViewChange(replica, leave.viewChange());
            } else if (journalAndSend.promise() instanceof Promise.SendCommit commit) {
                PreparedCertificate c = commit.certificate();
                stateOf(replica).submittedCertificates.put(c.seq(), new PreparedBatch(c.view(), c.digest()));
            }
        }
    }

    private void checkViewChange(int replica, ViewChange change) {
        Map<Long, Long> certifiedViews = new HashMap<>();
        for (PreparedCertificate certificate : change.prepared()) {
            certifiedViews.put(certificate.seq(), certificate.view());
        }
        stateOf(replica).preparedViews.tailMap(change.stable().seq(), false).forEach((seq, view) -> {
            Long best = certifiedViews.get(seq);
            require(
                    best != null && best >= view,
                    () -> "replica " + replica + " prepared sequence number " + seq + " in view " + Era.text(view)
                            + ", but its VIEW-CHANGE for view " + Era.text(change.view()) + " has "
                            + (best == null ? "no certificate for it" : "the certificate of view " + Era.text(best)));
        });
    }

    private static <S> S decodeStatement(JournalEntry entry, Class<S> kind) {
        return kind.cast(((Signed<?>) Codec.decode(entry.content())).statement());
    }

    private void require(boolean holds, Supplier<String> otherwise) {
        if (!holds) {
            findings.report(Check.PROMISES, otherwise.get());
        }
    }
}
