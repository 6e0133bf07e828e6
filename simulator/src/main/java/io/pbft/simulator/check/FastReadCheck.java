package io.pbft.simulator.check;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Promise;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * Checks that a correct replica computed each fast read's result from a state that includes every batch that a correct
 * member had executed when the read started. The history of calls would reveal a violation only if a missed batch changed
 * the key and a client had seen that change.
 *
 * <p>In a cluster that confirms outcomes, an immediate query reads the last confirmed state. That state must include every
 * batch that a correct replica had revealed. Not thread-safe.
 */
final class FastReadCheck {
    private record ResultId(long nonce, Digest digest) {}

    private final ViolationCollector findings;
    private final Map<Long, Long> executedSeqByCall = new HashMap<>();
    private final Map<ResultId, TreeSet<Long>> seqsByResult = new HashMap<>();
    private final Map<Long, Long> revealedSeqByCall = new HashMap<>();
    private final Set<Long> immediateNonces = new HashSet<>();
    private boolean confirmsOutcomes;
    private long highestRevealedSeq;
    private long highestExecutedSeq;

    FastReadCheck(ViolationCollector findings) {
        this.findings = findings;
    }

    void onExecutedByMember(long seq) {
        highestExecutedSeq = Math.max(highestExecutedSeq, seq);
    }

    void onStarted(long callNumber) {
        executedSeqByCall.put(callNumber, highestExecutedSeq);
        revealedSeqByCall.put(callNumber, highestRevealedSeq);
    }

    void onEffect(Effect effect) {
        if (effect instanceof Effect.RunQuery query && !query.upToDate()) {
            immediateNonces.add(query.nonce());
        } else if (effect instanceof Effect.JournalAndSend send) {
            confirmsOutcomes |= send.promise() instanceof Promise.SendOutcome;
        }
    }

    void onRevealed(long seq) {
        highestRevealedSeq = Math.max(highestRevealedSeq, seq);
    }

    void onCorrectReply(ReadReply reply) {
        onRevealed(reply.seq());
        seqsByResult
                .computeIfAbsent(new ResultId(reply.nonce(), reply.digest()), id -> new TreeSet<>())
                .add(reply.seq());
    }

    /** Checks a read that needs an exact sequence number, from which a watch could continue (rule: exact read position). */
    void onExactSeqReturned(int client, long callNumber, long nonce, Digest result, long seq) {
        TreeSet<Long> seqs = seqsByResult.getOrDefault(new ResultId(nonce, result), new TreeSet<>());
        if (!seqs.contains(seq)) {
            findings.report(
                    Check.LINEARIZABILITY,
                    "client " + client + " reports sequence number " + seq + " for read " + callNumber
                            + ", but correct replicas computed its result only at " + seqs);
        }
    }

    void onCompleted(int client, long callNumber, long nonce, Digest result) {
        boolean mayOmitUnconfirmed = confirmsOutcomes && immediateNonces.contains(nonce);
        long required = (mayOmitUnconfirmed ? revealedSeqByCall : executedSeqByCall).getOrDefault(callNumber, 0L);
        TreeSet<Long> seqs = seqsByResult.get(new ResultId(nonce, result));
        Long seq = seqs == null ? null : seqs.last();
        if (seq == null || seq < required) {
            findings.report(
                    Check.LINEARIZABILITY,
                    "client " + client + " accepted a result for read " + callNumber + " that "
                            + (seq == null
                                    ? "no correct replica computed"
                                    : "was computed at sequence number " + seq + ", but " + required
                                            + " was executed before the read started"));
        }
    }
}
