package io.pbft.simulator.check;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.Statement;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Vote;
import java.util.HashMap;
import java.util.Map;

/**
 * Checks that a replica that lost its disk votes again only after its log window has passed all its earlier votes, in
 * any era (spec/rules.md, lost disk). It also checks that no message halts the replica before the loss or after the
 * rejoin (rule: no false halt). Such a replica counts as faulty, so no other checker observes it. Not thread-safe.
 */
final class LostDiskCheck {
    private final ViolationCollector findings;

    /** The highest sequence number that each replica has voted on. */
    private final Map<Integer, Long> highestVoteSeq = new HashMap<>();

    /** The value in {@link #highestVoteSeq} at the time the replica lost its disk. */
    private final Map<Integer, Long> highestVoteSeqAtLoss = new HashMap<>();

    LostDiskCheck(ViolationCollector findings) {
        this.findings = findings;
    }

    void onDiskLost(int replica) {
        highestVoteSeqAtLoss.put(replica, highestVoteSeq.getOrDefault(replica, 0L));
    }

    /** A replica does not look for lost votes while it rejoins, so its journal was intact or its rejoin had finished. */
    void onLostVotesDetected(int replica, Throwable cause) {
        String journal =
                highestVoteSeqAtLoss.containsKey(replica) ? "after a finished rejoin" : "with an intact journal";
        findings.report(Check.ROBUSTNESS, "r" + replica + " halted " + journal + ": " + cause.getMessage());
    }

    /** Checks a message from a replica whose only fault is disk loss. {@code stable} is its stable checkpoint. */
    void onSent(int replica, long stable, Message message) {
        if (message instanceof ProposedBatch proposed) {
            checkStatement(replica, stable, proposed.prePrepare().statement());
        } else if (message instanceof Signed<?> signed) {
            checkStatement(replica, stable, signed.statement());
        }
    }

    private void checkStatement(int replica, long stable, Statement statement) {
        if (!(statement instanceof Vote vote) || !vote.signer().equals(NodeId.replica(replica))) {
            return;
        }
        long before = highestVoteSeqAtLoss.getOrDefault(replica, 0L);
        if (stable < before) {
            findings.report(
                    Check.PROMISES,
                    ViolationText.of(vote) + " was sent with stable checkpoint " + stable
                            + ", but the replica had voted up to sequence number " + before
                            + " before it lost its disk");
        }
        highestVoteSeq.merge(replica, vote.seq(), Math::max);
    }
}
