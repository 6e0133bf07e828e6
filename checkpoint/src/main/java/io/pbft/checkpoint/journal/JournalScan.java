package io.pbft.checkpoint.journal;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.CheckedFile;
import io.pbft.checkpoint.io.IoErrors;
import io.pbft.checkpoint.journal.JournalEntry.Kind;
import io.pbft.checkpoint.journal.JournalFormat.GroupHead;
import io.pbft.checkpoint.journal.JournalFormat.RecordHead;
import io.pbft.checkpoint.journal.JournalFormat.SegmentHead;
import io.pbft.checkpoint.journal.JournalMark.Mark;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Era;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Reads a journal's segments in order, and distinguishes a torn write from corruption.
 *
 * <p><b>A torn tail</b> is an incomplete last group that was never reported as durable, for example because power
 * failed during its write. The scan ignores it.
 *
 * <p><b>Corruption</b> is any other difference from the written data: an incomplete group that other groups follow, a
 * gap in the numbering, or an end before the group that the {@link JournalMark} records. A write starts only after the
 * previous one is durable, so any group that a higher number follows was once durable.
 *
 * <p>Corruption is harmless if all affected data is superseded. This is the case if the segment is no longer required,
 * or if the record's key is known and a later record or truncation covers it. Otherwise a vote may be lost.
 *
 * <p>The scan is read-only, single use and not thread-safe.
 */
final class JournalScan {
    /** No valid journal file is this large, so the scan ignores any data beyond it. */
    private static final long FILE_BYTES_MAX = 1L << 30;

    /**
     * A scanned segment.
     *
     * @param firstGroup the number of its first group, or of the next group if it is empty
     * @param highest the sequence number whose truncation supersedes the segment, or 0 if none is needed
     * @param groups the number of groups found in it
     */
    record Segment(
            long number, Path file, long bytes, boolean headDamaged, long firstGroup, long highest, long groups) {}

    /** A problem in a file. It is {@code harmless} if all affected data is superseded. */
    record Damage(Path file, String what, boolean harmless) {
        String sentence() {
            return file.toAbsolutePath() + ": " + what;
        }
    }

    /** The location of the last complete group. An empty journal has none. */
    record Tail(long segment, int position, int bytes) {}

    /**
     * The result of a scan.
     *
     * @param journal the journal ID, or 0 if it is unknown
     * @param entries the live entries, in ascending key order
     * @param lastGroup the number of the last group, or 0 if there is none
     * @param oldestSegment the oldest required segment
     * @param tornBytes the size of a last group that never became durable
     * @param unbegun a segment file that was created just before a crash and has no group. It is not part of the
     *     journal
     */
    record Result(
            long journal,
            List<JournalEntry> entries,
            List<Segment> segments,
            List<Damage> damages,
            long lastGroup,
            long oldestSegment,
            Optional<Tail> tail,
            int tornBytes,
            Optional<Path> unbegun) {
        boolean promisesLost() {
            return damages.stream().anyMatch(damage -> !damage.harmless());
        }
    }

    /** A problem that is not classified yet. If it affects one known record, {@code place} is that record's key. */
    private record Suspect(long segment, Path file, long group, String what, Optional<JournalEntry> place) {}

    /**
     * A parsed group. {@code damaged} lists records with corrupt content, and {@code cut} means the rest is unreadable.
     */
    private record Group(GroupHead head, List<Object> records, List<JournalEntry> damaged, boolean cut) {
        boolean whole() {
            return damaged.isEmpty() && !cut;
        }
    }

    private record Truncated(long seq) {}

    private final Path folder;
    private final Optional<Mark> mark;
    private final boolean uncached;
    private final TreeMap<JournalEntry, Long> entries = new TreeMap<>(JournalEntry.BY_PLACE);
    private final TreeMap<Long, Long> truncations = new TreeMap<>();
    private final List<Suspect> suspects = new ArrayList<>();
    private final List<Segment> segments = new ArrayList<>();
    private @Nullable JournalFormat format;
    private ByteBuffer buffer = ByteBuffer.allocate(JournalFormat.SEGMENT_BYTES);

    /** Groups with higher numbers may still be in flight and are ignored. */
    private long groupsMax = Long.MAX_VALUE;

    private long journal;
    private long lastSegment;
    private long lastGroup;
    private long oldestSegment;
    private @Nullable Tail tail;
    private int tornBytes;

    // State of the current segment.
    private long highest;
    private long groups;
    private long firstGroup;

    private JournalScan(Path folder, Optional<Mark> mark, boolean uncached) {
        this.folder = folder;
        this.mark = mark;
        this.uncached = uncached;
    }

    /**
     * Scans the journal directory {@code folder}.
     *
     * @throws StorageFailure if the journal cannot be read or has an unsupported format
     */
    static Result read(Path folder, Optional<Mark> mark) {
        return read(new JournalScan(folder, mark, false));
    }

    /**
     * Scans a journal that is in use, bypassing the page cache. A segment that is retired and reused during the scan
     * appears corrupt.
     *
     * @param mark the journal ID and the last group that was durable before this call. Later groups are ignored
     */
    static Result readUncached(Path folder, Mark mark) {
        JournalScan scan = new JournalScan(folder, Optional.of(mark), true);
        scan.groupsMax = mark.group();
        return read(scan);
    }

    private static Result read(JournalScan scan) {
        try {
            return scan.read();
        } catch (IOException e) {
            throw new StorageFailure(
                    "the journal " + scan.folder.toAbsolutePath() + " cannot be read (" + IoErrors.reason(e)
                            + "); check permissions and health of the disk, then start again",
                    e);
        }
    }

    private Result read() throws IOException {
        TreeMap<Long, Path> files = SegmentFiles.segments(folder);
        journal = findId(files);
        lastSegment = files.isEmpty() ? 0 : files.lastKey();
        format = new JournalFormat(journal);
        long expected = -1;
        for (Map.Entry<Long, Path> file : files.entrySet()) {
            if (expected >= 0 && file.getKey() != expected) {
                suspect(expected, SegmentFiles.segment(folder, expected), "it is missing");
            }
            readSegment(file.getKey(), file.getValue());
            expected = file.getKey() + 1;
        }
        Optional<Path> unbegun = dropUnbegun();
        checkEnd(files);
        return new Result(
                journal,
                List.copyOf(entries.keySet()),
                List.copyOf(segments),
                judge(),
                lastGroup,
                oldestSegment,
                Optional.ofNullable(tail),
                tornBytes,
                unbegun);
    }

    private long findId(TreeMap<Long, Path> files) throws IOException {
        if (mark.isPresent()) {
            return mark.get().journal();
        }
        for (Map.Entry<Long, Path> file : files.entrySet()) {
            SegmentHead head = JournalFormat.segmentHead(loadOrNothing(file.getKey(), file.getValue()));
            if (head != null && head.known()) {
                return head.journal();
            }
        }
        return 0;
    }

    /** Loads a file. An unreadable file is recorded as corrupt and treated as empty. */
    private ByteBuffer loadOrNothing(long segment, Path file) throws IOException {
        try {
            return load(file);
        } catch (CheckedFile.Unreadable e) {
            suspect(segment, file, String.valueOf(e.getMessage()));
            return buffer.clear().limit(0);
        }
    }

    /** Loads a file into the shared buffer. */
    private ByteBuffer load(Path file) throws IOException {
        try (CheckedFile open = uncached ? CheckedFile.uncached(file) : CheckedFile.cached(file)) {
            int bytes = (int) Math.min(open.size(), FILE_BYTES_MAX);
            if (buffer.capacity() < bytes) {
                buffer = ByteBuffer.allocate(bytes);
            }
            open.read(0, buffer.clear().limit(bytes));
            return buffer.flip();
        }
    }

    private void readSegment(long number, Path path) throws IOException {
        ByteBuffer file = loadOrNothing(number, path);
        SegmentHead head = JournalFormat.segmentHead(file);
        if (head != null && !head.known()) {
            throw new StorageFailure("the journal " + path.toAbsolutePath() + " has format " + head.version()
                    + ", which this version of the program does not read. Use the version that wrote it");
        }
        boolean headDamaged = head == null || head.journal() != journal || head.segment() != number;
        if (segments.isEmpty() && head != null && !headDamaged) {
            lastGroup = head.firstGroup() - 1;
        }
        highest = 0;
        groups = 0;
        firstGroup = lastGroup + 1;
        int position = JournalFormat.BLOCK_BYTES;
        while (position < file.limit()) {
            position = readGroup(number, path, file, position);
        }
        segments.add(new Segment(number, path, file.limit(), headDamaged, firstGroup, highest, groups));
    }

    /** Reads the group at {@code position} and returns the position at which to continue. */
    private int readGroup(long segment, Path path, ByteBuffer file, int position) {
        GroupHead head = nextHead(file, position);
        if (head == null) {
            // The rest of the segment is normally unwritten. If a group was lost here, a gap in the numbers reveals it.
            return position + JournalFormat.BLOCK_BYTES;
        }
        Group group = records(file, position, head);
        boolean reportedDurable =
                mark.isPresent() && head.number() <= mark.get().group();
        if (!group.whole() && !reportedDurable && segment == lastSegment && !hasGroupBehind(file, position)) {
            tornBytes = head.blockBytes();
            return file.limit();
        }
        // If the first segment's header is also corrupt, accept any number for the group in the first position.
        boolean firstOfAll = tail == null && lastGroup == 0 && position == JournalFormat.BLOCK_BYTES;
        if (!firstOfAll && head.number() != lastGroup + 1) {
            suspect(
                    segment,
                    path,
                    "groups " + (lastGroup + 1) + " to " + (head.number() - 1) + " are missing or damaged");
        }
        take(segment, path, group);
        firstGroup = groups == 0 ? head.number() : firstGroup;
        lastGroup = head.number();
        oldestSegment = head.oldestSegment();
        tail = new Tail(segment, position, head.blockBytes());
        groups++;
        return position + head.blockBytes();
    }

    /** Returns the header at {@code position} if its group is later than those already read, or else null. */
    private @Nullable GroupHead nextHead(ByteBuffer file, int position) {
        GroupHead head = format().groupHead(file, position);
        boolean goesOn = head != null && head.number() > lastGroup && head.number() <= groupsMax && head.bytes() >= 0;
        return goesOn ? head : null;
    }

    private boolean hasGroupBehind(ByteBuffer file, int position) {
        for (int next = position + JournalFormat.BLOCK_BYTES; next < file.limit(); next += JournalFormat.BLOCK_BYTES) {
            if (nextHead(file, next) != null) {
                return true;
            }
        }
        return false;
    }

    private Group records(ByteBuffer file, int begin, GroupHead head) {
        List<Object> records = new ArrayList<>();
        List<JournalEntry> damaged = new ArrayList<>();
        int position = begin + JournalFormat.GROUP_HEAD_BYTES;
        for (int i = 0; i < head.records(); i++) {
            RecordHead record = format().recordHead(file, position, head.number(), i);
            if (record == null || record.size() < 0) {
                return new Group(head, records, damaged, true);
            }
            int content = position + JournalFormat.RECORD_HEAD_BYTES;
            Kind kind = JournalFormat.kind(record.kind());
            if (kind == null) {
                records.add(new Truncated(record.seq()));
            } else if (format().isWhole(file, content, record)) {
                byte[] bytes = new byte[record.size()];
                file.get(content, bytes);
                records.add(new JournalEntry(kind, record.seq(), record.view(), Bytes.wrap(bytes)));
            } else {
                damaged.add(new JournalEntry(kind, record.seq(), record.view(), Bytes.EMPTY));
            }
            position = content + record.size();
        }
        return new Group(head, records, damaged, false);
    }

    private void take(long segment, Path path, Group group) {
        long number = group.head().number();
        for (Object record : group.records()) {
            if (record instanceof JournalEntry entry) {
                // TreeMap.put keeps the old key object, so remove it first.
                entries.remove(entry);
                entries.put(entry, number);
                highest = Math.max(highest, Truncation.neededUpTo(entry));
            } else if (record instanceof Truncated truncated) {
                truncations.put(number, truncated.seq());
                for (Map.Entry<Kind, Long> limit :
                        Truncation.limits(truncated.seq()).entrySet()) {
                    entries.keySet().removeIf(old -> old.kind() == limit.getKey() && old.seq() <= limit.getValue());
                }
            }
        }
        for (JournalEntry place : group.damaged()) {
            highest = Math.max(highest, Truncation.neededUpTo(place));
            suspects.add(new Suspect(
                    segment,
                    path,
                    number,
                    place.kind() + " of sequence number " + place.seq() + " in view " + Era.text(place.view())
                            + " is damaged",
                    Optional.of(place)));
        }
        if (group.cut()) {
            suspect(segment, path, "group " + number + " is damaged");
        }
    }

    private Optional<Path> dropUnbegun() {
        Segment last = segments.isEmpty() ? null : segments.get(segments.size() - 1);
        if (last == null || segments.size() == 1 || last.groups() > 0) {
            return Optional.empty();
        }
        segments.remove(segments.size() - 1);
        return Optional.of(last.file());
    }

    private void checkEnd(TreeMap<Long, Path> files) {
        long durable = mark.map(Mark::group).orElse(0L);
        if (durable > lastGroup) {
            Path file = files.isEmpty() ? folder : files.lastEntry().getValue();
            suspect(
                    Long.MAX_VALUE,
                    file,
                    "it ends with group " + lastGroup + ", but group " + durable
                            + " had been durable: it is an older copy, or its end is damaged");
        }
        if (!segments.isEmpty() && segments.get(0).number() > oldestSegment && lastGroup > 0) {
            suspect(oldestSegment, SegmentFiles.segment(folder, oldestSegment), "it is missing");
        }
    }

    private void suspect(long segment, Path file, String what) {
        suspects.add(new Suspect(segment, file, 0, what, Optional.empty()));
    }

    private List<Damage> judge() {
        List<Damage> damages = new ArrayList<>();
        for (Suspect suspect : suspects) {
            boolean harmless = suspect.segment() < oldestSegment
                    || suspect.place()
                            .filter(place -> superseded(place, suspect.group()))
                            .isPresent();
            damages.add(new Damage(suspect.file(), suspect.what(), harmless));
        }
        for (Segment segment : segments) {
            if (segment.headDamaged() && segment.number() >= oldestSegment) {
                // The header is redundant if the segment contains a valid group.
                damages.add(new Damage(segment.file(), "its first block is damaged", segment.groups() > 0));
            }
        }
        return damages;
    }

    private boolean superseded(JournalEntry place, long group) {
        Long later = entries.get(place);
        if (later != null && later > group) {
            return true;
        }
        EnumMap<Kind, Long> limits = new EnumMap<>(Kind.class);
        truncations
                .tailMap(group, false)
                .values()
                .forEach(seq -> Truncation.limits(seq).forEach((kind, limit) -> limits.merge(kind, limit, Math::max)));
        return place.seq() <= limits.getOrDefault(place.kind(), -1L);
    }

    private JournalFormat format() {
        JournalFormat known = format;
        if (known == null) {
            throw new IllegalStateException("the journal's id is not known yet");
        }
        return known;
    }
}
