package io.pbft.trials.etcd;

import io.pbft.benchmarks.programs.Poll;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;

/** Runs, checks and reports the steps of one trial. A failed step throws an {@link IOException}. */
final class Steps {
    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final int POLL_MILLIS = 200;

    private final Path directory;
    private final long startNanos = System.nanoTime();

    /** The exit code of a program, and its standard output and error combined. */
    record Output(int exit, String text) {}

    Steps(Path directory) {
        this.directory = directory;
    }

    /** Returns a path in the trial's directory. */
    Path file(String name) {
        return directory.resolve(name);
    }

    void report(String text) {
        System.out.printf(Locale.ROOT, "%6.1f s  %s%n", (System.nanoTime() - startNanos) / 1e9, text);
    }

    /** @param observed the evidence to print if the claim is false */
    void check(String claim, boolean holds, Object observed) throws IOException {
        if (!holds) {
            throw new IOException("expected that " + claim + ", but found: " + observed);
        }
        report(claim);
    }

    void await(String claim, Poll.Condition condition) throws IOException, InterruptedException {
        await(claim, POLL_MILLIS, condition);
    }

    void await(String claim, int pollMillis, Poll.Condition condition) throws IOException, InterruptedException {
        Poll.everyMillis(pollMillis, TIMEOUT).until(claim, condition);
        report(claim);
    }

    /** Runs a program to completion with the given standard input. */
    Output run(List<String> command, String input) throws IOException, InterruptedException {
        Path output = file("last-output.txt");
        Process process = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            try (var in = process.getOutputStream()) {
                in.write(input.getBytes(StandardCharsets.UTF_8));
            }
            if (!process.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
                throw new IOException(String.join(" ", command) + " timed out after: " + Files.readString(output));
            }
            return new Output(process.exitValue(), Files.readString(output));
        } finally {
            process.destroyForcibly();
        }
    }

    /** Runs a program that must succeed, and returns its output. */
    String run(String... command) throws IOException, InterruptedException {
        Output output = run(List.of(command), "");
        if (output.exit() != 0) {
            throw new IOException(String.join(" ", command) + " failed: " + output.text());
        }
        return output.text();
    }
}
