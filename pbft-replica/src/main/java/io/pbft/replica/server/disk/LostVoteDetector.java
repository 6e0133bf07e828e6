package io.pbft.replica.server.disk;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.StorageFailure.Part;
import io.pbft.protocol.Era;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.Reservation;
import java.util.EnumMap;
import java.util.TreeMap;

/**
 * Detects that the journal lacks some of this replica's promises. A data directory that was rolled back in place is
 * internally consistent, so the loss cannot be detected locally (rule: lost disk). Peers, however, have seen the later
 * votes. The replica must stop voting if a verified certificate contains its own PRE-PREPARE, PREPARE, COMMIT or
 * CHECKPOINT that neither the journal nor this process knows, above the point to which the journal may have been
 * truncated. The same applies to a NEW-VIEW that it signed, or that contains its VIEW-CHANGE, if it knows neither that
 * message nor a later one. That check is skipped in an era in which the replica has rejoined, because a rejoin waits only
 * for sequence numbers, and such a message from the lost journal stays valid (rule: no false halt).
 *
 * <p>Votes cannot be forged, so a peer cannot use this check to halt a replica. A replica with an intact journal knows
 * all its votes before it sends them, except those of an earlier process that a {@link Reservation} covers. The check
 * does not prevent double voting before such a certificate arrives.
 *
 * <p>Not thread-safe; used only on the core's thread.
 */
public final class LostVoteDetector {
    /** The count of sequence numbers remembered, which far exceeds a window. Older votes are not checked. */
    static final int TRACKED_SEQS_MAX = 4_096;

    private final int self;
    private final boolean rejoining;
    private final boolean hasRejoinedInEra;

    /** The range in which an earlier process may have voted without journaling the vote before a crash. */
    private final Reservation reservation;

    /** The highest view of a vote for each sequence number. CHECKPOINTs have no view and use 0. */
    private final EnumMap<MessageType, TreeMap<Long, Long>> highestViewBySeq = new EnumMap<>(MessageType.class);

    /** Votes up to this sequence number may have been discarded legitimately. */
    private long discardedUpToSeq;

    /** PRE-PREPAREs of lower views may have been discarded legitimately, with the NEW-VIEW that contained them. */
    private final long recoveredView;

    /** The highest view for which this replica sent or accepted a NEW-VIEW. */
    private long highestEnteredView;

    /** The highest view that this replica requested or entered. */
    private long highestRequestedView;

    /** Starts from the votes in the journal. The check is disabled if the replica is rejoining. */
    public LostVoteDetector(int self, Recovered recovered, boolean hasRejoinedInEra) {
        this.self = self;
        this.rejoining = recovered.rejoining();
        this.hasRejoinedInEra = hasRejoinedInEra;
        this.reservation = recovered.reserved();
        this.discardedUpToSeq = recovered.stable().seq();
        this.recoveredView = recovered
                .newView()
                .map(highestViewBySeq -> highestViewBySeq.statement().view())
                .orElse(0L);
        this.highestEnteredView = recoveredView;
        this.highestRequestedView = recoveredView;
        recovered.viewChange().ifPresent(this::recordSent);
        recovered.newView().ifPresent(this::recordSent);
        recovered.prePrepares().forEach(this::recordSent);
        recovered.prepares().forEach(this::recordSent);
        recovered.commits().forEach(this::recordSent);
        recovered.checkpoints().forEach(this::recordSent);
    }

    /** Records a promise before it is sent. */
    public void recordSent(Message message) {
        if (message instanceof ProposedBatch proposed) {
            recordVote(proposed.prePrepare());
        } else if (message instanceof Signed<?> signed) {
            switch (signed.statement()) {
                case Prepare vote -> recordVote(MessageType.PREPARE, vote.seq(), vote.view());
                case Commit vote -> recordVote(MessageType.COMMIT, vote.seq(), vote.view());
                case Checkpoint vote -> recordVote(MessageType.CHECKPOINT, vote.seq(), 0);
                case ViewChange viewChange -> highestRequestedView = Math.max(highestRequestedView, viewChange.view());
                case NewView newView -> {
                    highestEnteredView = Math.max(highestEnteredView, newView.view());
                    newView.prePrepares().forEach(this::recordVote);
                }
                // A PRE-PREPARE is promised only with its batch or in a NEW-VIEW. The other statements are not
                // journaled.
                case PrePrepare _, OutcomeVote _, Request _, ReplyRoot _ -> {}
            }
        }
    }

    private void recordVote(Signed<PrePrepare> proposed) {
        PrePrepare header = proposed.statement();
        if (header.signer().index() == self) {
            recordVote(MessageType.PRE_PREPARE, header.seq(), header.view());
        }
    }

    private void recordVote(MessageType type, long seq, long view) {
        TreeMap<Long, Long> votes = highestViewBySeq.computeIfAbsent(type, none -> new TreeMap<>());
        votes.merge(seq, view, Math::max);
        while (votes.size() > TRACKED_SEQS_MAX) {
            discardedUpToSeq = Math.max(discardedUpToSeq, votes.pollFirstEntry().getKey());
        }
    }

    /**
     * Checks the certificates in a verified message.
     *
     * @throws StorageFailure if one contains a vote of this replica that the replica does not know
     */
    public void check(Message message) {
        if (rejoining) {
            return;
        }
        if (message instanceof Decision decision) {
            for (Signed<Commit> vote : decision.certificate().commits()) {
                check(
                        MessageType.COMMIT,
                        vote.statement().replica(),
                        decision.certificate().seq(),
                        decision.certificate().view());
            }
        } else if (message instanceof StableProof proof) {
            check(proof.certificate());
        } else if (message instanceof Signed<?> signed) {
            if (signed.statement() instanceof ViewChange viewChange) {
                check(viewChange);
            } else if (signed.statement() instanceof NewView newView) {
                check(newView);
            }
        }
    }

    private void check(NewView newView) {
        if (!hasRejoinedInEra && newView.replica() == self && newView.view() > highestEnteredView) {
            throw lostVoteFailure("a NEW-VIEW of its own for view " + Era.text(newView.view()));
        }
        for (Signed<ViewChange> part : newView.viewChanges()) {
            ViewChange viewChange = part.statement();
            if (!hasRejoinedInEra && viewChange.replica() == self && viewChange.view() > highestRequestedView) {
                throw lostVoteFailure("a VIEW-CHANGE of its own for view " + Era.text(viewChange.view()));
            }
            check(viewChange);
        }
    }

    private void check(ViewChange viewChange) {
        check(viewChange.stable());
        for (PreparedCertificate certificate : viewChange.prepared()) {
            PrePrepare proposed = certificate.prePrepare().statement();
            if (proposed.view() >= recoveredView) {
                check(MessageType.PRE_PREPARE, proposed.signer().index(), proposed.seq(), proposed.view());
            }
            for (Signed<Prepare> vote : certificate.prepares()) {
                check(MessageType.PREPARE, vote.statement().replica(), certificate.seq(), certificate.view());
            }
        }
    }

    private void check(CheckpointCertificate certificate) {
        for (Signed<Checkpoint> vote : certificate.proof()) {
            check(MessageType.CHECKPOINT, vote.statement().replica(), certificate.seq(), 0);
        }
    }

    private void check(MessageType type, int replica, long seq, long view) {
        if (replica != self || seq <= discardedUpToSeq) {
            return;
        }
        boolean mayForget = type == MessageType.PRE_PREPARE || type == MessageType.PREPARE;
        if (mayForget && (view < reservation.view() || reservation.covers(view, seq))) {
            // Lower views are exempt too, because this reservation replaced theirs and the replica no longer votes in
            // them.
            return;
        }
        TreeMap<Long, Long> votes = highestViewBySeq.get(type);
        if (votes == null || votes.getOrDefault(seq, -1L) < view) {
            throw lostVoteFailure(
                    "a " + type + " of its own for sequence number " + seq + " in view " + Era.text(view));
        }
    }

    private static StorageFailure lostVoteFailure(String evidence) {
        return StorageFailure.damaged(
                Part.JOURNAL,
                "the journal is missing votes of this replica: its peers have " + evidence
                        + ", which is not in the journal. Either an old copy of its data directory was"
                        + " restored, or another process uses its key. Stop any such process, then"
                        + " run 'pbft provision --rejoin'");
    }
}
