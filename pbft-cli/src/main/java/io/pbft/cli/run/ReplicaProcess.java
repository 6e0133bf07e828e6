package io.pbft.cli.run;

import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.Passphrase;
import io.pbft.crypto.ProcessPassphrase;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.support.CliException;
import io.pbft.transport.DaemonThreads;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * A replica in a child process. The child stops when its standard input closes. Only this process holds that pipe, so
 * the child exits even if this process is killed.
 *
 * <p>Thread-safe.
 */
public final class ReplicaProcess {
    private final int id;
    private final Process process;
    private final CompletableFuture<Integer> exitCode = new CompletableFuture<>();

    private ReplicaProcess(int id, Process process) {
        this.id = id;
        this.process = process;
    }

    /** Returns the options that make a replica misbehave. Use them only in a cluster that this process has created. */
    public static List<String> byzantineOptions(String behaviours) {
        return List.of("--byzantine=" + behaviours, "--i-know-this-is-a-test");
    }

    /**
     * Starts a replica.
     *
     * @param jvmOptions JVM options in addition to those inherited from this process
     * @param options additional options of {@code pbft replica}
     * @param lines receives each line of output on a dedicated thread
     * @param atEnd called on the same thread after the process has exited
     */
    public static ReplicaProcess start(
            Path dir,
            int id,
            List<String> jvmOptions,
            List<String> options,
            Consumer<String> lines,
            Consumer<ReplicaProcess> atEnd) {
        List<String> arguments = new ArrayList<>(
                List.of("replica", "--dir", dir.toString(), "--id", Integer.toString(id), "--end-with-input"));
        arguments.addAll(options);
        // The child has no terminal, and other users could read its arguments, so the passphrase goes through the pipe.
        Optional<Passphrase> passphrase =
                KeyFiles.passphraseOf(ReplicaFolder.of(dir, id).key()).or(ProcessPassphrase::get);
        passphrase.ifPresent(any -> arguments.add("--passphrase-file=-"));
        try {
            Process process = new ProcessBuilder(JavaCommand.of(jvmOptions, arguments))
                    .redirectErrorStream(true)
                    .start();
            if (passphrase.isPresent()) {
                process.getOutputStream().write(passphrase.get().toLine());
                process.getOutputStream().flush();
            }
            ReplicaProcess replica = new ReplicaProcess(id, process);
            DaemonThreads.create("output-of-replica-" + id, () -> replica.forwardOutput(lines, atEnd))
                    .start();
            return replica;
        } catch (IOException e) {
            throw CliException.unreachable("cannot start a process for replica " + id + ": " + e.getMessage(), e);
        }
    }

    private void forwardOutput(Consumer<String> lines, Consumer<ReplicaProcess> atEnd) {
        try (BufferedReader out =
                new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8))) {
            for (String line = out.readLine(); line != null; line = out.readLine()) {
                lines.accept(line);
            }
        } catch (IOException e) {
            lines.accept("(cannot read the replica's output: " + e.getMessage() + ")");
        }
        exitCode.complete(process.onExit().join().exitValue());
        atEnd.accept(this);
    }

    int id() {
        return id;
    }

    public long pid() {
        return process.pid();
    }

    /** Returns the CPU time used so far, or zero if the operating system does not report it. */
    public Duration cpuTime() {
        return process.info().totalCpuDuration().orElse(Duration.ZERO);
    }

    /** Completes with the exit code, after the last line of its output. */
    public CompletableFuture<Integer> exitCode() {
        return exitCode;
    }

    /** Sends SIGKILL and waits for the process to exit. */
    public void kill() {
        process.toHandle().destroyForcibly();
        process.onExit().join();
    }

    /** Sends SIGTERM to all replicas, and kills any that have not exited after {@code timeout}. */
    public static void stopAll(List<ReplicaProcess> replicas, Duration timeout) {
        // Process.destroy() would also close the output pipe and lose the final log lines.
        replicas.forEach(replica -> replica.process.toHandle().destroy());
        long deadline = System.nanoTime() + timeout.toNanos();
        for (ReplicaProcess replica : replicas) {
            try {
                if (!replica.process.waitFor(deadline - System.nanoTime(), TimeUnit.NANOSECONDS)) {
                    replica.kill();
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                replica.kill();
            }
        }
    }

    /** Sends SIGKILL to all replicas without waiting. */
    public static void killAll(List<ReplicaProcess> replicas) {
        replicas.forEach(replica -> replica.process.toHandle().destroyForcibly());
    }

    /** Describes an exit code, distinguishing signals from codes that the process returned. */
    public static String describeExit(int code) {
        return switch (code) {
            case 128 + 9 -> "was killed (SIGKILL)";
            case 128 + 6 -> "crashed (SIGABRT)";
            case 128 + 11 -> "crashed (SIGSEGV)";
            case 128 + 15 -> "was stopped (SIGTERM)";
            default -> "ended with exit code " + code;
        };
    }
}
