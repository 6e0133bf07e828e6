package io.pbft.benchmarks.profile;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import jdk.jfr.consumer.RecordedEvent;
import jdk.jfr.consumer.RecordedFrame;
import jdk.jfr.consumer.RecordedThread;
import jdk.jfr.consumer.RecordingFile;

/** Counts the execution samples of flight recordings by thread and method. Not thread-safe. */
final class ProfileSamples {
    private static final String PROJECT_PACKAGE = "io.pbft.";

    /** The sample counts of one thread name, by executing method and by pbft methods on the stack. */
    private static final class Counts {
        int totalCount;
        final Map<String, Integer> byTopFrame = new TreeMap<>();
        final Map<String, Integer> byProjectFrame = new TreeMap<>();
    }

    private final Map<String, Counts> byThread = new TreeMap<>();
    private int totalCount;

    void add(Path file) throws IOException {
        try (RecordingFile recording = new RecordingFile(file)) {
            while (recording.hasMoreEvents()) {
                RecordedEvent event = recording.readEvent();
                if (event.getEventType().getName().equals("jdk.ExecutionSample") && event.getStackTrace() != null) {
                    add(event);
                }
            }
        }
    }

    private void add(RecordedEvent event) {
        List<RecordedFrame> frames = event.getStackTrace().getFrames();
        if (frames.isEmpty()) {
            return;
        }
        RecordedThread thread = event.getThread("sampledThread");
        String name = thread == null || thread.getJavaName() == null ? "?" : thread.getJavaName();
        // Group threads whose names differ only in a number, because they do the same work.
        Counts counts = byThread.computeIfAbsent(name.replaceAll("\\d+", "N"), any -> new Counts());
        totalCount++;
        counts.totalCount++;
        counts.byTopFrame.merge(method(frames.get(0)), 1, Integer::sum);
        Set<String> seen = new HashSet<>();
        for (RecordedFrame frame : frames) {
            String method = method(frame);
            if (method.startsWith(PROJECT_PACKAGE) && !method.contains("$$Lambda") && seen.add(method)) {
                counts.byProjectFrame.merge(method, 1, Integer::sum);
            }
        }
    }

    private static String method(RecordedFrame frame) {
        return frame.getMethod().getType().getName() + "." + frame.getMethod().getName();
    }

    int totalCount() {
        return totalCount;
    }

    /** Formats a table with percentages relative to all samples. */
    String describe(int top) {
        StringBuilder out = new StringBuilder();
        out.append(totalCount).append(" samples\n");
        List<Map.Entry<String, Counts>> threads = new ArrayList<>(byThread.entrySet());
        threads.sort(Comparator.comparingLong(entry -> -entry.getValue().totalCount));
        for (Map.Entry<String, Counts> thread : threads.subList(0, Math.min(top, threads.size()))) {
            Counts counts = thread.getValue();
            line(out, "", counts.totalCount, thread.getKey());
            out.append("         running\n");
            table(out, counts.byTopFrame, top);
            out.append("         on the stack, of this project\n");
            table(out, counts.byProjectFrame, top);
        }
        return out.toString();
    }

    private void table(StringBuilder out, Map<String, Integer> counts, int top) {
        counts.entrySet().stream()
                .sorted(Comparator.comparingInt(entry -> -entry.getValue()))
                .limit(top)
                .forEach(entry -> line(out, "         ", entry.getValue(), entry.getKey()));
    }

    private void line(StringBuilder out, String indent, int count, String what) {
        out.append(String.format(Locale.ROOT, "%s%5.1f %%  %s%n", indent, 100.0 * count / totalCount, what));
    }
}
