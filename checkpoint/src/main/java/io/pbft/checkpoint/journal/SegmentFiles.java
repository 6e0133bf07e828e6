package io.pbft.checkpoint.journal;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.io.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Manages the journal's files: the active segments, and spares, which are retired segments kept for reuse. A spare's
 * blocks are already allocated, so an fsync on it does not need to update metadata.
 *
 * <p>Names have ASCII digits. Releases before 0.9.0 used the digits of the default locale, so readers accept all decimal digits.
 */
public final class SegmentFiles {
    /** The maximum number of spares. A checkpoint that truncates a full log frees this many segments. */
    static final int SPARES_MAX = 4;

    private static final Pattern SEGMENT_NAME_PATTERN = Pattern.compile("segment-(\\p{Nd}{12})");
    private static final Pattern SPARE_NAME_PATTERN = Pattern.compile("spare-(\\p{Nd}{12})");

    private SegmentFiles() {}

    public static Path segmentPath(Path directory, long number) {
        return directory.resolve(String.format(Locale.ROOT, "segment-%012d", number));
    }

    private static Path sparePath(Path directory, long number) {
        return directory.resolve(String.format(Locale.ROOT, "spare-%012d", number));
    }

    /** Returns the number in a file's name, or -1 if the name does not match. */
    private static long number(Pattern pattern, Path file) {
        Matcher name = pattern.matcher(file.getFileName().toString());
        if (!name.matches()
                && !US_ASCII.newEncoder().canEncode(file.getFileName().toString())) {
            // A JVM in the POSIX locale cannot decode a name in UTF-8, but the URI preserves its bytes.
            String path = file.toUri().getPath();
            name.reset(path.substring(path.lastIndexOf('/') + 1));
        }
        return name.matches() ? Long.parseLong(name.group(1)) : -1;
    }

    static boolean isSegment(Path file) {
        return number(SEGMENT_NAME_PATTERN, file) >= 0;
    }

    /**
     * Returns the segments by number, or an empty map if the directory does not exist.
     *
     * @throws StorageFailure if two segments have the same number
     */
    static TreeMap<Long, Path> listSegments(Path directory) throws IOException {
        TreeMap<Long, Path> segments = new TreeMap<>();
        for (Path file : list(directory)) {
            long number = number(SEGMENT_NAME_PATTERN, file);
            Path other = number < 0 ? null : segments.put(number, file);
            if (other != null) {
                throw new StorageFailure(
                        "the journal " + directory.toAbsolutePath() + " has two segments with the number "
                                + number + ": " + other.getFileName() + " and " + file.getFileName()
                                + ". If one is only a copy, move it out of that directory. Otherwise move the whole"
                                + " directory away, and run 'pbft provision --rejoin' while the other"
                                + " replicas are healthy");
            }
        }
        return segments;
    }

    /**
     * Renames the segments that have other digits than ASCII, and deletes such spares, which the releases that wrote them neither
     * reused nor limited. The caller must hold the journal's lock. After a crash, the next call completes the work.
     */
    static void normalizeNames(Path directory) throws IOException {
        for (Map.Entry<Long, Path> segment : listSegments(directory).entrySet()) {
            Path normal = segmentPath(directory, segment.getKey());
            if (!segment.getValue().equals(normal)) {
                DurableFiles.rename(segment.getValue(), normal);
            }
        }
        for (Path spare : listSpares(directory)) {
            if (!spare.equals(sparePath(directory, number(SPARE_NAME_PATTERN, spare)))) {
                Files.delete(spare);
            }
        }
    }

    static List<Path> listSpares(Path directory) throws IOException {
        List<Path> spares = new ArrayList<>(list(directory));
        spares.removeIf(file -> number(SPARE_NAME_PATTERN, file) < 0);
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
            Files.move(file, sparePath(directory, number), StandardCopyOption.REPLACE_EXISTING);
        } else {
            Files.delete(file);
        }
    }
}
