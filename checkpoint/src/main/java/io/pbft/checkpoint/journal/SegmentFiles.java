package io.pbft.checkpoint.journal;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Manages the journal's files: the active segments, and spares, which are retired segments kept for reuse. A spare's
 * blocks are already allocated, so an fsync on it does not need to update metadata.
 */
public final class SegmentFiles {
    /** The maximum number of spares. A checkpoint that truncates a full log frees this many segments. */
    static final int SPARES_MAX = 4;

    private static final Pattern SEGMENT_NAME_PATTERN = Pattern.compile("segment-(\\d{12})");
    private static final Pattern SPARE_NAME_PATTERN = Pattern.compile("spare-\\d{12}");

    private SegmentFiles() {}

    public static Path segmentPath(Path directory, long number) {
        return directory.resolve("segment-%012d".formatted(number));
    }

    static boolean isSegment(Path file) {
        return SEGMENT_NAME_PATTERN.matcher(file.getFileName().toString()).matches();
    }

    /** Returns the segments by number, or an empty map if the directory does not exist. */
    static TreeMap<Long, Path> listSegments(Path directory) throws IOException {
        TreeMap<Long, Path> segments = new TreeMap<>();
        for (Path file : list(directory)) {
            Matcher name = SEGMENT_NAME_PATTERN.matcher(file.getFileName().toString());
            if (name.matches()) {
                segments.put(Long.parseLong(name.group(1)), file);
            }
        }
        return segments;
    }

    static List<Path> listSpares(Path directory) throws IOException {
        List<Path> spares = new ArrayList<>(list(directory));
        spares.removeIf(file ->
                !SPARE_NAME_PATTERN.matcher(file.getFileName().toString()).matches());
        return spares;
    }

    /** Returns the total size of the segments and spares. */
    static long totalBytes(Path directory) throws IOException {
        long bytes = 0;
        for (Path file : listSegments(directory).values()) {
            bytes += Files.size(file);
        }
        for (Path file : listSpares(directory)) {
            bytes += Files.size(file);
        }
        return bytes;
    }

    private static List<Path> list(Path directory) throws IOException {
        // Files.isDirectory is also false after an I/O error, which must not look like a lost journal.
        if (Files.notExists(directory) || Files.isRegularFile(directory)) {
            return List.of();
        }
        try (Stream<Path> files = Files.list(directory)) {
            return files.sorted().toList();
        }
    }

    /** Turns an obsolete segment into a spare or deletes it. Does not sync the directory. */
    static void recycleOrDelete(Path directory, long number) throws IOException {
        Path file = segmentPath(directory, number);
        long size = Files.size(file);
        // A segment ends when the next group does not fit, so with large groups it never reaches its full size.
        boolean keep = size >= JournalFormat.SEGMENT_BYTES / 2
                && size <= JournalFormat.SEGMENT_BYTES
                && size % JournalFormat.BLOCK_BYTES == 0
                && listSpares(directory).size() < SPARES_MAX;
        if (keep) {
            Files.move(file, directory.resolve("spare-%012d".formatted(number)), StandardCopyOption.REPLACE_EXISTING);
        } else {
            Files.delete(file);
        }
    }
}
