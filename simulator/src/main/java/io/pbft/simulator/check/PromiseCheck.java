package io.pbft.simulator.check;

import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.protocol.Era;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.message.client.Request;
import io.pbft.simulator.world.MessageHash;
import io.pbft.simulator.world.SignedPart;
import java.util.HashMap;
import java.util.Map;

/**
 * Checks the signed messages that correct replicas send, across crashes and restarts. A replica must not sign two
 * different votes for one (type, view, seq), or a new vote in a view that it has left. Every vote must be durable or
 * covered by a reservation before it is sent. An agreement check alone would notice a premature vote only if a crash
 * happened at the worst moment. Not thread-safe.
 */
final class PromiseCheck {
    /** The messages that a replica cannot contradict after a crash. */
    interface JournalLookup {
        /**
         * Returns whether the journal contains this entry, contained it before a stable checkpoint made it obsolete, or
         * has a reservation that prevents a conflicting vote.
         */
        boolean covers(int replica, JournalEntry.Kind kind, long seq, long view);
    }

    private record VoteKey(int replica, MessageType type, long view, long seq) {
        @Override
        public String toString() {
            return ViolationText.of(type)
                    + (seq == 0 ? "" : " for sequence number " + seq)
                    + (type == MessageType.CHECKPOINT ? "" : " in view " + Era.text(view));
        }
    }

    private final ViolationCollector findings;
    private final JournalLookup journals;

    /** Used only for lookups, so the iteration order cannot affect a run. */
    private final Map<VoteKey, Long> sentVoteHashes = new HashMap<>();

    private final Map<Integer, Long> highestViewChangeByReplica = new HashMap<>();

    PromiseCheck(ViolationCollector findings, JournalLookup journals) {
        this.findings = findings;
        this.journals = journals;
    }

    /** Checks a message that a correct replica sends. Forwarded statements of other signers are ignored. */
    void onSent(int replica, Message message) {
        Signed<?> signed = SignedPart.of(message);
        if (signed == null || !signed.statement().signer().equals(NodeId.replica(replica))) {
            return;
        }
        switch (signed.statement()) {
            case Vote vote -> checkVote(replica, vote, MessageHash.of(signed));
            case Checkpoint s ->
                checkUniqueAndDurable(
                        new VoteKey(replica, s.type(), 0, s.seq()),
                        MessageHash.of(signed),
                        JournalEntry.Kind.CHECKPOINT);
            case ViewChange s ->
                checkUniqueAndDurable(
                        new VoteKey(replica, s.type(), s.view(), 0),
                        MessageHash.of(signed),
                        JournalEntry.Kind.VIEW_CHANGE);
            case NewView s -> {
                checkUniqueAndDurable(
                        new VoteKey(replica, s.type(), s.view(), 0),
                        MessageHash.of(signed),
                        JournalEntry.Kind.NEW_VIEW);
                s.prePrepares().forEach(proposed -> checkVote(replica, proposed.statement(), MessageHash.of(proposed)));
            }
            case Request _, ReplyRoot _, OutcomeVote _ -> {}
        }
    }

    private void checkVote(int replica, Vote vote, long content) {
        JournalEntry.Kind kind = switch (vote) {
            case PrePrepare _ -> JournalEntry.Kind.PROPOSAL;
            case Prepare _ -> JournalEntry.Kind.PREPARE;
            case Commit _ -> JournalEntry.Kind.COMMIT;
        };
        checkUniqueAndDurable(new VoteKey(replica, vote.type(), vote.view(), vote.seq()), content, kind);
    }

    /** Checks an entry that became durable at a correct replica. No vote in a lower view may follow a VIEW-CHANGE. */
    void onDurable(int replica, JournalEntry entry) {
        switch (entry.kind()) {
            case VIEW_CHANGE -> {
                Signed<?> signed = (Signed<?>) Codec.decode(entry.content());
                highestViewChangeByReplica.merge(
                        replica, signed.as(ViewChange.class).statement().view(), Math::max);
            }
            case PREPARE, COMMIT -> {
                long view = highestViewChangeByReplica.getOrDefault(replica, -1L);
                if (entry.view() < view) {
                    findings.report(
                            Check.PROMISES,
                            "replica " + replica + " signed a " + entry.kind() + " for sequence number " + entry.seq()
                                    + " in view " + Era.text(entry.view()) + " after its VIEW-CHANGE for view "
                                    + Era.text(view));
                }
            }
            case PROPOSAL, PREPARED, CHECKPOINT, STABLE, NEW_VIEW, RESERVED, OUTCOME, CONFIRMED -> {}
        }
    }

    private void checkUniqueAndDurable(VoteKey key, long content, JournalEntry.Kind kind) {
        Long before = sentVoteHashes.putIfAbsent(key, content);
        if (before != null) {
            if (before != content) {
                findings.report(Check.PROMISES, "replica " + key.replica + " signed two versions of its " + key);
            }
            return;
        }
        boolean byView = kind == JournalEntry.Kind.PROPOSAL
                || kind == JournalEntry.Kind.PREPARE
                || kind == JournalEntry.Kind.COMMIT;
        if (!journals.covers(key.replica, kind, key.seq, byView ? key.view : 0)) {
            findings.report(
                    Check.PERSISTENCE, "replica " + key.replica + " sent its " + key + " before it was durable");
        }
    }
}
