package io.pbft.cli.governance;

import io.pbft.cli.cluster.LocalAdminClient;
import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.repair.KeptState;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.support.CliException;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** The state that a repair keeps after a divergence without confirmed outcomes, with the ledger's entries since its base. */
record RepairState(CheckpointCertificate base, KeptState state, List<RepairFile.KeptEntry> entries) {
    private static final Duration CHECKPOINT_WAIT = Duration.ofSeconds(60);
    private static final long POLL_MILLIS = 500;

    private record Candidate(LocalHistory replica, Checkpoint vote) {
        boolean isRecomputed() {
            return replica.executed().firstRecomputedCheckpoint(replica.stable().seq(), vote.seq()) <= vote.seq();
        }

        Optional<RepairState> read() {
            CheckpointCertificate base = replica.stable();
            return replica.entries(vote, base)
                    .flatMap(entries -> replica.state(vote, base).map(state -> new RepairState(base, state, entries)));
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
                .orElseThrow(() -> CliException.failed("cannot keep the state of replica " + evidence.latest.id()
                        + ", because it has no checkpoint after the stable one. Use a different replica"));
    }

    /** Returns the services whose keys differ between the local states, or else all services that have run since the base. */
    Set<String> suspects(RepairEvidence evidence) {
        Set<String> suspects = RepairEvidence.differingServices(evidence.replicas.stream()
                .flatMap(replica -> replica.signed().stream()
                        .filter(vote -> vote.seq() == state.seq())
                        .flatMap(vote -> replica.state(vote, base).stream()))
                .map(KeptState::application)
                .toList());
        if (suspects.isEmpty()) {
            suspects.addAll(RepairEvidence.servicesOf(state.application().keySet().stream()));
            evidence.requestsAfter(base.seq()).forEach(seq -> suspects.addAll(evidence.suspectsAt(seq)));
        }
        return suspects;
    }

    /** The effects of the batches after the last checkpoint exist only in memory, so running replicas must store them. */
    static void awaitCheckpoints(RepairCommand.ReplicaOptions local, PrintWriter err) throws InterruptedException {
        long deadline = System.nanoTime() + CHECKPOINT_WAIT.toNanos();
        Set<String> problems = new TreeSet<>();
        while (local.read().stream().anyMatch(replica -> requestCheckpoint(replica, problems))
                && System.nanoTime() - deadline < 0) {
            Thread.sleep(POLL_MILLIS);
        }
        problems.forEach(problem -> err.println("pbft: warning: " + problem));
    }

    private static boolean requestCheckpoint(LocalHistory replica, Set<String> problems) {
        long needed = replica.lastRequestSeq();
        if (needed == replica.stable().seq()
                || needed >= replica.firstHeldSeq()
                || replica.signed().stream().anyMatch(vote -> vote.seq() >= needed)) {
            return false;
        }
        try {
            LocalAdminClient.getText(
                    AdminEndpoint.readAddress(replica.folder().admin()).port(), "/checkpoint", CHECKPOINT_WAIT);
            return true;
        } catch (IOException e) {
            // Another replica may have the state. The command rejects a state that lacks batches.
            String cause = e instanceof NoSuchFileException ? "it is not running" : Phrases.describeFileError(e);
            problems.add("cannot request a checkpoint from replica " + replica.id() + ": " + cause);
            return false;
        }
    }
}
