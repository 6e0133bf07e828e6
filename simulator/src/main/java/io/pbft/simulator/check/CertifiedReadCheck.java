package io.pbft.simulator.check;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReadLeaf;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.client.Reply;
import io.pbft.simulator.node.World;
import io.pbft.simulator.workload.Call;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * Checks every certificate that anyone could assemble from the signatures of correct replicas and the keys of faulty
 * ones, whether or not a client did. Its result must come from a state of the agreed log that includes every write that
 * was acknowledged before the certificate's time, less twice the skew (rule: certified reads). Not thread-safe.
 */
final class CertifiedReadCheck {
    /** @param freshMillis the true time before which all acknowledged writes must be visible */
    private record Certifiable(String result, long freshMillis) {}

    private final ViolationCollector findings;
    private final Set<Integer> faultyReplicas;
    private final Map<Digest, Call> readsByDigest = new HashMap<>();
    private final Map<ReadLeaf, Set<Integer>> signersByLeaf = new HashMap<>();
    private final Map<ReadLeaf, Certifiable> certificates = new LinkedHashMap<>();

    CertifiedReadCheck(ViolationCollector findings, Set<Integer> faultyReplicas) {
        this.findings = findings;
        this.faultyReplicas = faultyReplicas;
    }

    void onStarted(Call read) {
        readsByDigest.put(Digest.of(read.encode()), read);
    }

    /** @param slackMillis twice the skew, or more if a replica's clock is further ahead than the skew allows */
    void onSigned(int replica, Members members, Reply reply, long slackMillis) {
        for (Reply.Item item : reply.items()) {
            ReadLeaf leaf = ReadLeaf.of(item.leaf());
            Set<Integer> signers = signersByLeaf.computeIfAbsent(leaf, _ -> new TreeSet<>(faultyReplicas));
            signers.add(replica);
            if (leaf.outcome() == Outcome.EXECUTED
                    && item.result().isPresent()
                    && signers.stream().filter(members::has).count()
                            >= members.quorum().quorum()) {
                certificates.put(leaf, new Certifiable(item.result().get().toUtf8(), leaf.timeMillis() - slackMillis));
            }
        }
    }

    /** Runs after the replay, because a certificate with a future time also makes a claim about later writes. */
    void checkAgainst(ClientHistory history) {
        certificates.forEach((leaf, certificate) -> {
            Call read = readsByDigest.get(leaf.operation());
            long minSeq =
                    history.highestSeqAcknowledgedBefore((certificate.freshMillis() - World.START_WALL_MILLIS) * 1_000);
            if (read != null && !history.hadResult(read.key(), certificate.result(), minSeq, Long.MAX_VALUE)) {
                findings.report(
                        Check.RECEIPTS,
                        "a quorum certified \"" + certificate.result() + "\" for `" + read
                                + "`, which matches no state from sequence number " + minSeq
                                + " on, although that number was acknowledged before the certificate's time,"
                                + " less twice the skew");
            }
        });
    }
}
