package io.pbft.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Runs a child JVM that writes to disk and prints its durable progress on standard output, one number per line. */
public final class ChildProcess {
    private ChildProcess() {}

    /** The child's last reported number and its other output. */
    public record Output(long last, List<String> otherLines) {}

    /** Returns the stream that the child reports to. */
    public static PrintStream reports() {
        return new PrintStream(new FileOutputStream(FileDescriptor.out), true, StandardCharsets.US_ASCII);
    }

    /**
     * Runs {@code main} until it reports {@code killAt}, and then kills it. The reported numbers must increase.
     *
     * @param shell a shell command to run before the child starts, for example a ulimit
     */
    public static Output run(String shell, Class<?> main, long killAt, Object... arguments)
            throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(
                "/bin/sh",
                "-c",
                shell + "; exec \"$@\"",
                "sh",
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx256m",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                main.getName()));
        for (Object argument : arguments) {
            command.add(argument.toString());
        }
        Process child = new ProcessBuilder(command)
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        try (BufferedReader out = child.inputReader(StandardCharsets.US_ASCII)) {
            long last = 0;
            List<String> otherLines = new ArrayList<>();
            String line = out.readLine();
            while (line != null) {
                if (line.matches("\\d+")) {
                    assertThat(Long.parseLong(line)).isGreaterThan(last);
                    last = Long.parseLong(line);
                } else {
                    otherLines.add(line);
                }
                if (last >= killAt) {
                    // Kill through the handle, which leaves the output stream open for reading.
                    child.toHandle().destroyForcibly();
                }
                line = out.readLine();
            }
            return new Output(last, otherLines);
        } finally {
            child.destroyForcibly().waitFor();
        }
    }
}
