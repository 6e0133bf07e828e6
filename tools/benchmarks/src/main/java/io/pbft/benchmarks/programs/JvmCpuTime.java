package io.pbft.benchmarks.programs;

import io.pbft.cli.load.ProcessUsage;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Measures a JVM's CPU time excluding JIT compilation. The compilers use half of a new cluster's CPU time, and each new
 * kind of message triggers more compilation.
 */
public final class JvmCpuTime {
    /** The tick rate that Linux exposes to user space, regardless of the kernel's own rate. */
    private static final double TICKS_PER_SECOND = 100;

    /** The index of the user time among the {@code stat} fields after the thread name. The system time follows it. */
    private static final int USER_TIME_FIELD = 11;

    private JvmCpuTime() {}

    /** Returns the total CPU time of the live threads, or of the whole process if per-thread times are unavailable. */
    public static double seconds(long pid) {
        try {
            return seconds(pid, false);
        } catch (IOException e) {
            return ProcessUsage.of(pid).cpuSeconds();
        }
    }

    /** Returns the CPU time of the live compiler threads, or NaN if per-thread times are unavailable. */
    public static double compilerSeconds(long pid) {
        try {
            return seconds(pid, true);
        } catch (IOException e) {
            return Double.NaN;
        }
    }

    private static double seconds(long pid, boolean ofCompilers) throws IOException {
        long ticks = 0;
        try (DirectoryStream<Path> threads = Files.newDirectoryStream(Path.of("/proc", Long.toString(pid), "task"))) {
            for (Path thread : threads) {
                ticks += ticks(thread, ofCompilers);
            }
        }
        return ticks / TICKS_PER_SECOND;
    }

    private static long ticks(Path thread, boolean ofCompilers) {
        String stat;
        try {
            stat = Files.readString(thread.resolve("stat"));
        } catch (IOException e) {
            // The thread has exited.
            return 0;
        }
        int name = stat.lastIndexOf(')');
        // Linux truncates thread names to 15 characters: "C2 CompilerThre".
        if (stat.substring(0, name).contains("Compiler") != ofCompilers) {
            return 0;
        }
        String[] fields = stat.substring(name + 2).split(" ");
        return Long.parseLong(fields[USER_TIME_FIELD]) + Long.parseLong(fields[USER_TIME_FIELD + 1]);
    }
}
