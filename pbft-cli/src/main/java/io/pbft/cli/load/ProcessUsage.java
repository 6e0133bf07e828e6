package io.pbft.cli.load;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * The resources that a local process has used since it started. Unavailable values are 0. Without {@code /proc}, only
 * the CPU time is available.
 *
 * @param cpuSeconds user and kernel time of all threads, with a resolution of about 10 ms
 * @param residentBytes current resident memory
 * @param voluntarySwitches voluntary context switches
 * @param involuntarySwitches involuntary context switches
 * @param writtenBytes bytes written to storage
 */
public record ProcessUsage(
        double cpuSeconds, long residentBytes, long voluntarySwitches, long involuntarySwitches, long writtenBytes) {
    private static final ProcessUsage NONE = new ProcessUsage(0, 0, 0, 0, 0);

    /** Returns the usage of a process. All values are 0 if it has exited. */
    public static ProcessUsage of(long pid) {
        double cpu = ProcessHandle.of(pid)
                        .flatMap(process -> process.info().totalCpuDuration())
                        .orElse(Duration.ZERO)
                        .toNanos()
                / 1e9;
        Path directory = Path.of("/proc", Long.toString(pid));
        long resident = 1_024 * parseProcField(readLinesOrEmpty(directory.resolve("status")), "VmRSS:");
        long written = parseProcField(readLinesOrEmpty(directory.resolve("io")), "write_bytes:");
        long waits = 0;
        long preemptions = 0;
        try (DirectoryStream<Path> threads = Files.newDirectoryStream(directory.resolve("task"))) {
            for (Path thread : threads) {
                List<String> status = readLinesOrEmpty(thread.resolve("status"));
                waits += parseProcField(status, "voluntary_ctxt_switches:");
                preemptions += parseProcField(status, "nonvoluntary_ctxt_switches:");
            }
        } catch (IOException e) {
            return new ProcessUsage(cpu, resident, 0, 0, written);
        }
        return new ProcessUsage(cpu, resident, waits, preemptions, written);
    }

    /** Returns the resident anonymous memory of a process, which excludes mapped files. */
    public static long anonymousBytes(long pid) {
        return 1_024 * parseProcField(readLinesOrEmpty(Path.of("/proc", Long.toString(pid), "status")), "RssAnon:");
    }

    /** Returns the usage since {@code earlier}, with the resident memory of this sample. */
    public ProcessUsage since(ProcessUsage earlier) {
        return new ProcessUsage(
                cpuSeconds - earlier.cpuSeconds,
                residentBytes,
                // The totals can decrease, because they omit threads that have exited.
                Math.max(0, voluntarySwitches - earlier.voluntarySwitches),
                Math.max(0, involuntarySwitches - earlier.involuntarySwitches),
                writtenBytes - earlier.writtenBytes);
    }

    /** Returns the combined usage of two processes. */
    ProcessUsage plus(ProcessUsage other) {
        return new ProcessUsage(
                cpuSeconds + other.cpuSeconds,
                residentBytes + other.residentBytes,
                voluntarySwitches + other.voluntarySwitches,
                involuntarySwitches + other.involuntarySwitches,
                writtenBytes + other.writtenBytes);
    }

    /** Returns the combined usage of the given processes. */
    public static ProcessUsage ofAll(List<Long> pids) {
        return pids.stream().map(ProcessUsage::of).reduce(NONE, ProcessUsage::plus);
    }

    private static List<String> readLinesOrEmpty(Path file) {
        try {
            return Files.readAllLines(file);
        } catch (IOException | UncheckedIOException e) {
            // The system has no /proc, or the process has exited.
            return List.of();
        }
    }

    private static long parseProcField(List<String> lines, String name) {
        for (String line : lines) {
            if (line.startsWith(name)) {
                return Long.parseLong(
                        line.substring(name.length()).replace("kB", "").strip());
            }
        }
        return 0;
    }
}
