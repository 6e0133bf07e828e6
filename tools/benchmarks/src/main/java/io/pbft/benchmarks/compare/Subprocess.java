package io.pbft.benchmarks.compare;

import io.pbft.benchmarks.Programs;
import io.pbft.benchmarks.sites.Hosts;
import io.pbft.replica.host.CompilerBug;
import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * A child process of a benchmark. Only this process holds the child's standard input, and the child exits when that
 * pipe is closed.
 */
public final class Subprocess implements AutoCloseable {
    private static final int EXIT_WAIT_SECONDS = 10;

    private final Process process;
    private final BufferedReader stdout;
    private final PrintStream stdin;
    private final Path logFile;

    private Subprocess(Process process, Path logFile) {
        this.process = process;
        this.logFile = logFile;
        this.stdout = new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8));
        this.stdin = new PrintStream(process.getOutputStream(), true, StandardCharsets.UTF_8);
    }

    /** Starts a server and redirects all its output to {@code log}. */
    public static Subprocess startLogged(List<String> command, Path log) throws IOException {
        return startLogged(Hosts.LOOPBACK, 0, command, log);
    }

    public static Subprocess startLogged(Hosts hosts, int host, List<String> command, Path log) throws IOException {
        ProcessBuilder.Redirect toLog = ProcessBuilder.Redirect.appendTo(log.toFile());
        return new Subprocess(
                hosts.start(
                        host, new ProcessBuilder(command).redirectOutput(toLog).redirectError(toLog)),
                log);
    }

    /** Starts a client whose standard output is read with {@link #awaitLine}. */
    public static Subprocess startPiped(List<String> command, Path log) throws IOException {
        return startPiped(Hosts.LOOPBACK, 0, command, log);
    }

    public static Subprocess startPiped(Hosts hosts, int host, List<String> command, Path log) throws IOException {
        ProcessBuilder.Redirect toLog = ProcessBuilder.Redirect.appendTo(log.toFile());
        return new Subprocess(hosts.start(host, new ProcessBuilder(command).redirectError(toLog)), log);
    }

    /** Kills all child processes when this JVM exits, including after an interrupt. */
    public static void killAllOnExit() {
        Runtime.getRuntime()
                .addShutdownHook(new Thread(
                        () -> ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly)));
    }

    /** Returns the command line that runs a benchmark command in a new JVM. */
    public static List<String> javaCommand(List<String> jvmOptions, List<String> arguments) {
        return javaCommand("io.pbft.benchmarks.Main", jvmOptions, arguments);
    }

    public static List<String> javaCommand(String mainClass, List<String> jvmOptions, List<String> arguments) {
        return Programs.commandLine(
                Programs.jdkTool("java"),
                jvmOptions,
                CompilerBug.OPTIONS,
                List.of("-XX:+IgnoreUnrecognizedVMOptions", "--sun-misc-unsafe-memory-access=allow"),
                List.of("-cp", System.getProperty("java.class.path"), mainClass),
                arguments);
    }

    /** Returns the command line that runs {@code pbft} from this checkout. */
    public static List<String> pbftCommand(Object... arguments) {
        return Programs.commandLine(launcherPath(), arguments);
    }

    public long pid() {
        return process.pid();
    }

    public List<ProcessHandle> children() {
        return process.toHandle().children().toList();
    }

    public void sendLine(String line) {
        stdin.println(line);
    }

    /** Waits for an output line that starts with {@code word}, and returns the rest of that line. */
    public String awaitLine(String word) throws IOException {
        for (String line = stdout.readLine(); line != null; line = stdout.readLine()) {
            if (line.startsWith(word)) {
                return line.substring(word.length()).strip();
            }
        }
        throw new IOException("A child process exited before printing " + word + "; see " + logFile);
    }

    /** @param name a signal name for {@code kill}, such as STOP or CONT */
    public void signal(String name) throws IOException, InterruptedException {
        int code = new ProcessBuilder("kill", "-" + name, Long.toString(pid()))
                .inheritIO()
                .start()
                .waitFor();
        if (code != 0) {
            // Continuing would mislabel the next measurement.
            throw new IOException("Cannot send " + name + " to a child process; see " + logFile);
        }
    }

    public boolean isAlive() {
        return process.isAlive();
    }

    /** @throws IOException if the process has exited */
    public void checkAlive() throws IOException {
        if (!process.isAlive()) {
            throw new IOException("A child process exited with code " + process.exitValue() + "; see " + logFile);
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

    /** Like {@link #kill}, but includes the children, which would otherwise take a while to notice the end of their input. */
    public void killWithChildren() {
        List<ProcessHandle> children = children();
        kill();
        children.forEach(ProcessHandle::destroyForcibly);
        children.forEach(child -> child.onExit().join());
    }

    @Override
    public void close() {
        stdin.close();
        try {
            if (!process.waitFor(EXIT_WAIT_SECONDS, TimeUnit.SECONDS)) {
                kill();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            kill();
        }
    }

    /** Returns the path of the {@code pbft} launcher in this checkout. */
    public static String launcherPath() {
        String path = System.getProperty("pbft.launcher");
        if (path == null) {
            throw new IllegalStateException("pbft.launcher is not set. Start this program with tools/benchmarks/run.");
        }
        return new File(path).getAbsolutePath();
    }
}
