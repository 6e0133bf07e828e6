package io.pbft.trials.chaos;

import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.benchmarks.sites.Hosts;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A long-running {@code pbft} command at one site, which must not exit unless the trial expects it. Thread-safe. */
final class Server {
    private final String name;
    private final Hosts sites;
    private final int site;
    private final List<String> launcher;
    private final Path log;

    private @Nullable Subprocess process;
    private boolean mustRun;
    private long logStart;

    /** @param launcher the command line up to the arguments of {@code pbft} */
    Server(String name, Hosts sites, int site, List<String> launcher, Path logs) {
        this.name = name;
        this.sites = sites;
        this.site = site;
        this.launcher = List.copyOf(launcher);
        this.log = logs.resolve(name + ".log");
    }

    synchronized void start(List<String> arguments) throws IOException {
        Files.writeString(
                log,
                Instant.now() + " trial: pbft " + String.join(" ", arguments) + "\n",
                StandardOpenOption.CREATE,
                StandardOpenOption.APPEND);
        logStart = Files.size(log);
        process = Subprocess.startLogged(
                sites,
                site,
                Stream.concat(launcher.stream(), arguments.stream()).toList(),
                log);
        mustRun = true;
    }

    synchronized void kill() {
        mustRun = false;
        if (process != null) {
            process.kill();
        }
    }

    synchronized void signal(String signal) throws IOException, InterruptedException {
        Objects.requireNonNull(process).signal(signal);
    }

    /** Allows the process to exit until it is started again. */
    synchronized void allowExit() {
        mustRun = false;
    }

    synchronized boolean isAlive() {
        return process != null && process.isAlive();
    }

    synchronized long pid() {
        return Objects.requireNonNull(process).pid();
    }

    synchronized void checkRunning() throws IOException {
        if (mustRun && !isAlive()) {
            throw unexplainedHalt();
        }
    }

    Violation unexplainedHalt() throws IOException {
        String cause = logSinceStart()
                .lines()
                .filter(line -> line.contains("ERROR") || line.startsWith("pbft:"))
                .findFirst()
                .orElse("it logged no error");
        return new Violation(Violation.Check.HALT, name + " exited: " + cause);
    }

    synchronized String logSinceStart() throws IOException {
        try (InputStream in = Files.newInputStream(log)) {
            in.skipNBytes(logStart);
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    String name() {
        return name;
    }
}
