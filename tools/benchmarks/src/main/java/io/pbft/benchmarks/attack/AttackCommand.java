package io.pbft.benchmarks.attack;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.benchmarks.compare.PbftService;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.DoubleSummaryStatistics;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.function.ToDoubleFunction;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements {@code tools/benchmarks/run attack}. */
@Command(
        name = "attack",
        mixinStandardHelpOptions = true,
        description = {
            "Measure how attacks affect ten correct clients of a four-replica cluster. Attacks run one at a time,",
            "and each is switched on and off repeatedly. Attackers run at idle CPU priority.",
            "Prints a table. With several rounds, it shows medians and the throughput range."
        },
        footer = {
            "Examples:",
            "  tools/benchmarks/run attack                                    all attacks, about 20 minutes",
            "  tools/benchmarks/run attack --attacks strangers,deaf-client"
        })
public final class AttackCommand implements Callable<Integer> {
    private static final ObjectMapper JSON = new ObjectMapper();

    @Option(names = "--attacks", split = ",", paramLabel = "A", description = "Any of: ${COMPLETION-CANDIDATES}.")
    private List<Attack> attacks = List.of(Attack.values());

    @Option(
            names = "--rounds",
            paramLabel = "N",
            defaultValue = "1",
            description = "Number of rounds, each on a new cluster (1).")
    private int rounds;

    @Option(names = "--seconds", paramLabel = "S", defaultValue = "2", description = "Seconds per measurement (2).")
    private int seconds;

    @Option(names = "--warm-up", paramLabel = "S", defaultValue = "45", description = "Seconds of warm-up (45).")
    private int warmUp;

    @Option(names = "--out", paramLabel = "FILE", description = "Append the results to FILE as JSON lines.")
    private @Nullable Path out;

    @Override
    public Integer call() throws Exception {
        // Detect an unwritable output file before spending minutes on measurements.
        saveLine("");
        Map<Attack, List<AttackTrial.Outcome>> outcomes = new EnumMap<>(Attack.class);
        for (int round = 0; round < rounds; round++) {
            Path directory = Files.createTempDirectory("pbft-attack-");
            try (AttackTrial trial = new AttackTrial(directory, seconds, warmUp)) {
                for (Attack attack : attacks) {
                    AttackTrial.Outcome outcome = trial.run(attack);
                    outcomes.computeIfAbsent(attack, first -> new ArrayList<>()).add(outcome);
                    System.err.println(formatRow(List.of(outcome)));
                    saveLine(JSON.writeValueAsString(outcome) + "\n");
                }
            }
            PbftService.deleteRecursively(directory);
        }
        System.out.println("| attack | throughput | attacker CPU"
                + " | replica CPU per operation at a fixed rate | p50 / p99 | view changes | findings |");
        System.out.println("|---|---|---|---|---|---|---|");
        outcomes.values().forEach(each -> System.out.println(formatRow(each)));
        return 0;
    }

    private void saveLine(String line) throws IOException {
        if (out != null) {
            Files.writeString(out, line, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        }
    }

    /** Formats a table row, with throughput as a fraction of the throughput without an attack. */
    private static String formatRow(List<AttackTrial.Outcome> rounds) {
        TreeSet<String> named = new TreeSet<>();
        rounds.forEach(outcome -> named.addAll(outcome.named()));
        long failed = rounds.stream().mapToLong(AttackTrial.Outcome::failed).sum();
        return String.format(
                Locale.ROOT,
                "| %s | %s | %.0f %% | %.0f us, else %.0f | %.1f / %.0f ms, else %.1f / %.0f | %.0f | %s%s |",
                rounds.get(0).attack().label(),
                retainedThroughput(rounds),
                100 * median(rounds, AttackTrial.Outcome::appetite),
                median(rounds, AttackTrial.Outcome::costDuring),
                median(rounds, AttackTrial.Outcome::costCalm),
                median(rounds, outcome -> outcome.attacked().p50Millis()),
                median(rounds, outcome -> outcome.attacked().p99Millis()),
                median(rounds, outcome -> outcome.spared().p50Millis()),
                median(rounds, outcome -> outcome.spared().p99Millis()),
                median(rounds, AttackTrial.Outcome::views),
                named.isEmpty() ? "nothing new" : String.join(" ", named),
                failed == 0 ? "" : " " + failed + " operations of honest clients failed");
    }

    private static String retainedThroughput(List<AttackTrial.Outcome> rounds) {
        ToDoubleFunction<AttackTrial.Outcome> share = outcome -> outcome.during() / outcome.calm();
        String kept = String.format(Locale.ROOT, "%.2f", median(rounds, share));
        if (rounds.size() > 1) {
            DoubleSummaryStatistics range = rounds.stream().mapToDouble(share).summaryStatistics();
            kept += String.format(Locale.ROOT, " (%.2f-%.2f)", range.getMin(), range.getMax());
        }
        if (rounds.get(0).attack().attackerRole() == Attack.AttackerRole.PRIMARY) {
            kept += String.format(
                    Locale.ROOT,
                    ", after %.0f s at %.2f",
                    median(rounds, outcome -> outcome.office().seconds()),
                    median(rounds, outcome -> outcome.office().perSecond() / outcome.calm()));
        }
        return kept;
    }

    private static double median(List<AttackTrial.Outcome> rounds, ToDoubleFunction<AttackTrial.Outcome> of) {
        double[] sorted = rounds.stream().mapToDouble(of).toArray();
        Arrays.sort(sorted);
        return sorted[sorted.length / 2];
    }
}
