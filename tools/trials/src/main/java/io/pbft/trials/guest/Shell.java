package io.pbft.trials.guest;

import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.benchmarks.programs.Poll;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Runs programs to completion and waits for conditions. Every failure is an {@link IOException}. */
final class Shell {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    private static final Poll POLL = Poll.everyMillis(50, Duration.ofSeconds(90));

    /** The exit code and the combined output of a program. A program that timed out has the code -1. */
    record Outcome(int exit, String output) {}

    private Shell() {}

    static List<String> commandLine(List<String> start, Object... more) {
        List<String> words = new ArrayList<>(start);
        for (Object word : more) {
            words.add(word.toString());
        }
        return words;
    }

    static String runPbft(Object... arguments) throws IOException, InterruptedException {
        return run(commandLine(List.of(Subprocess.launcherPath()), arguments));
    }

    /** Returns the output of a program that must succeed. */
    static String run(List<String> command) throws IOException, InterruptedException {
        Outcome outcome = tryRun(command, Path.of("."), TIMEOUT);
        check(outcome.exit() == 0, String.join(" ", command) + " failed:\n" + outcome.output());
        return outcome.output();
    }

    static Outcome tryRun(List<String> command, Path directory, Duration timeout)
            throws IOException, InterruptedException {
        Path output = Files.createTempFile("pbft-guests", ".out");
        try {
            Process process = new ProcessBuilder(command)
                    .directory(directory.toFile())
                    .redirectErrorStream(true)
                    .redirectOutput(output.toFile())
                    .start();
            process.getOutputStream().close();
            boolean ended = process.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS);
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            process.destroyForcibly().waitFor();
            return new Outcome(
                    ended ? process.exitValue() : -1, new String(Files.readAllBytes(output), StandardCharsets.UTF_8));
        } finally {
            Files.delete(output);
        }
    }

    /** Returns the first group of the first match. */
    static String requireMatch(String regex, String text) throws IOException {
        Matcher matcher = Pattern.compile(regex).matcher(text);
        check(matcher.find(), "Expected " + regex + " in:\n" + text);
        return matcher.group(1);
    }

    static void await(String description, Poll.Condition condition) throws IOException, InterruptedException {
        POLL.until(description, condition);
    }

    static void check(boolean holds, String failure) throws IOException {
        if (!holds) {
            throw new IOException(failure);
        }
    }
}
