package io.pbft.simulator;

import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.replica.server.doctor.Finding;
import io.pbft.replica.server.doctor.Verdict;
import io.pbft.simulator.SimulatedDoctor.Reporting;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs every built-in behaviour under the doctor, and checks the manual's table. {@code -Ddocs.rewrite} regenerates it. */
@Tag("slow")
class DetectionTableTest {
    private static final Path PAGE = Path.of("../docs/reference/detection.md");
    private static final String HEADER = "| Behaviour | Result | Findings, or the reason for none |\n|---|---|---|\n";
    private static final String TRANSFER = "--stop 3@100 --restart 3@2500";
    private static final String ERA = "--administrators 2 --change-parameters 150=window=16"
            + " --parameters checkpointInterval=4,window=12,pipelineDepth=2";
    private static final Map<String, String> ARGUMENTS =
            Map.of("delay", "=200", "deny-state", "=5", "censor", "=0", "selective", "=1");

    /** The options that give a behaviour the occasion to act. */
    private static final Map<String, String> OCCASIONS = Map.ofEntries(
            entry("bad-state-chunk", TRANSFER),
            entry("deny-state", TRANSFER),
            entry("own-keys", "--rotate-client 1@100"),
            entry("beyond-border", ERA),
            entry("bad-boundary", ERA),
            entry("alter-proofs", ERA + " " + TRANSFER),
            entry("false-outlines", "--spread 1"),
            entry("lie-outcome", "--confirm-outcomes"),
            entry("lie-events", "--parameters eventBytesMax=65536"),
            entry("conflicting-view-change", "--feature-level 7 --stop 0@580 --restart 0@2000"),
            entry("bad-new-view", "--stop 0@580 --restart 0@2000"));

    private static final String REPLACED =
            "One view change replaces it, as after a short pause. It then votes correctly.";
    private static final String IGNORED =
            "Its peers ignore these messages, like the delayed messages of a correct replica.";
    private static final String TO_CLIENTS = "Only clients receive these messages.";
    private static final String ONE_WITNESS =
            "Only the replica that catches up receives these messages, and it turns to a different peer.";

    private static final Map<String, String> REASONS = Map.ofEntries(
            entry("silent", REPLACED),
            entry("censor", REPLACED),
            entry("bad-time", REPLACED),
            entry("withhold-bodies", "The backups fetch the batches, or replace the primary. It then votes correctly."),
            entry("stale-view", IGNORED),
            entry("view-change-spam", "A correct replica also requests a view change if it suspects the primary."),
            entry(
                    "old-requests",
                    "A correct primary can also propose a request twice. The replicas execute it only once."),
            entry(
                    "own-keys",
                    "A correct primary can also propose a request whose key has just been replaced."
                            + " The replicas do not execute it."),
            entry("lie-reply", TO_CLIENTS),
            entry("lie-read", TO_CLIENTS),
            entry("lie-events", TO_CLIENTS),
            entry("false-view", TO_CLIENTS),
            entry("refuse", TO_CLIENTS),
            entry("flood-clients", TO_CLIENTS),
            entry("other-cluster", TO_CLIENTS),
            entry("bad-state-chunk", ONE_WITNESS),
            entry("deny-state", ONE_WITNESS),
            entry("alter-proofs", ONE_WITNESS),
            entry("bad-boundary", "The observations end with the era."));

    @Test
    void tableIsCurrent() throws IOException {
        String table = HEADER
                + BehaviourSpec.REPLICA_BEHAVIOURS.stream()
                        .map(DetectionTableTest::row)
                        .collect(Collectors.joining());
        String page = Files.readString(PAGE);
        String current = page.substring(0, page.indexOf(HEADER)) + table;
        if (System.getProperty("docs.rewrite") != null) {
            Files.writeString(PAGE, current);
        }

        assertThat(table).as("the reason for each invisible behaviour").doesNotContain("| ? |");
        assertThat(Files.readString(PAGE))
                .as("regenerate the page with -Ddocs.rewrite")
                .isEqualTo(current);
    }

    private static String row(String name) {
        Set<String> codes = new TreeSet<>();
        boolean isProven = false;
        boolean hasActed = name.equals("twin");
        for (int replica = 0; replica < 2; replica++) {

            String occasion = OCCASIONS.getOrDefault(name, "");
            SimOptions options = SimulatedDoctor.options("--seed 1 --ops 120 --think 60 " + occasion + " --byzantine "
                    + replica + "=" + name + ARGUMENTS.getOrDefault(name, ""));
            SimulatedDoctor doctor =
                    new SimulatedDoctor(options, Reporting.FLATTERING, options.faultyReplicas(), round -> {});
            SimResult result = Simulation.runWithOperator(options, doctor);
            doctor.idle(2_000_000);
            hasActed |= result.runEvents().faults().stream()
                    .anyMatch(fault -> fault.option().contains(name) && fault.acted());
            String subject = "Replica " + replica + " ";
            doctor.latest().findings().stream()
                    .filter(finding -> finding.what().startsWith(subject))
                    .map(Finding::code)
                    .forEach(codes::add);
            isProven |= doctor.latest().margin().verdicts().stream()
                    .anyMatch(verdict -> verdict.kind() == Verdict.Kind.PROVEN_FAULTY);
        }
        assertThat(hasActed).as("%s has acted", name).isTrue();
        String text = codes.isEmpty() ? REASONS.getOrDefault(name, "?") : String.join(", ", codes);
        return "| `" + name + "` | " + (isProven ? "proven" : codes.isEmpty() ? "invisible" : "noticed") + " | " + text
                + " |\n";
    }
}
