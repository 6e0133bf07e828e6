package io.pbft.replica.server.runtime;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The JVM's own threads that compile its code. In a process that has just started they take more of the processors than its work
 * does, and from those who are needed more. Linux alone has priorities for threads.
 */
final class Compilers {
    private static final Logger LOG = LoggerFactory.getLogger(Compilers.class);

    private static final Path THREADS = Path.of("/proc/self/task");

    /** Where Linux cuts the names of threads off: "C1 CompilerThread0", "C2 CompilerThread0", "JVMCI CompilerThread0". */
    private static final String NAMED = "Compiler";

    /** Of every ten parts that a thread of ordinary priority gets, one of these gets one. */
    static final int NICENESS = 10;

    private Compilers() {}

    /**
     * From now on they run where nobody else wants to, for the most part. There is no way back: an ordinary user may only lower
     * priorities. Threads that the JVM adds later take after those that there are.
     */
    static void giveWay() {
        List<String> command = new ArrayList<>(List.of("renice", "-n", String.valueOf(NICENESS), "-p"));
        try {
            command.addAll(threads());
            new ProcessBuilder(command)
                    .redirectErrorStream(true)
                    .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                    .start();
        } catch (IOException e) {
            LOG.debug("the JVM's compilers keep their priority: {}", e.toString());
        }
    }

    private static List<String> threads() throws IOException {
        List<String> found = new ArrayList<>();
        try (DirectoryStream<Path> threads = Files.newDirectoryStream(THREADS)) {
            for (Path thread : threads) {
                if (name(thread).contains(NAMED)) {
                    found.add(thread.getFileName().toString());
                }
            }
        }
        return found;
    }

    private static String name(Path thread) {
        try {
            return Files.readString(thread.resolve("comm"));
        } catch (IOException e) {
            // It has ended since the folder was read.
            return "";
        }
    }
}
