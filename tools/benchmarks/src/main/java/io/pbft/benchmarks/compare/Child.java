package io.pbft.benchmarks.compare;

import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * A child process of a benchmark. Only this process holds the child's standard input, and the child exits when that
 * pipe is closed.
 */
public final class Child implements AutoCloseable {
    private static final int END_SECONDS_MAX = 10;

    private final Process process;
    private final BufferedReader out;
    private final PrintStream in;
    private final Path log;

    private Child(Process process, Path log) {
        this.process = process;
        this.log = log;
        this.out = new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8));
        this.in = new PrintStream(process.getOutputStream(), true, StandardCharsets.UTF_8);
    }

    /** Starts a server and redirects all its output to {@code log}. */
    public static Child server(List<String> command, Path log) throws IOException {
        ProcessBuilder.Redirect toLog = ProcessBuilder.Redirect.appendTo(log.toFile());
        return new Child(
                new ProcessBuilder(command)
                        .redirectOutput(toLog)
                        .redirectError(toLog)
                        .start(),
                log);
    }

    /** Starts a client whose standard output is read with {@link #await}. */
    public static Child client(List<String> command, Path log) throws IOException {
        ProcessBuilder.Redirect toLog = ProcessBuilder.Redirect.appendTo(log.toFile());
        return new Child(new ProcessBuilder(command).redirectError(toLog).start(), log);
    }

    /** Kills all child processes when this JVM exits, including after an interrupt. */
    public static void killAllOnExit() {
        Runtime.getRuntime()
                .addShutdownHook(new Thread(
                        () -> ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly)));
    }

    /** Returns the command line that runs a benchmark command in a new JVM. */
    public static List<String> java(List<String> jvmOptions, List<String> arguments) {
        return java("io.pbft.benchmarks.Main", jvmOptions, arguments);
    }

    public static List<String> java(String mainClass, List<String> jvmOptions, List<String> arguments) {
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(jvmOptions);
        command.addAll(List.of("-XX:+IgnoreUnrecognizedVMOptions", "--sun-misc-unsafe-memory-access=allow"));
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), mainClass));
        command.addAll(arguments);
        return command;
    }

    public long pid() {
        return process.pid();
    }

    public List<ProcessHandle> children() {
        return process.toHandle().children().toList();
    }

    public void sendLine(String line) {
        in.println(line);
    }

    /** Waits for an output line that starts with {@code word}, and returns the rest of that line. */
    public String await(String word) throws IOException {
        for (String line = out.readLine(); line != null; line = out.readLine()) {
            if (line.startsWith(word)) {
                return line.substring(word.length()).strip();
            }
        }
        throw new IOException("A child process exited before printing " + word + "; see " + log);
    }

    /** @param name a signal name for {@code kill}, such as STOP or CONT */
    public void signal(String name) throws IOException, InterruptedException {
        int code = new ProcessBuilder("kill", "-" + name, Long.toString(pid()))
                .inheritIO()
                .start()
                .waitFor();
        if (code != 0) {
            // Continuing would mislabel the next measurement.
            throw new IOException("Cannot send " + name + " to a child process; see " + log);
        }
    }

    public boolean isAlive() {
        return process.isAlive();
    }

    /** @throws IOException if the process has exited */
    public void checkAlive() throws IOException {
        if (!process.isAlive()) {
            throw new IOException("A child process exited with code " + process.exitValue() + "; see " + log);
        }
    }

    /** Sends SIGTERM without waiting for the process to exit. */
    public void stop() {
        process.destroy();
    }

    /** Sends SIGKILL and waits for the process to exit. */
    public void kill() {
        process.toHandle().destroyForcibly();
        process.onExit().join();
    }

    @Override
    public void close() {
        in.close();
        try {
            if (!process.waitFor(END_SECONDS_MAX, TimeUnit.SECONDS)) {
                kill();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            kill();
        }
    }

    /** Returns the path of the {@code pbft} launcher in this checkout. */
    public static String launcher() {
        String path = System.getProperty("pbft.launcher");
        if (path == null) {
            throw new IllegalStateException("pbft.launcher is not set. Start this program with tools/benchmarks/run.");
        }
        return new File(path).getAbsolutePath();
    }
}
