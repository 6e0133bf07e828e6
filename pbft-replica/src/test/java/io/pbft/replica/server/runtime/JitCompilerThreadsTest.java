package io.pbft.replica.server.runtime;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Runs in a separate JVM, because a lowered priority cannot be restored. */
@EnabledOnOs(OS.LINUX)
class JitCompilerThreadsTest {
    /** The index of the niceness in /proc/PID/stat, counted from the field after the name. */
    private static final int NICE_FIELD = 16;

    /** Records the niceness of the compiler threads and of all other threads, before and after the change. */
    public static final class Child {
        private Child() {}

        public static void main(String[] arguments) throws Exception {
            Set<Integer> before = niceness(true);
            String others = niceness(false).toString();
            JitCompilerThreads.lowerPriority();
            long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(30);
            while (niceness(true).equals(before) && System.nanoTime() < end) {
                Thread.onSpinWait();
            }
            Files.write(Path.of(arguments[0]), List.of(before + " " + others, niceness(true) + " " + niceness(false)));
        }

        private static Set<Integer> niceness(boolean ofCompilers) throws IOException {
            Set<Integer> found = new TreeSet<>();
            try (var threads = Files.newDirectoryStream(Path.of("/proc/self/task"))) {
                for (Path thread : threads) {
                    String stat = stat(thread);
                    int name = stat.lastIndexOf(')');
                    if (name > 0 && stat.substring(0, name).contains("Compiler") == ofCompilers) {
                        found.add(Integer.parseInt(stat.substring(name + 2).split(" ")[NICE_FIELD]));
                    }
                }
            }
            return found;
        }

        private static String stat(Path thread) {
            try {
                return Files.readString(thread.resolve("stat"));
            } catch (IOException e) {
                // The thread has exited since the directory was listed.
                return "";
            }
        }
    }

    @Test
    @Tag("slow")
    void onlyCompilerThreadsAreReniced(@TempDir Path folder) throws Exception {
        Path said = folder.resolve("said");
        int own = niceness();
        assumeTrue(own < JitCompilerThreads.NICENESS, "the build already runs at a low priority");
        Process child = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-cp",
                        System.getProperty("java.class.path"),
                        Child.class.getName(),
                        said.toString())
                .inheritIO()
                .start();
        assertThat(child.waitFor()).isZero();
        assertThat(said).hasContent("[%s] [%s]\n[%s] [%s]".formatted(own, own, JitCompilerThreads.NICENESS, own));
    }

    /** Returns the niceness of this process. */
    private static int niceness() throws IOException {
        String stat = Files.readString(Path.of("/proc/self/stat"));
        return Integer.parseInt(stat.substring(stat.lastIndexOf(')') + 2).split(" ")[NICE_FIELD]);
    }
}
