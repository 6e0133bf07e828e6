package io.pbft.checkpoint.journal;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.IntegrityCheckReader;
import io.pbft.checkpoint.journal.JournalEntry.Kind;
import io.pbft.checkpoint.journal.JournalFormat.GroupHeader;
import io.pbft.checkpoint.journal.JournalFormat.RecordHeader;
import io.pbft.checkpoint.journal.JournalFormat.SegmentHeader;
import io.pbft.checkpoint.journal.JournalMarkFile.Mark;
import io.pbft.crypto.Bytes;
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
 * gap in the numbering, or an end before the group that the {@link JournalMarkFile} records. A write starts only after the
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
     * @param highestSeq the sequence number whose truncation supersedes the segment, or 0 if none is needed
     * @param groupCount the number of groups found in it
     */
    record Segment(
            long number,
            Path file,
            long bytes,
            boolean headerCorrupt,
            long firstGroup,
            long highestSeq,
            long groupCount) {}

    /** A problem in a file. It is {@code harmless} if all affected data is superseded. */
    record Problem(Path file, String description, boolean harmless) {
        String message() {
            return file.toAbsolutePath() + ": " + description;
        }
    }

    /** The location of the last complete group. An empty journal has none. */
    record LastGroupLocation(long segment, int position, int bytes) {}

    /**
     * The result of a scan.
     *
     * @param journalId the journal ID, or 0 if it is unknown
     * @param entries the live entries, in ascending key order
     * @param lastGroup the number of the last group, or 0 if there is none
     * @param oldestSegment the oldest required segment
     * @param tornBytes the size of a last group that never became durable
     * @param unusedSegment a segment file that was created just before a crash and has no group. It is not part of the
     *     journal
     * @param unreadable whether read errors may hide votes. {@code problems} then lists only those errors
     */
    record Result(
            long journalId,
            List<JournalEntry> entries,
            List<Segment> segments,
            List<Problem> problems,
            long lastGroup,
            long oldestSegment,
            Optional<LastGroupLocation> tail,
            int tornBytes,
            Optional<Path> unusedSegment,
            boolean unreadable) {
        boolean hasLostVotes() {
            return problems.stream().anyMatch(damage -> !damage.harmless());
        }
    }

    /** A problem that is not classified yet. If it affects one known record, {@code entryKey} is that record's key. */
    private record UnclassifiedProblem(
            long segment, Path file, long group, String description, Optional<JournalEntry> entryKey) {}

    /**
     * A parsed group. {@code corruptEntries} lists records with corrupt content, and {@code restUnreadable} means the rest is
     * unreadable.
     */
    private record ParsedGroup(
            GroupHeader header, List<Object> records, List<JournalEntry> corruptEntries, boolean restUnreadable) {
        boolean isIntact() {
            return corruptEntries.isEmpty() && !restUnreadable;
        }
    }

    private record TruncationRecord(long seq) {}

    private final Path directory;
    private final Optional<Mark> mark;
    private final boolean bypassPageCache;
    private final TreeMap<JournalEntry, Long> entries = new TreeMap<>(JournalEntry.BY_KEY);
    private final TreeMap<Long, Long> truncationSeqByGroup = new TreeMap<>();
    private final List<UnclassifiedProblem> unclassifiedProblems = new ArrayList<>();
    private final Map<Path, Problem> readErrors = new TreeMap<>();
    private final List<Segment> segments = new ArrayList<>();
    private @Nullable JournalFormat format;
    private ByteBuffer buffer = ByteBuffer.allocate(JournalFormat.SEGMENT_BYTES);

    /** Groups with higher numbers may still be in flight and are ignored. */
    private long groupNumberMax = Long.MAX_VALUE;

    private long journalId;
    private long lastSegment;
    private long lastGroup;
    private long oldestSegment;
    private @Nullable LastGroupLocation tail;
    private int tornBytes;

    // State of the current segment.
    private long highestSeq;
    private long groupCount;
    private long firstGroup;

    private JournalScan(Path directory, Optional<Mark> mark, boolean bypassPageCache) {
        this.directory = directory;
        this.mark = mark;
        this.bypassPageCache = bypassPageCache;
    }

    /**
     * Scans the journal directory {@code dir}.
     *
     * @throws StorageFailure if the journal cannot be read or has an unsupported format
     */
    static Result read(Path dir, Optional<Mark> mark) {
        return read(new JournalScan(dir, mark, false));
    }

    /**
     * Scans a journal that is in use, bypassing the page cache. A segment that is retired and reused during the scan
     * appears corrupt.
     *
     * @param mark the journal ID and the last group that was durable before this call. Later groups are ignored
     */
    static Result readUncached(Path dir, Mark mark) {
        JournalScan scan = new JournalScan(dir, Optional.of(mark), true);
        scan.groupNumberMax = mark.durableGroup();
        return read(scan);
    }

    private static Result read(JournalScan scan) {
        try {
            return scan.read();
        } catch (IOException e) {
            throw SegmentJournal.readFailure(scan.directory, e);
        }
    }

    private Result read() throws IOException {
        TreeMap<Long, Path> files = SegmentFiles.listSegments(directory);
        journalId = findJournalId(files);
        lastSegment = files.isEmpty() ? 0 : files.lastKey();
        format = new JournalFormat(journalId);
        long expected = -1;
        for (Map.Entry<Long, Path> file : files.entrySet()) {
            if (expected >= 0 && file.getKey() != expected) {
                addUnclassifiedProblem(expected, SegmentFiles.segmentPath(directory, expected), "it is missing");
            }
            readSegment(file.getKey(), file.getValue());
            expected = file.getKey() + 1;
        }
        Optional<Path> droppedSegment = dropUnusedSegment();
        checkForMissingData(files);
        List<Problem> problems = classifyProblems();
        boolean unreadable = !readErrors.isEmpty() && !problems.stream().allMatch(Problem::harmless);
        return new Result(
                journalId,
                List.copyOf(entries.keySet()),
                List.copyOf(segments),
                unreadable ? List.copyOf(readErrors.values()) : problems,
                lastGroup,
                oldestSegment,
                Optional.ofNullable(tail),
                tornBytes,
                droppedSegment,
                unreadable);
    }

    private long findJournalId(TreeMap<Long, Path> files) throws IOException {
        if (mark.isPresent()) {
            return mark.get().journalId();
        }
        for (Map.Entry<Long, Path> file : files.entrySet()) {
            SegmentHeader head = JournalFormat.segmentHeader(loadOrEmpty(file.getKey(), file.getValue()));
            if (head != null && head.isSupported()) {
                return head.journalId();
            }
        }
        return 0;
    }

    /** Loads a file. An unreadable file is recorded as a problem and treated as empty. */
    private ByteBuffer loadOrEmpty(long segment, Path file) throws IOException {
        try {
            return load(file);
        } catch (IntegrityCheckReader.UnreadableException e) {
            addUnclassifiedProblem(segment, file, String.valueOf(e.getMessage()));
            readErrors.put(file, new Problem(file, String.valueOf(e.getMessage()), false));
            return buffer.clear().limit(0);
        }
    }

    /** Loads a file into the shared buffer. */
    private ByteBuffer load(Path file) throws IOException {
        try (IntegrityCheckReader open =
                bypassPageCache ? IntegrityCheckReader.openUncached(file) : IntegrityCheckReader.openCached(file)) {
            int bytes = (int) Math.min(open.size(), FILE_BYTES_MAX);
            if (buffer.capacity() < bytes) {
                buffer = ByteBuffer.allocate(bytes);
            }
            open.read(0, buffer.clear().limit(bytes));
            return buffer.flip();
        }
    }

    private void readSegment(long number, Path path) throws IOException {
        ByteBuffer file = loadOrEmpty(number, path);
        SegmentHeader head = JournalFormat.segmentHeader(file);
        if (head != null && !head.isSupported()) {
            throw new StorageFailure("the journal " + path.toAbsolutePath() + " has format " + head.version()
                    + ", which this version of the program does not read. Use the version that wrote it");
        }
        boolean headDamaged = head == null || head.journalId() != journalId || head.segment() != number;
        if (segments.isEmpty() && head != null && !headDamaged) {
            lastGroup = head.firstGroup() - 1;
        }
        highestSeq = 0;
        groupCount = 0;
        firstGroup = lastGroup + 1;
        int position = JournalFormat.BLOCK_BYTES;
        while (position < file.limit()) {
            position = readGroup(number, path, file, position);
        }
        segments.add(new Segment(number, path, file.limit(), headDamaged, firstGroup, highestSeq, groupCount));
    }

    /** Reads the group at {@code position} and returns the position at which to continue. */
    private int readGroup(long segment, Path path, ByteBuffer file, int position) {
        GroupHeader head = laterGroupHeader(file, position);
        if (head == null) {
            // The rest of the segment is normally unwritten. If a group was lost here, a gap in the numbers reveals it.
            return position + JournalFormat.BLOCK_BYTES;
        }
        ParsedGroup group = parseRecords(file, position, head);
        boolean reportedDurable =
                mark.isPresent() && head.number() <= mark.get().durableGroup();
        if (!group.isIntact() && !reportedDurable && segment == lastSegment && !hasLaterGroup(file, position)) {
            tornBytes = head.paddedBytes();
            return file.limit();
        }
        // If the first segment's header is also corrupt, accept any number for the group in the first position.
        boolean firstOfAll = tail == null && lastGroup == 0 && position == JournalFormat.BLOCK_BYTES;
        if (!firstOfAll && head.number() != lastGroup + 1) {
            addUnclassifiedProblem(
                    segment,
                    path,
                    "groups " + (lastGroup + 1) + " to " + (head.number() - 1) + " are missing or damaged");
        }
        applyGroup(segment, path, group);
        firstGroup = groupCount == 0 ? head.number() : firstGroup;
        lastGroup = head.number();
        oldestSegment = head.oldestSegment();
        tail = new LastGroupLocation(segment, position, head.paddedBytes());
        groupCount++;
        return position + head.paddedBytes();
    }

    /** Returns the header at {@code position} if its group is later than those already read, or else null. */
    private @Nullable GroupHeader laterGroupHeader(ByteBuffer file, int position) {
        GroupHeader head = format().groupHeader(file, position);
        boolean continues =
                head != null && head.number() > lastGroup && head.number() <= groupNumberMax && head.recordBytes() >= 0;
        return continues ? head : null;
    }

    private boolean hasLaterGroup(ByteBuffer file, int position) {
        for (int next = position + JournalFormat.BLOCK_BYTES; next < file.limit(); next += JournalFormat.BLOCK_BYTES) {
            if (laterGroupHeader(file, next) != null) {
                return true;
            }
        }
        return false;
    }

    private ParsedGroup parseRecords(ByteBuffer file, int begin, GroupHeader head) {
        List<Object> records = new ArrayList<>();
        List<JournalEntry> damaged = new ArrayList<>();
        int position = begin + JournalFormat.GROUP_HEADER_BYTES;
        for (int i = 0; i < head.recordCount(); i++) {
            RecordHeader record = format().recordHeader(file, position, head.number(), i);
            if (record == null || record.size() < 0) {
                return new ParsedGroup(head, records, damaged, true);
            }
            int content = position + JournalFormat.RECORD_HEADER_BYTES;
            Kind kind = JournalFormat.kindOfCode(record.kind());
            if (kind == null) {
                records.add(new TruncationRecord(record.seq()));
            } else if (format().isIntact(file, content, record)) {
                // The scan of a journal in use reports only problems, and the heap already holds these contents.
                byte[] bytes = new byte[bypassPageCache ? 0 : record.size()];
                file.get(content, bytes);
                records.add(new JournalEntry(kind, record.seq(), record.view(), Bytes.wrap(bytes)));
            } else {
                damaged.add(new JournalEntry(kind, record.seq(), record.view(), Bytes.EMPTY));
            }
            position = content + record.size();
        }
        return new ParsedGroup(head, records, damaged, false);
    }

    private void applyGroup(long segment, Path path, ParsedGroup group) {
        long number = group.header().number();
        for (Object record : group.records()) {
            if (record instanceof JournalEntry entry) {
                // TreeMap.put keeps the old key object, so remove it first.
                entries.remove(entry);
                entries.put(entry, number);
                highestSeq = Math.max(highestSeq, TruncationRules.supersededAtSeq(entry));
            } else if (record instanceof TruncationRecord truncated) {
                truncationSeqByGroup.put(number, truncated.seq());
                for (Map.Entry<Kind, Long> limit :
                        TruncationRules.highestDeletedSeqByKind(truncated.seq()).entrySet()) {
                    entries.keySet().removeIf(old -> old.kind() == limit.getKey() && old.seq() <= limit.getValue());
                }
            }
        }
        for (JournalEntry corrupt : group.corruptEntries()) {
            highestSeq = Math.max(highestSeq, TruncationRules.supersededAtSeq(corrupt));
            unclassifiedProblems.add(new UnclassifiedProblem(
                    segment, path, number, corrupt.describe() + " is damaged", Optional.of(corrupt)));
        }
        if (group.restUnreadable()) {
            addUnclassifiedProblem(segment, path, "group " + number + " is damaged");
        }
    }

    private Optional<Path> dropUnusedSegment() {
        Segment last = segments.isEmpty() ? null : segments.get(segments.size() - 1);
        if (last == null || segments.size() == 1 || last.groupCount() > 0) {
            return Optional.empty();
        }
        segments.remove(segments.size() - 1);
        return Optional.of(last.file());
    }

    private void checkForMissingData(TreeMap<Long, Path> files) {
        long durable = mark.map(Mark::durableGroup).orElse(0L);
        if (durable > lastGroup) {
            Path file = files.isEmpty() ? directory : files.lastEntry().getValue();
            addUnclassifiedProblem(
                    Long.MAX_VALUE,
                    file,
                    "it ends with group " + lastGroup + ", but group " + durable
                            + " had been durable: it is an older copy, or its end is damaged");
        }
        if (!segments.isEmpty() && segments.get(0).number() > oldestSegment && lastGroup > 0) {
            addUnclassifiedProblem(oldestSegment, SegmentFiles.segmentPath(directory, oldestSegment), "it is missing");
        }
    }

    private void addUnclassifiedProblem(long segment, Path file, String problem) {
        unclassifiedProblems.add(new UnclassifiedProblem(segment, file, 0, problem, Optional.empty()));
    }

    private List<Problem> classifyProblems() {
        List<Problem> damages = new ArrayList<>();
        for (UnclassifiedProblem suspect : unclassifiedProblems) {
            boolean harmless = suspect.segment() < oldestSegment
                    || suspect.entryKey()
                            .filter(corrupt -> isSuperseded(corrupt, suspect.group()))
                            .isPresent();
            damages.add(new Problem(suspect.file(), suspect.description(), harmless));
        }
        for (Segment segment : segments) {
            if (segment.headerCorrupt() && segment.number() >= oldestSegment) {
                // The header is redundant if the segment contains a valid group.
                damages.add(new Problem(segment.file(), "its first block is damaged", segment.groupCount() > 0));
            }
        }
        return damages;
    }

    private boolean isSuperseded(JournalEntry corrupt, long group) {
        Long later = entries.get(corrupt);
        if (later != null && later > group) {
            return true;
        }
        EnumMap<Kind, Long> limits = new EnumMap<>(Kind.class);
        truncationSeqByGroup
                .tailMap(group, false)
                .values()
                .forEach(seq -> TruncationRules.highestDeletedSeqByKind(seq)
                        .forEach((kind, limit) -> limits.merge(kind, limit, Math::max)));
        return corrupt.seq() <= limits.getOrDefault(corrupt.kind(), -1L);
    }

    private JournalFormat format() {
        JournalFormat known = format;
        if (known == null) {
            throw new IllegalStateException("the journal's id is not known yet");
        }
        return known;
    }
}
