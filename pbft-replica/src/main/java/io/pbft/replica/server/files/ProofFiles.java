package io.pbft.replica.server.files;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Link;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.codec.Codec;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Internal: the era transition proofs in the directory of a replica or recovery agent. Proactive recovery can add 100
 * eras per day, so older proofs are merged into segments. Reading one proof costs the same for any number of eras.
 * Thread-safe.
 *
 * <pre>
 * era-N    the {@link Link} from era N - 1 to era N, in wire format. It takes precedence over a segment
 * eras-N   a segment with the links to the 1,024 eras from N on: 1,025 file offsets (4 each), then the links
 *          between those offsets. A missing link is empty
 * </pre>
 */
public record ProofFiles(Path directory) {
    public static final int SEGMENT_ERAS = 1_024;

    private static final int INDEX_BYTES = (SEGMENT_ERAS + 1) * Integer.BYTES;
    private static final String SINGLE_FILE_PREFIX = "era-";

    /** Serializes the updates of segments, because each update reads the previous content. */
    private static final Object UPDATE_LOCK = new Object();

    Path singleProofFile(long era) {
        return directory.resolve(SINGLE_FILE_PREFIX + era);
    }

    private Path segmentFile(long era) {
        return directory.resolve("eras-" + firstEraOfSegment(era));
    }

    private static long firstEraOfSegment(long era) {
        return era - Math.floorMod(era, SEGMENT_ERAS);
    }

    /**
     * Returns the proof that leads to {@code era}, if it is stored.
     *
     * @throws StorageFailure if it cannot be read
     */
    public Optional<Link> read(long era) {
        byte[] frame = readFrame(era);
        try {
            return frame.length > 0 && Codec.decode(Bytes.wrap(frame)) instanceof Link proof
                    ? Optional.of(proof)
                    : Optional.empty();
        } catch (MalformedMessage e) {
            throw readFailure(era, e);
        }
    }

    /** Lazily reads the proofs after {@code era}, up to {@code newest} or the first missing one. */
    public Iterable<Link> proofsAfter(long era, long newest) {
        return () -> Stream.iterate(era + 1, number -> number <= newest, number -> number + 1)
                .map(this::read)
                .takeWhile(Optional::isPresent)
                .map(Optional::get)
                .iterator();
    }

    /** Returns the earliest era from which the stored proofs lead to {@code newest} without a gap. */
    public long earliestEra(long newest) {
        long era = newest;
        while (era > 0 && readFrame(era).length > 0) {
            era--;
        }
        return era;
    }

    /** Returns an empty array if the proof is missing. */
    private byte[] readFrame(long era) {
        try {
            try {
                return Files.readAllBytes(singleProofFile(era));
            } catch (NoSuchFileException e) {
                // A merge writes the segment before it deletes the single file.
                return Files.exists(segmentFile(era)) ? readFromSegment(era) : new byte[0];
            }
        } catch (IOException e) {
            throw readFailure(era, e);
        }
    }

    private byte[] readFromSegment(long era) throws IOException {
        try (RandomAccessFile file = new RandomAccessFile(segmentFile(era).toFile(), "r")) {
            byte[] offsets = new byte[2 * Integer.BYTES];
            file.seek((era - firstEraOfSegment(era)) * Integer.BYTES);
            file.readFully(offsets);
            int from = ByteBuffer.wrap(offsets).getInt();
            int to = ByteBuffer.wrap(offsets).getInt(Integer.BYTES);
            if (from < INDEX_BYTES || to < from || to > file.length()) {
                throw new IOException("its index is corrupt");
            }
            byte[] frame = new byte[to - from];
            file.seek(from);
            file.readFully(frame);
            return frame;
        }
    }

    private StorageFailure readFailure(long era, Exception cause) {
        return new StorageFailure(
                (Files.exists(singleProofFile(era)) ? singleProofFile(era) : segmentFile(era)) + " cannot be read: "
                        + cause.getMessage()
                        + "; copy it from another replica's data directory, or delete it. It is"
                        + " only served to nodes that missed an era change",
                cause);
    }

    /** Durably adds proofs, with one write for each segment. */
    public void add(List<Link> proofs) {
        Map<Long, Map<Long, byte[]>> bySegment = new TreeMap<>();
        for (Link proof : proofs) {
            long era = proof.plan().plan().era();
            bySegment
                    .computeIfAbsent(firstEraOfSegment(era), start -> new TreeMap<>())
                    .put(era, Codec.encode(proof));
        }
        bySegment.forEach(this::rewriteSegment);
    }

    /** Durably replaces a stored proof. */
    void replace(Link proof) {
        synchronized (UPDATE_LOCK) {
            DurableFile.write(singleProofFile(proof.plan().plan().era()), Codec.encode(proof));
        }
    }

    /**
     * Merges the single files of every segment that ends before {@code newest}. Stops early if the thread is interrupted.
     *
     * @throws StorageFailure if a file cannot be read or written
     */
    public void mergeIntoSegments(long newest) {
        try {
            for (long start : unmergedSegments().headSet(firstEraOfSegment(newest))) {
                if (Thread.currentThread().isInterrupted()) {
                    return;
                }
                // The lock prevents the deletion of a replacement that the segment does not contain.
                synchronized (UPDATE_LOCK) {
                    rewriteSegment(start, Map.of());
                    for (long era = start; era < start + SEGMENT_ERAS; era++) {
                        Files.deleteIfExists(singleProofFile(era));
                    }
                }
            }
        } catch (IOException e) {
            throw new StorageFailure("cannot merge the era transition proofs in " + directory + ": " + e, e);
        }
    }

    /** Returns the first era of each segment that has single files. */
    private SortedSet<Long> unmergedSegments() throws IOException {
        SortedSet<Long> starts = new TreeSet<>();
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, SINGLE_FILE_PREFIX + "*")) {
            for (Path file : files) {
                String number = file.getFileName().toString().substring(SINGLE_FILE_PREFIX.length());
                if (number.matches("[0-9]{1,18}")) {
                    starts.add(firstEraOfSegment(Long.parseLong(number)));
                }
            }
        }
        return starts;
    }

    /** Durably copies the proofs up to {@code newest} into the segments of another directory. */
    public void copyTo(Path target, long newest) throws IOException {
        SortedSet<Long> unmerged = unmergedSegments();
        for (long start = 0; start <= newest; start += SEGMENT_ERAS) {
            Path copy = target.resolve(segmentFile(start).getFileName());
            if (unmerged.contains(start)) {
                DurableFile.write(copy, encodeSegment(start, Map.of()));
            } else if (Files.exists(segmentFile(start))) {
                DurableFile.write(copy, Files.readAllBytes(segmentFile(start)));
            }
        }
    }

    private void rewriteSegment(long start, Map<Long, byte[]> added) {
        synchronized (UPDATE_LOCK) {
            DurableFile.write(segmentFile(start), encodeSegment(start, added));
        }
    }

    private byte[] encodeSegment(long start, Map<Long, byte[]> added) {
        List<byte[]> frames = LongStream.range(start, start + SEGMENT_ERAS)
                .mapToObj(era -> Optional.ofNullable(added.get(era)).orElseGet(() -> readFrame(era)))
                .toList();
        ByteBuffer segment = ByteBuffer.allocate(
                INDEX_BYTES + frames.stream().mapToInt(frame -> frame.length).sum());
        int offset = INDEX_BYTES;
        for (byte[] frame : frames) {
            segment.putInt(offset);
            offset += frame.length;
        }
        segment.putInt(offset);
        frames.forEach(segment::put);
        return segment.array();
    }
}
