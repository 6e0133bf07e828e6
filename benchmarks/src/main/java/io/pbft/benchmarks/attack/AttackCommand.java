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

/** {@code benchmarks/run attack}. */
@Command(
        name = "attack",
        mixinStandardHelpOptions = true,
        description = {
            "What honest clients lose while somebody attacks: four replicas, ten clients, and one attack after the"
                    + " other,",
            "each switched on and off again and again. Attackers run where a processor has nothing else to do.",
            "Prints a table; with several rounds the medians, and the range of the throughput."
        },
        footer = {
            "Examples:",
            "  benchmarks/run attack                                    all of them: about 20 minutes",
            "  benchmarks/run attack --attacks strangers,deaf-client"
        })
public final class AttackCommand implements Callable<Integer> {
    private static final ObjectMapper JSON = new ObjectMapper();

    @Option(names = "--attacks", split = ",", paramLabel = "A", description = "Some of: ${COMPLETION-CANDIDATES}.")
    private List<Attack> attacks = List.of(Attack.values());

    @Option(
            names = "--rounds",
            paramLabel = "N",
            defaultValue = "1",
            description = "Clusters, one after the other (1).")
    private int rounds;

    @Option(names = "--seconds", paramLabel = "S", defaultValue = "2", description = "Of each measurement (2).")
    private int seconds;

    @Option(names = "--warm-up", paramLabel = "S", defaultValue = "45", description = "Before the first one (45).")
    private int warmUp;

    @Option(names = "--out", paramLabel = "FILE", description = "Append what was measured: a JSON document a line.")
    private @Nullable Path out;

    @Override
    public Integer call() throws Exception {
        // Fails before minutes of measurements, not behind them.
        keep("");
        Map<Attack, List<Trial.Outcome>> outcomes = new EnumMap<>(Attack.class);
        for (int round = 0; round < rounds; round++) {
            Path directory = Files.createTempDirectory("pbft-attack-");
            try (Trial trial = new Trial(directory, seconds, warmUp)) {
                for (Attack attack : attacks) {
                    Trial.Outcome outcome = trial.run(attack);
                    outcomes.computeIfAbsent(attack, first -> new ArrayList<>()).add(outcome);
                    System.err.println(row(List.of(outcome)));
                    keep(JSON.writeValueAsString(outcome) + "\n");
                }
            }
            PbftService.delete(directory);
        }
        System.out.println("| attack | throughput | processors that the attackers took"
                + " | a replica's for an operation at a fixed rate | p50 / p99 | views | named |");
        System.out.println("|---|---|---|---|---|---|---|");
        outcomes.values().forEach(each -> System.out.println(row(each)));
        return 0;
    }

    private void keep(String line) throws IOException {
        if (out != null) {
            Files.writeString(out, line, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        }
    }

    /** Throughput as a share of that when nobody attacks. */
    private static String row(List<Trial.Outcome> rounds) {
        TreeSet<String> named = new TreeSet<>();
        rounds.forEach(outcome -> named.addAll(outcome.named()));
        long failed = rounds.stream().mapToLong(Trial.Outcome::failed).sum();
        return String.format(
                Locale.ROOT,
                "| %s | %s | %.0f %% | %.0f us, else %.0f | %.1f / %.0f ms, else %.1f / %.0f | %.0f | %s%s |",
                rounds.get(0).attack().words(),
                kept(rounds),
                100 * median(rounds, Trial.Outcome::appetite),
                median(rounds, Trial.Outcome::costDuring),
                median(rounds, Trial.Outcome::costCalm),
                median(rounds, outcome -> outcome.attacked().p50Millis()),
                median(rounds, outcome -> outcome.attacked().p99Millis()),
                median(rounds, outcome -> outcome.spared().p50Millis()),
                median(rounds, outcome -> outcome.spared().p99Millis()),
                median(rounds, Trial.Outcome::views),
                named.isEmpty() ? "nothing new" : String.join(" ", named),
                failed == 0 ? "" : " " + failed + " operations of honest clients failed");
    }

    private static String kept(List<Trial.Outcome> rounds) {
        ToDoubleFunction<Trial.Outcome> share = outcome -> outcome.during() / outcome.calm();
        String kept = String.format(Locale.ROOT, "%.2f", median(rounds, share));
        if (rounds.size() > 1) {
            DoubleSummaryStatistics range = rounds.stream().mapToDouble(share).summaryStatistics();
            kept += String.format(Locale.ROOT, " (%.2f-%.2f)", range.getMin(), range.getMax());
        }
        if (rounds.get(0).attack().who() == Attack.Who.PRIMARY) {
            kept += String.format(
                    Locale.ROOT,
                    ", after %.0f s at %.2f",
                    median(rounds, outcome -> outcome.office().seconds()),
                    median(rounds, outcome -> outcome.office().perSecond() / outcome.calm()));
        }
        return kept;
    }

    private static double median(List<Trial.Outcome> rounds, ToDoubleFunction<Trial.Outcome> of) {
        double[] sorted = rounds.stream().mapToDouble(of).toArray();
        Arrays.sort(sorted);
        return sorted[sorted.length / 2];
    }
}
