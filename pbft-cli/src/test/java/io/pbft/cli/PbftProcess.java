package io.pbft.cli;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;

/** Runs the executable jar in a separate process. Waiting for its output or result is bounded by a deadline. */
public final class PbftProcess implements AutoCloseable {
    /** A generous timeout for heavily loaded machines. It is not a performance assertion. */
    public static final long TIMEOUT_SECONDS = 300;

    /** The exit code and output of a finished command. */
    public record Result(int exit, String out, String err) {}

    private final Process process;
    private final CompletableFuture<String> out;
    private final List<String> errLines = new ArrayList<>();
    private final Thread errReader;

    private PbftProcess(Process process) {
        this.process = process;
        this.out = CompletableFuture.supplyAsync(
                () -> text(process.getInputStream()), task -> daemon(task).start());
        this.errReader = daemon(this::readErr);
        errReader.start();
    }

    private static Thread daemon(Runnable task) {
        Thread thread = new Thread(task, "output");
        thread.setDaemon(true);
        return thread;
    }

    public static PbftProcess start(Object... words) throws IOException {
        return new PbftProcess(TestToken.process(command(words)).start());
    }

    private static List<String> command(Object... words) throws IOException {
        List<String> command = TestJvm.command();
        for (Object word : words) {
            command.add(word.toString());
        }
        return command;
    }

    /** @param shell a shell command to run before the process starts, such as a ulimit */
    public static PbftProcess startAfter(String shell, Object... words) throws IOException {
        List<String> command = new ArrayList<>(List.of("/bin/sh", "-c", shell + "; exec \"$@\"", "sh"));
        command.addAll(command(words));
        return new PbftProcess(TestToken.process(command).start());
    }

    /** Starts a shell script. This does not need the jar, which exists only when the integration tests run. */
    public static PbftProcess shell(String script) throws IOException {
        return new PbftProcess(new ProcessBuilder("/bin/sh", "-c", script).start());
    }

    public static Result run(Object... words) throws Exception {
        try (PbftProcess process = start(words)) {
            return process.result();
        }
    }

    public Result result() throws Exception {
        int exit = process.onExit().get(TIMEOUT_SECONDS, TimeUnit.SECONDS).exitValue();
        errReader.join();
        return new Result(exit, out.get(TIMEOUT_SECONDS, TimeUnit.SECONDS), err());
    }

    public ProcessHandle handle() {
        return process.toHandle();
    }

    public synchronized String err() {
        return String.join("\n", errLines);
    }

    /** Waits for a line on standard error. */
    public synchronized String awaitErr(Predicate<String> wanted) throws InterruptedException, TimeoutException {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS);
        while (true) {
            Optional<String> line = errLines.stream().filter(wanted).findFirst();
            if (line.isPresent()) {
                return line.get();
            }
            long left = TimeUnit.NANOSECONDS.toMillis(deadline - System.nanoTime());
            if (left <= 0 || !process.isAlive()) {
                throw new TimeoutException("The expected line did not appear:\n" + String.join("\n", errLines));
            }
            wait(Math.min(left, 1_000));
        }
    }

    private void readErr() {
        try (BufferedReader in =
                new BufferedReader(new InputStreamReader(process.getErrorStream(), StandardCharsets.UTF_8))) {
            for (String line = in.readLine(); line != null; line = in.readLine()) {
                synchronized (this) {
                    errLines.add(line);
                    notifyAll();
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String text(InputStream stream) {
        try (stream) {
            return new String(stream.readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Sends SIGKILL to the process and its descendants, and waits for all of them to exit, so that none of them writes
     * to the test's files afterwards. To kill only the process, use {@link #handle}.
     */
    @Override
    public void close() {
        // The ID of a process that has exited may already belong to a different process.
        List<ProcessHandle> descendants =
                process.isAlive() ? process.descendants().toList() : List.of();
        try {
            descendants.forEach(ProcessHandle::destroyForcibly);
            Eventually.holds("the descendants exit", () -> descendants.stream().noneMatch(PbftProcess::isRunning));
        } finally {
            process.toHandle().destroyForcibly();
            process.onExit().join();
        }
    }

    /** A killed process counts as alive until it is reaped, which a container's init process may never do. */
    private static boolean isRunning(ProcessHandle handle) {
        return handle.isAlive() && handle.info().command().isPresent();
    }
}
