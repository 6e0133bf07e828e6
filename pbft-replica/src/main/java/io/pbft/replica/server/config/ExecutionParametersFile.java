package io.pbft.replica.server.config;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.server.files.DurableFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Reads and writes the file {@code parameters}, which has one line for each {@link ExecutionParameters} value that the
 * replica has used.
 *
 * <pre>
 * after=0 clients=3 clockSkewMillis=10000 sessionWindow=4096 sessionsPerClient=16 resultBytesMax=67108864
 * after=384 clients=5 ...
 * </pre>
 *
 * <p>If events are retained, the line ends with {@code eventBytesMax}.
 */
public final class ExecutionParametersFile {
    private ExecutionParametersFile() {}

    /**
     * Reads all lines of the file.
     *
     * @throws StorageFailure if the file is unreadable or malformed
     */
    public static List<ExecutionParameters> read(Path file) {
        try {
            List<ExecutionParameters> parameters = new ArrayList<>();
            for (String line : Files.readAllLines(file, StandardCharsets.UTF_8)) {
                parameters.add(parse(line));
            }
            if (parameters.isEmpty() || parameters.get(0).afterSeq() != 0) {
                throw new IllegalArgumentException("its first line does not start with after=0");
            }
            return List.copyOf(parameters);
        } catch (IOException | IllegalArgumentException e) {
            throw new StorageFailure(
                    file + " cannot be read: " + e.getMessage()
                            + "; it is the same on all replicas, so copy it from another replica's data directory",
                    e);
        }
    }

    /** Replaces the file atomically and durably. */
    static void write(Path file, List<ExecutionParameters> parameters) {
        StringBuilder text = new StringBuilder();
        parameters.forEach(each -> text.append(formatLine(each)).append('\n'));
        DurableFile.write(file, text.toString().getBytes(StandardCharsets.UTF_8));
    }

    static String formatLine(ExecutionParameters parameters) {
        return "after=" + parameters.afterSeq() + " " + formatValues(parameters);
    }

    /** Formats all fields except {@code afterSeq}. */
    static String formatValues(ExecutionParameters parameters) {
        return "clients=" + parameters.clients() + " clockSkewMillis=" + parameters.clockSkewMillis()
                + " sessionWindow="
                + parameters.sessionWindow() + " sessionsPerClient=" + parameters.sessionsPerClient()
                + " resultBytesMax="
                + parameters.resultBytesMax()
                + (parameters.eventBytesMax() > 0 ? " eventBytesMax=" + parameters.eventBytesMax() : "");
    }

    /**
     * Parses one line.
     *
     * @throws IllegalArgumentException if the line is malformed
     */
    static ExecutionParameters parse(String line) {
        Map<String, Long> values = new TreeMap<>();
        for (String field : line.split(" ")) {
            String[] parts = field.split("=", 2);
            if (parts.length == 2) {
                values.put(parts[0], Long.parseLong(parts[1]));
            }
        }
        ExecutionParameters parameters = new ExecutionParameters(
                values.getOrDefault("after", -1L),
                values.getOrDefault("clients", 0L).intValue(),
                values.getOrDefault("clockSkewMillis", 0L).intValue(),
                values.getOrDefault("sessionWindow", 0L).intValue(),
                values.getOrDefault("sessionsPerClient", 0L).intValue(),
                values.getOrDefault("resultBytesMax", 0L).intValue(),
                values.getOrDefault("eventBytesMax", 0L).intValue());
        if (!formatLine(parameters).equals(line)) {
            throw new IllegalArgumentException(
                    "expected a line such as \"" + formatLine(parameters) + "\", found \"" + line + "\"");
        }
        return parameters;
    }
}
