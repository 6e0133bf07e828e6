package io.pbft.checkpoint.journal;

import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.io.UninterruptibleFile;
import io.pbft.checkpoint.journal.JournalFormat.GroupHeader;
import io.pbft.checkpoint.journal.JournalMarkFile.Mark;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.security.SecureRandom;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Writes the journal's segments. It collects records into a group, persists the group with one write and one fsync,
 * starts a new segment if the current one is full, and retires obsolete segments. {@link JournalWriter} handles
 * queueing and callbacks.
 *
 * <p>Not thread-safe, except for {@link #durableMark}.
 */
final class SegmentWriter {
    /** The size at which a group accepts no more records. */
    static final int GROUP_BYTES_MAX = 8 << 20;

    /** The increment by which a segment is preallocated. */
    static final int PREALLOCATION_BYTES = 1 << 20;

    /** The normal buffer size. The buffer grows temporarily for large groups. */
    private static final int BUFFER_BYTES = 1 << 20;

    /**
     * A grown buffer shrinks only after this many consecutive small groups, because allocating costs more than writing.
     */
    private static final int SMALL_GROUPS_BEFORE_SHRINK = 256;

    /** A closed segment. See {@link JournalScan.Segment} for {@code highestSeq}. */
    private record ClosedSegment(long number, long highestSeq) {}

    private final Path directory;
    private final JournalMarkFile markFile;
    private final long journalId;
    private final JournalFormat format;
    private final Deque<ClosedSegment> closedSegments = new ArrayDeque<>();
    /** The entries that are never truncated. */
    private final TreeMap<JournalEntry, JournalEntry> permanentEntries = new TreeMap<>(JournalEntry.BY_KEY);

    private final ByteBuffer zeros = ByteBuffer.allocateDirect(PREALLOCATION_BYTES);
    private ByteBuffer buffer = ByteBuffer.allocateDirect(BUFFER_BYTES);
    private ByteBuffer bufferDuplicate = buffer.duplicate();
    private int consecutiveSmallGroups;
    private @Nullable UninterruptibleFile file;
    private long segmentNumber;
    private long position;
    private long allocatedBytes;
    private long segmentHighestSeq;
    private long lastGroup;

    /** A copy of {@code lastGroup} for the scrub thread. */
    private volatile long lastDurableGroup;

    /** The number of records in the open group. */
    private int recordCount;

    private long groupEntries;
    private long groupBytes;
    private long groupHighestSeq;
    private long pendingTruncationSeq = -1;
    private boolean rollRequested;
    private long truncatedSeq;

    /** Creates a writer that continues from the end of {@code found}. */
    SegmentWriter(Path directory, JournalMarkFile markFile, JournalScan.Result found) throws IOException {
        this.directory = directory;
        this.markFile = markFile;
        this.journalId = found.journalId() != 0 ? found.journalId() : new SecureRandom().nextLong() | 1;
        this.format = new JournalFormat(journalId);
        boolean started = false;
        try {
            resumeFrom(found);
            started = true;
        } finally {
            if (!started) {
                closeSegment();
            }
        }
        beginGroup();
    }

    private void resumeFrom(JournalScan.Result found) throws IOException {
        lastGroup = found.lastGroup();
        lastDurableGroup = lastGroup;
        found.entries().forEach(this::trackIfPermanent);
        if (found.unusedSegment().isPresent()) {
            // Delete the empty segment. Only the last segment may be torn, so its predecessor must become the last.
            Files.delete(found.unusedSegment().get());
            Directories.fsync(directory);
        }
        if (found.segments().isEmpty()) {
            startSegment(1);
            currentFile().force(true);
            Directories.fsync(directory);
        } else {
            for (JournalScan.Segment old : found.segments()) {
                if (old.number() < found.oldestSegment()) {
                    SegmentFiles.recycleOrDelete(directory, old.number());
                } else {
                    closedSegments.add(new ClosedSegment(old.number(), old.highestSeq()));
                    rewriteHeader(old);
                }
            }
            ClosedSegment last = closedSegments.removeLast();
            segmentNumber = last.number();
            segmentHighestSeq = last.highestSeq();
            file = UninterruptibleFile.open(
                    SegmentFiles.segmentPath(directory, segmentNumber),
                    StandardOpenOption.READ,
                    StandardOpenOption.WRITE);
            allocatedBytes = currentFile().size() / JournalFormat.BLOCK_BYTES * JournalFormat.BLOCK_BYTES;
            position = found.tail().isPresent() ? rewriteLastGroup(found.tail().get()) : JournalFormat.BLOCK_BYTES;
            if (found.tornBytes() > 0) {
                // Erase the torn group. If the next group starts a new segment, the remains would otherwise be in the
                // middle of the journal and look like corruption.
                currentFile().write(ByteBuffer.allocate(JournalFormat.BLOCK_BYTES), position);
                currentFile().force(true);
            }
        }
        markFile.write(new Mark(journalId, lastGroup));
        markFile.force();
    }

    private void rewriteHeader(JournalScan.Segment damaged) throws IOException {
        if (!damaged.headerCorrupt()) {
            return;
        }
        try (UninterruptibleFile old = UninterruptibleFile.open(damaged.file(), StandardOpenOption.WRITE)) {
            old.write(format.segmentHeader(damaged.number(), damaged.firstGroup()), 0);
            old.force(false);
        }
    }

    /** Writes and syncs the last group again, and returns its end offset. */
    private long rewriteLastGroup(JournalScan.LastGroupLocation tail) throws IOException {
        ByteBuffer group = ByteBuffer.allocate(tail.bytes());
        currentFile().readFully(group, tail.position());
        currentFile().write(group.flip(), tail.position());
        currentFile().force(true);
        return tail.position() + (long) tail.bytes();
    }

    /** Makes the next group start a new segment. */
    void requestNewSegment() {
        rollRequested = true;
    }

    void truncate(long seq) {
        pendingTruncationSeq = Math.max(pendingTruncationSeq, seq);
    }

    void addToGroup(List<JournalEntry> entries) {
        putTruncation();
        for (JournalEntry entry : entries) {
            putEntry(entry);
            groupBytes += entry.content().size();
        }
        groupEntries += entries.size();
    }

    boolean hasRecords() {
        return recordCount > 0;
    }

    /** Returns whether the open group has reached its size limit. */
    boolean isGroupFull() {
        return buffer.position() >= GROUP_BYTES_MAX;
    }

    /** Returns the number of entries in the open group, excluding the writer's own records. */
    long groupEntries() {
        return groupEntries;
    }

    /** Returns the total content size of the entries in the open group. */
    long groupBytes() {
        return groupBytes;
    }

    /** Returns the last durable group. Thread-safe. */
    Mark durableMark() {
        return new Mark(journalId, lastDurableGroup);
    }

    private void beginGroup() {
        recordCount = 0;
        consecutiveSmallGroups = buffer.position() > BUFFER_BYTES / 2
                ? 0
                : Math.min(consecutiveSmallGroups + 1, SMALL_GROUPS_BEFORE_SHRINK);
        boolean huge = buffer.capacity() > 2 * GROUP_BYTES_MAX;
        if (huge || (buffer.capacity() > BUFFER_BYTES && consecutiveSmallGroups == SMALL_GROUPS_BEFORE_SHRINK)) {
            buffer = ByteBuffer.allocateDirect(BUFFER_BYTES);
            bufferDuplicate = buffer.duplicate();
        }
        buffer.clear().position(JournalFormat.GROUP_HEADER_BYTES);
        groupEntries = 0;
        groupBytes = 0;
        groupHighestSeq = 0;
    }

    private void putTruncation() {
        if (pendingTruncationSeq >= 0) {
            putRecord(JournalFormat.TRUNCATION_KIND_CODE, pendingTruncationSeq, 0, Bytes.EMPTY);
            truncatedSeq = Math.max(truncatedSeq, pendingTruncationSeq);
            pendingTruncationSeq = -1;
        }
    }

    private void putEntry(JournalEntry entry) {
        putRecord(entry.kind().code(), entry.seq(), entry.view(), entry.content());
        trackIfPermanent(entry);
        groupHighestSeq = Math.max(groupHighestSeq, TruncationRules.supersededAtSeq(entry));
    }

    private void trackIfPermanent(JournalEntry entry) {
        if (TruncationRules.supersededAtSeq(entry) == 0) {
            // TreeMap.put keeps the old key object, so remove it first.
            permanentEntries.remove(entry);
            permanentEntries.put(entry, entry);
        }
    }

    private void putRecord(byte kind, long seq, long inView, Bytes content) {
        int begin = buffer.position();
        ensureBufferCapacity(JournalFormat.RECORD_HEADER_BYTES + content.size());
        buffer.position(begin + JournalFormat.RECORD_HEADER_BYTES);
        buffer.put(content.asReadOnlyBuffer());
        format.putRecordHeader(buffer, bufferDuplicate, begin, lastGroup + 1, recordCount, kind, seq, inView);
        recordCount++;
    }

    /** Ensures that the buffer has space for {@code bytes} more bytes and their padding. */
    private void ensureBufferCapacity(int bytes) {
        int wanted = Math.addExact(buffer.position(), JournalFormat.roundUpToBlock(bytes) + JournalFormat.BLOCK_BYTES);
        if (wanted > buffer.capacity()) {
            // The spare capacity lets small records follow a huge one without a second allocation.
            ByteBuffer larger = ByteBuffer.allocateDirect(wanted + Math.min(wanted, GROUP_BYTES_MAX / 2));
            buffer = larger.put(buffer.flip());
            bufferDuplicate = buffer.duplicate();
        }
    }

    /** Writes and syncs the open group, and starts the next one. */
    void writeAndSyncGroup() throws IOException {
        boolean grown = false;
        boolean full = position + JournalFormat.roundUpToBlock(buffer.position()) > JournalFormat.SEGMENT_BYTES;
        if ((full || rollRequested) && position > JournalFormat.BLOCK_BYTES) {
            rollRequested = false;
            permanentEntries
                    .values()
                    .forEach(entry -> putRecord(entry.kind().code(), entry.seq(), entry.view(), entry.content()));
            rollSegment();
            grown = true;
        }
        long oldest = oldestNeededSegment();
        int bytes = buffer.position() - JournalFormat.GROUP_HEADER_BYTES;
        format.putGroupHeader(buffer, new GroupHeader(lastGroup + 1, oldest, recordCount, bytes));
        int size = JournalFormat.roundUpToBlock(buffer.position());
        buffer.put(zeros.clear().limit(size - buffer.position()));
        currentFile().write(buffer.flip(), position);
        position += size;
        if (position > allocatedBytes) {
            preallocate();
            grown = true;
        }
        currentFile().force(grown);
        lastGroup++;
        lastDurableGroup = lastGroup;
        segmentHighestSeq = Math.max(segmentHighestSeq, groupHighestSeq);
        markFile.write(new Mark(journalId, lastGroup));
        retireSegmentsBefore(oldest);
        beginGroup();
    }

    private void rollSegment() throws IOException {
        closedSegments.add(new ClosedSegment(segmentNumber, segmentHighestSeq));
        currentFile().close();
        startSegment(segmentNumber + 1);
        Directories.fsync(directory);
    }

    private void startSegment(long number) throws IOException {
        Path next = SegmentFiles.segmentPath(directory, number);
        List<Path> spares = SegmentFiles.listSpares(directory);
        if (!spares.isEmpty()) {
            Files.move(spares.get(0), next, StandardCopyOption.REPLACE_EXISTING);
        }
        UninterruptibleFile opened = UninterruptibleFile.open(
                next, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE);
        file = opened;
        opened.write(format.segmentHeader(number, lastGroup + 1), 0);
        segmentNumber = number;
        position = JournalFormat.BLOCK_BYTES;
        allocatedBytes = opened.size();
        segmentHighestSeq = 0;
    }

    private void preallocate() throws IOException {
        long wanted = Math.min(JournalFormat.SEGMENT_BYTES, position + PREALLOCATION_BYTES);
        if (wanted > position) {
            currentFile().write(zeros.clear().limit((int) (wanted - position)), position);
        }
        allocatedBytes = Math.max(wanted, position);
    }

    private long oldestNeededSegment() {
        for (ClosedSegment old : closedSegments) {
            if (old.highestSeq() > truncatedSeq) {
                return old.number();
            }
        }
        return segmentNumber;
    }

    private void retireSegmentsBefore(long oldest) throws IOException {
        while (!closedSegments.isEmpty() && closedSegments.getFirst().number() < oldest) {
            SegmentFiles.recycleOrDelete(directory, closedSegments.removeFirst().number());
        }
    }

    private UninterruptibleFile currentFile() {
        UninterruptibleFile open = file;
        if (open == null) {
            throw new IllegalStateException("no segment is open");
        }
        return open;
    }

    /** Closes the current segment. The owner closes the mark. */
    void closeSegment() throws IOException {
        if (file != null) {
            file.close();
        }
    }
}
