package io.pbft.benchmarks.registry;

import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.benchmarks.compare.Verdict;
import io.pbft.cli.run.JavaCommand;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Measures the execution of a bank without a cluster. Each build has its own {@link BankExecutor}, and they take turns. */
record SingleThread(Path directory, int warmUpRounds, int rounds) {
    /** @param outcome the checksum of the results, followed by the steps and the state's root */
    private record Turn(double micros, double kilobytes, String level, String outcome) {
        static Turn read(Subprocess executor) throws IOException {
            String[] words = executor.awaitLine(BankExecutor.TURN).split(" ", 4);
            double divisor = 1e3 * BankExecutor.TRANSFERS_PER_TURN;
            return new Turn(Long.parseLong(words[0]) / divisor, Long.parseLong(words[1]) / divisor, words[2], words[3]);
        }

        String describe() {
            return String.format(Locale.ROOT, "%.1f us and %.1f KB per transfer", micros, kilobytes);
        }
    }

    /** The turn of this checkout, followed by that of the baseline if there is one. */
    private record Round(List<Turn> turns) {
        double speed() {
            return (turns.size() == 1 ? 1 : turns.get(1).micros())
                    / turns.get(0).micros();
        }

        String describe() {
            return turns.stream().map(Turn::describe).collect(Collectors.joining(" against "))
                    + (turns.size() == 1 ? "" : String.format(Locale.ROOT, ", %.2f times as fast", speed()));
        }
    }

    Verdict measure(Bank bank, @Nullable Path baseline) throws IOException {
        Path jar = bank.writeJar(directory);
        List<Subprocess> executors = new ArrayList<>();
        try {
            executors.add(start("tested", Path.of(Subprocess.launcherPath()).resolveSibling(""), jar));
            if (baseline != null) {
                executors.add(start("baseline", baseline, jar));
            }
            // The executors first open the accounts.
            runRound(executors, false);
            List<Round> measured = new ArrayList<>();
            for (int i = -warmUpRounds; i < rounds; i++) {
                Round round = runRound(executors, true);
                System.out.println((i < 0 ? "warm-up: " : "measured: ") + round.describe());
                if (i >= 0) {
                    measured.add(round);
                }
            }
            measured.sort(Comparator.comparingDouble(Round::speed));
            return new Verdict(
                    true, measured.get(rounds / 2).describe() + (baseline == null ? "" : ", with equal outcomes"));
        } finally {
            executors.forEach(Subprocess::close);
        }
    }

    private static Round runRound(List<Subprocess> executors, boolean startsTurn) throws IOException {
        List<Turn> turns = new ArrayList<>();
        for (Subprocess executor : executors) {
            if (startsTurn) {
                executor.sendLine("");
            }
            turns.add(Turn.read(executor));
        }
        // A new feature level may change the steps and the stored layout, but no result.
        boolean isSameLevel = turns.stream().map(Turn::level).distinct().count() == 1;
        List<String> outcomes = turns.stream()
                .map(turn -> isSameLevel ? turn.outcome() : turn.outcome().split(" ", 2)[0])
                .distinct()
                .toList();
        if (outcomes.size() > 1) {
            throw new IOException("The builds differ in their steps, results or state roots: " + outcomes);
        }
        return new Round(turns);
    }

    private Subprocess start(String name, Path checkout, Path jar) throws IOException {
        Path build = checkout.resolve("pbft-cli/target/pbft.jar");
        if (!Files.isRegularFile(build)) {
            throw new IOException("Cannot find " + build + ". Run ./pbft --version in that checkout to build it");
        }
        List<String> options = new ArrayList<>(JavaCommand.replicaJvmOptions());
        String extra = System.getenv().getOrDefault("PBFT_JAVA_OPTS", "").strip();
        options.addAll(extra.isEmpty() ? List.of() : List.of(extra.split("\\s+", -1)));
        Path state = Files.createDirectory(directory.resolve(name));
        List<String> command = new ArrayList<>(Subprocess.javaCommand(
                BankExecutor.class.getName(), options, List.of(jar.toString(), state.toString())));
        // Only the benchmark's classes come from this checkout, so a class that the build lacks is an error.
        String benchmarks = System.getProperty("java.class.path").split(File.pathSeparator, 2)[0];
        command.set(command.lastIndexOf("-cp") + 1, benchmarks + File.pathSeparator + build);
        return Subprocess.startPiped(command, directory.resolve(name + ".log"));
    }
}
