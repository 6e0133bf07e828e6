package io.pbft.benchmarks.features;

import io.pbft.benchmarks.compare.Verdict;
import io.pbft.crypto.NativeProvider;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements {@code tools/benchmarks/run features}. */
@Command(
        name = "features",
        mixinStandardHelpOptions = true,
        showDefaultValues = true,
        description = "Time each feature through the interface that users call, and print one table."
                + " Exits with 1 if a feature fails or exceeds the time limit.")
public final class FeaturesCommand implements Callable<Integer> {
    @Option(names = "--dir", required = true, paramLabel = "DIR", description = "An empty or missing directory.")
    private Path directory;

    @Option(
            names = "--rows",
            split = ",",
            paramLabel = "N",
            description = "The sizes, each of which gets a new cluster.")
    private List<Integer> sizes = List.of(200_000, 2_000_000);

    @Option(names = "--only", split = ",", paramLabel = "FEATURE", description = "The features to time.")
    private Set<Feature> features = EnumSet.allOf(Feature.class);

    @Option(
            names = "--seconds",
            paramLabel = "S",
            description = "The warm-up, and the measured time, of each kind of call.")
    private int seconds = 10;

    @Option(names = "--limit", paramLabel = "S", description = "The seconds after which a step is abandoned.")
    private int limitSeconds = 600;

    /** The cells by label and size. */
    private final Map<String, Map<Integer, String>> table = new LinkedHashMap<>();

    private final List<String> failures = new ArrayList<>();

    @Override
    public Integer call() {
        return Verdict.print(directory, () -> {
            NativeProvider.register();
            for (int rows : sizes) {
                measure(rows);
            }
            printRow("", rows -> String.format(Locale.ROOT, "%,d rows", rows));
            System.out.println("|---|" + "---:|".repeat(sizes.size()));
            table.forEach((label, cells) -> printRow(label, rows -> cells.getOrDefault(rows, "")));
            return new Verdict(failures.isEmpty(), failures.isEmpty() ? "all features" : String.join(", ", failures));
        });
    }

    private void measure(int rows) throws IOException, InterruptedException {
        Path home = Files.createDirectory(directory.toAbsolutePath().resolve(Integer.toString(rows)));
        try (FeatureRun run = new FeatureRun(home, rows, seconds, Duration.ofSeconds(limitSeconds), (label, cell) -> {
            System.err.println(rows + " rows: " + label + ": " + cell);
            table.computeIfAbsent(label, any -> new LinkedHashMap<>()).put(rows, cell);
        })) {
            run.insertRows();
            for (Feature feature : EnumSet.copyOf(features)) {
                try {
                    run.measure(feature);
                } catch (IOException | RuntimeException e) {
                    System.err.println(rows + " rows: " + feature + " failed: " + e);
                    failures.add(feature + " with " + rows + " rows");
                }
            }
        }
    }

    private void printRow(String label, IntFunction<String> cell) {
        System.out.println(
                sizes.stream().map(cell::apply).collect(Collectors.joining(" | ", "| " + label + " | ", " |")));
    }
}
