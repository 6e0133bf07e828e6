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
 * Lowers the priority of the JIT compiler threads. In a new process they use more CPU than the application does, at the
 * expense of more important processes. Works only on Linux, which has per-thread priorities.
 */
final class JitCompilerThreads {
    private static final Logger LOG = LoggerFactory.getLogger(JitCompilerThreads.class);

    private static final Path THREADS_DIRECTORY = Path.of("/proc/self/task");

    /** Matches names such as "C2 CompilerThread0" and "JVMCI CompilerThread0" after Linux has truncated them. */
    private static final String THREAD_NAME_PART = "Compiler";

    /** At this niceness, a thread gets about a tenth of the CPU time of a normal thread. */
    static final int NICENESS = 10;

    private JitCompilerThreads() {}

    /**
     * Lowers the priority permanently, because unprivileged users cannot raise it again. Compiler threads that the JVM
     * starts later inherit it.
     */
    static void lowerPriority() {
        List<String> command = new ArrayList<>(List.of("renice", "-n", String.valueOf(NICENESS), "-p"));
        try {
            command.addAll(compilerThreadIds());
            new ProcessBuilder(command)
                    .redirectErrorStream(true)
                    .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                    .start();
        } catch (IOException e) {
            LOG.debug("cannot lower the priority of the JIT compiler threads: {}", e.toString());
        }
    }

    private static List<String> compilerThreadIds() throws IOException {
        List<String> found = new ArrayList<>();
        try (DirectoryStream<Path> threads = Files.newDirectoryStream(THREADS_DIRECTORY)) {
            for (Path thread : threads) {
                if (name(thread).contains(THREAD_NAME_PART)) {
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
            // The thread has exited since the directory was listed.
            return "";
        }
    }
}
