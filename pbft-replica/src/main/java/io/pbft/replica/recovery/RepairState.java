package io.pbft.replica.recovery;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.repair.KeptState;
import io.pbft.protocol.repair.RepairFile;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** The state that a repair keeps after a divergence without confirmed outcomes, with the ledger's entries since its base. */
record RepairState(CheckpointCertificate base, KeptState state, List<RepairFile.KeptEntry> entries) {
    private record Candidate(ReplicaHistory replica, Checkpoint vote) {
        boolean isRecomputed() {
            return replica.executed().firstRecomputedCheckpoint(replica.stable().seq(), vote.seq()) <= vote.seq();
        }

        Optional<RepairState> read() {
            CheckpointCertificate base = replica.stable();
            return replica.entries(vote, base)
                    .flatMap(entries ->
                            replica.states().changes(vote, base).map(state -> new RepairState(base, state, entries)));
        }
    }

    static Optional<RepairState> of(RepairFile file) {
        return file.repair().kept().map(state -> new RepairState(file.base(), state, file.keptEntries()));
    }

    /** Returns the local checkpoint before {@code endSeq} whose results clients have most likely seen. */
    static RepairState choose(RepairEvidence evidence, long endSeq) {
        List<Candidate> candidates = evidence.replicas.stream()
                .filter(replica ->
                        replica.stable().seq() == evidence.latest.stable().seq())
                .flatMap(replica -> replica.signed().stream().map(vote -> new Candidate(replica, vote)))
                .filter(each -> each.vote.seq() < endSeq && evidence.batches.ceilingKey(each.vote.seq()) != null)
                .toList();
        List<Digest> roots = candidates.stream().map(each -> each.vote.state()).toList();
        return candidates.stream()
                .sorted(Comparator.comparingLong((Candidate each) ->
                                evidence.requestsAfter(each.vote.seq()).count())
                        .thenComparing(Candidate::isRecomputed)
                        .thenComparingLong(each -> each.vote.seq())
                        .thenComparingInt(each -> -Collections.frequency(roots, each.vote.state())))
                .flatMap(each -> each.read().stream())
                .findFirst()
                .orElseThrow(() -> new RecoveryException("cannot keep the state of replica " + evidence.latest.id()
                        + ", because it has no checkpoint after the stable one. Use a different replica"));
    }

    /** Returns the services whose keys differ between the local states, or else all services that have run since the base. */
    Set<String> suspects(RepairEvidence evidence) {
        Set<String> suspects = RepairEvidence.differingServices(evidence.replicas.stream()
                .flatMap(replica -> replica.signed().stream()
                        .filter(vote -> vote.seq() == state.seq())
                        .flatMap(vote -> replica.states().changes(vote, base).stream()))
                .map(KeptState::application)
                .toList());
        if (suspects.isEmpty()) {
            suspects.addAll(RepairEvidence.servicesOf(state.application().keySet().stream()));
            evidence.requestsAfter(base.seq()).forEach(seq -> suspects.addAll(evidence.suspectsAt(seq)));
        }
        return suspects;
    }
}
