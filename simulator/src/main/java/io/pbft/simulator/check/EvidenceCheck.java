package io.pbft.simulator.check;

import io.pbft.protocol.Statement;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.proof.Equivocation;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.IntPredicate;
import java.util.function.Predicate;

/**
 * Checks the evidence that replicas store. It must consist of two conflicting, validly signed statements from one
 * faulty signer. No core, not even that of a Byzantine replica, may accuse a correct replica after any combination of
 * crashes, rejoins and attacks. Likewise, a correct client must never be accused of signing two requests for one
 * operation number.
 */
final class EvidenceCheck {
    private final ViolationCollector findings;
    private final Set<Integer> faultyReplicas;
    private final IntPredicate isFaultyClient;
    private final Predicate<Signed<?>> isSigned;
    private final Consumer<String> onProbeHit;

    /**
     * Creates the checker.
     *
     * @param isFaultyClient whether a client is Byzantine
     * @param isSigned verifies a signature independently of the replica
     * @param onProbeHit notified whenever a correct replica accuses a faulty node
     */
    EvidenceCheck(
            ViolationCollector findings,
            Set<Integer> faultyReplicas,
            IntPredicate isFaultyClient,
            Predicate<Signed<?>> isSigned,
            Consumer<String> onProbeHit) {
        this.findings = findings;
        this.faultyReplicas = Set.copyOf(faultyReplicas);
        this.isFaultyClient = isFaultyClient;
        this.isSigned = isSigned;
        this.onProbeHit = onProbeHit;
    }

    void checkClientAccusation(int replica, int client) {
        if (!isFaultyClient.test(client)) {
            findings.report(
                    Check.EVIDENCE,
                    "replica " + replica + " accused correct client " + client + " of signing conflicting requests");
        } else if (!faultyReplicas.contains(replica)) {
            onProbeHit.accept(CoverageProbes.CLIENT_EQUIVOCATED);
        }
    }

    void onAccusation(int replica, Signed<?> first, Signed<?> second) {
        Statement a = first.statement();
        Statement b = second.statement();
        String description = "replica " + replica + " stored " + ViolationText.of(a) + " and " + ViolationText.of(b)
                + " as evidence";
        if (!Equivocation.conflicts(a, b)) {
            findings.report(Check.EVIDENCE, description + ", but they do not conflict");
        } else if (!isSigned.test(first) || !isSigned.test(second)) {
            findings.report(Check.EVIDENCE, description + ", but a signature is invalid");
        } else if (!faultyReplicas.contains(a.signer().index())) {
            findings.report(Check.EVIDENCE, description + " against a correct replica");
        } else if (!faultyReplicas.contains(replica)) {
            onProbeHit.accept(CoverageProbes.EVIDENCE_STORED);
        }
    }
}
