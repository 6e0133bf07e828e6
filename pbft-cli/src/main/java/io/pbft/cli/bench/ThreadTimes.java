package io.pbft.cli.bench;

import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The CPU time of each thread of a local process, including the JVM's own threads. It is empty without {@code /proc}.
 *
 * @param byId the threads by their Linux ID
 */
record ThreadTimes(Map<String, ThreadTime> byId) {
    static final ThreadTimes NONE = new ThreadTimes(Map.of());

    /** @param name the first 15 bytes of the thread's name */
    record ThreadTime(String name, double cpuSeconds) {}

    static ThreadTimes of(long pid) {
        Map<String, ThreadTime> byId = new HashMap<>();
        try (DirectoryStream<Path> threads = Files.newDirectoryStream(Path.of("/proc", Long.toString(pid), "task"))) {
            for (Path thread : threads) {
                try {
                    String nanos = Files.readString(thread.resolve("schedstat")).split(" ", 2)[0];
                    String name = Files.readString(thread.resolve("comm")).strip();
                    byId.put(String.valueOf(thread.getFileName()), new ThreadTime(name, Long.parseLong(nanos) / 1e9));
                } catch (IOException e) {
                    // The thread has exited, or the kernel keeps no scheduler statistics.
                }
            }
        } catch (IOException | DirectoryIteratorException e) {
            return NONE;
        }
        return new ThreadTimes(byId);
    }

    /** Returns the time that each thread used since {@code earlier}, for the {@code count} busiest threads. */
    List<ThreadTime> busiestSince(ThreadTimes earlier, int count) {
        List<ThreadTime> used = new ArrayList<>();
        byId.forEach((id, now) -> {
            ThreadTime before = earlier.byId.get(id);
            used.add(new ThreadTime(now.name(), now.cpuSeconds() - (before == null ? 0 : before.cpuSeconds())));
        });
        return used.stream()
                .sorted(Comparator.comparingDouble(ThreadTime::cpuSeconds).reversed())
                .limit(count)
                .toList();
    }
}
