package io.pbft.checkpoint.journal;

import io.pbft.checkpoint.io.Folders;
import io.pbft.checkpoint.io.UninterruptibleFile;
import io.pbft.checkpoint.journal.JournalFormat.GroupHead;
import io.pbft.checkpoint.journal.JournalMark.Mark;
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
 * Writes a journal's segments: gathers records to a group, makes the group durable by one write and one sync, begins the next
 * segment where one is full, and gives up those that are not needed. What waits to be written, and who is told of it, is
 * {@link JournalWriter}'s business.
 *
 * <p>One thread at a time, but for {@link #durable}.
 */
final class SegmentWriter {
    /** A group is closed when its records have so many bytes. */
    static final int GROUP_BYTES_MAX = 8 << 20;

    /** A segment that is not full grows by so much. */
    static final int GROWTH_BYTES = 1 << 20;

    /** The buffer is this large, except while groups need more. */
    private static final int BUFFER_BYTES = 1 << 20;

    /** A larger one goes after so many groups in a row that did not need it: a new one costs more than a write of its size. */
    private static final int SMALL_GROUPS_MAX = 256;

    /** A segment that is complete. {@code highest} as in {@link JournalScan.Segment}. */
    private record Past(long number, long highest) {}

    private final Path folder;
    private final JournalMark mark;
    private final long id;
    private final JournalFormat format;
    private final Deque<Past> past = new ArrayDeque<>();
    /** The entries that truncation does not touch. */
    private final TreeMap<JournalEntry, JournalEntry> lasting = new TreeMap<>(JournalEntry.BY_PLACE);

    private final ByteBuffer zeros = ByteBuffer.allocateDirect(GROWTH_BYTES);
    private ByteBuffer buffer = ByteBuffer.allocateDirect(BUFFER_BYTES);
    private ByteBuffer view = buffer.duplicate();
    private int smallGroups;
    private @Nullable UninterruptibleFile file;
    private long segment;
    private long position;
    private long allocated;
    private long highest;
    private long lastGroup;

    /** The same, for the thread that looks for damage. */
    private volatile long lastDurableGroup;

    /** Of the group that is open: 0 records where none is. */
    private int records;

    private long groupEntries;
    private long groupBytes;
    private long groupHighest;
    private long truncateSeq = -1;
    private boolean rollNext;
    private long truncated;

    /** Goes on where {@code found} ends. */
    SegmentWriter(Path folder, JournalMark mark, JournalScan.Result found) throws IOException {
        this.folder = folder;
        this.mark = mark;
        this.id = found.journal() != 0 ? found.journal() : new SecureRandom().nextLong() | 1;
        this.format = new JournalFormat(id);
        boolean begun = false;
        try {
            begin(found);
            begun = true;
        } finally {
            if (!begun) {
                closeSegment();
            }
        }
        beginGroup();
    }

    private void begin(JournalScan.Result found) throws IOException {
        lastGroup = found.lastGroup();
        lastDurableGroup = lastGroup;
        found.entries().forEach(this::keepLasting);
        if (found.unbegun().isPresent()) {
            // As long as it is there, the segment before it does not look like the last one, which alone may be
            // torn.
            Files.delete(found.unbegun().get());
            Folders.forceFolder(folder);
        }
        if (found.segments().isEmpty()) {
            startSegment(1);
            current().force(true);
            Folders.forceFolder(folder);
        } else {
            for (JournalScan.Segment old : found.segments()) {
                if (old.number() < found.oldestSegment()) {
                    SegmentFiles.retire(folder, old.number());
                } else {
                    past.add(new Past(old.number(), old.highest()));
                    repairHead(old);
                }
            }
            Past last = past.removeLast();
            segment = last.number();
            highest = last.highest();
            file = UninterruptibleFile.open(
                    SegmentFiles.segment(folder, segment), StandardOpenOption.READ, StandardOpenOption.WRITE);
            allocated = current().size() / JournalFormat.BLOCK_BYTES * JournalFormat.BLOCK_BYTES;
            position = found.tail().isPresent() ? rewrite(found.tail().get()) : JournalFormat.BLOCK_BYTES;
            if (found.tornBytes() > 0) {
                // The next group may not fit here and begin a new segment: then a rest of this one would lie in the
                // middle, and look like damage.
                current().write(ByteBuffer.allocate(JournalFormat.BLOCK_BYTES), position);
                current().force(true);
            }
        }
        mark.write(new Mark(id, lastGroup));
        mark.force();
    }

    private void repairHead(JournalScan.Segment damaged) throws IOException {
        if (!damaged.headDamaged()) {
            return;
        }
        try (UninterruptibleFile old = UninterruptibleFile.open(damaged.file(), StandardOpenOption.WRITE)) {
            old.write(format.segmentHead(damaged.number(), damaged.firstGroup()), 0);
            old.force(false);
        }
    }

    /** The end of the last group, which is durable afterwards. */
    private long rewrite(JournalScan.Tail tail) throws IOException {
        ByteBuffer group = ByteBuffer.allocate(tail.bytes());
        current().readFully(group, tail.position());
        current().write(group.flip(), tail.position());
        current().force(true);
        return tail.position() + (long) tail.bytes();
    }

    /** The next group begins a new segment. */
    void roll() {
        rollNext = true;
    }

    void truncate(long seq) {
        truncateSeq = Math.max(truncateSeq, seq);
    }

    void put(List<JournalEntry> entries) {
        putTruncation();
        for (JournalEntry entry : entries) {
            putEntry(entry);
            groupBytes += entry.content().size();
        }
        groupEntries += entries.size();
    }

    boolean hasRecords() {
        return records > 0;
    }

    /** Whether the group takes no more. */
    boolean isFull() {
        return buffer.position() >= GROUP_BYTES_MAX;
    }

    /** Of the group that is open, without what the writer adds itself. */
    long groupEntries() {
        return groupEntries;
    }

    /** Of their contents. */
    long groupBytes() {
        return groupBytes;
    }

    /** The last group that is durable. Any thread may ask. */
    Mark durable() {
        return new Mark(id, lastDurableGroup);
    }

    private void beginGroup() {
        records = 0;
        smallGroups = buffer.position() > BUFFER_BYTES / 2 ? 0 : Math.min(smallGroups + 1, SMALL_GROUPS_MAX);
        boolean huge = buffer.capacity() > 2 * GROUP_BYTES_MAX;
        if (huge || (buffer.capacity() > BUFFER_BYTES && smallGroups == SMALL_GROUPS_MAX)) {
            buffer = ByteBuffer.allocateDirect(BUFFER_BYTES);
            view = buffer.duplicate();
        }
        buffer.clear().position(JournalFormat.GROUP_HEAD_BYTES);
        groupEntries = 0;
        groupBytes = 0;
        groupHighest = 0;
    }

    private void putTruncation() {
        if (truncateSeq >= 0) {
            putRecord(JournalFormat.TRUNCATION, truncateSeq, 0, Bytes.EMPTY);
            truncated = Math.max(truncated, truncateSeq);
            truncateSeq = -1;
        }
    }

    private void putEntry(JournalEntry entry) {
        putRecord(entry.kind().code(), entry.seq(), entry.view(), entry.content());
        keepLasting(entry);
        groupHighest = Math.max(groupHighest, Truncation.neededUpTo(entry));
    }

    private void keepLasting(JournalEntry entry) {
        if (Truncation.neededUpTo(entry) == 0) {
            // The key of a TreeMap is not replaced with its value.
            lasting.remove(entry);
            lasting.put(entry, entry);
        }
    }

    private void putRecord(byte kind, long seq, long inView, Bytes content) {
        int begin = buffer.position();
        reserve(JournalFormat.RECORD_HEAD_BYTES + content.size());
        buffer.position(begin + JournalFormat.RECORD_HEAD_BYTES);
        buffer.put(content.asReadOnlyBuffer());
        format.putRecordHead(buffer, view, begin, lastGroup + 1, records, kind, seq, inView);
        records++;
    }

    /** Makes room for {@code bytes} more, and for what pads them. */
    private void reserve(int bytes) {
        int wanted = Math.addExact(buffer.position(), JournalFormat.padded(bytes) + JournalFormat.BLOCK_BYTES);
        if (wanted > buffer.capacity()) {
            ByteBuffer larger = ByteBuffer.allocateDirect(Math.max(wanted, 2 * buffer.capacity()));
            buffer = larger.put(buffer.flip());
            view = buffer.duplicate();
        }
    }

    /** Makes the group durable, and begins the next one. */
    void write() throws IOException {
        boolean grown = false;
        boolean full = position + JournalFormat.padded(buffer.position()) > JournalFormat.SEGMENT_BYTES;
        if ((full || rollNext) && position > JournalFormat.BLOCK_BYTES) {
            rollNext = false;
            lasting.values()
                    .forEach(entry -> putRecord(entry.kind().code(), entry.seq(), entry.view(), entry.content()));
            nextSegment();
            grown = true;
        }
        long oldest = oldestNeeded();
        int bytes = buffer.position() - JournalFormat.GROUP_HEAD_BYTES;
        format.putGroupHead(buffer, new GroupHead(lastGroup + 1, oldest, records, bytes));
        int size = JournalFormat.padded(buffer.position());
        buffer.put(zeros.clear().limit(size - buffer.position()));
        current().write(buffer.flip(), position);
        position += size;
        if (position > allocated) {
            grow();
            grown = true;
        }
        current().force(grown);
        lastGroup++;
        lastDurableGroup = lastGroup;
        highest = Math.max(highest, groupHighest);
        mark.write(new Mark(id, lastGroup));
        retire(oldest);
        beginGroup();
    }

    private void nextSegment() throws IOException {
        past.add(new Past(segment, highest));
        current().close();
        startSegment(segment + 1);
        Folders.forceFolder(folder);
    }

    private void startSegment(long number) throws IOException {
        Path next = SegmentFiles.segment(folder, number);
        List<Path> spares = SegmentFiles.spares(folder);
        if (!spares.isEmpty()) {
            Files.move(spares.get(0), next, StandardCopyOption.REPLACE_EXISTING);
        }
        UninterruptibleFile opened = UninterruptibleFile.open(
                next, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE);
        file = opened;
        opened.write(format.segmentHead(number, lastGroup + 1), 0);
        segment = number;
        position = JournalFormat.BLOCK_BYTES;
        allocated = opened.size();
        highest = 0;
    }

    private void grow() throws IOException {
        long wanted = Math.min(JournalFormat.SEGMENT_BYTES, position + GROWTH_BYTES);
        if (wanted > position) {
            current().write(zeros.clear().limit((int) (wanted - position)), position);
        }
        allocated = Math.max(wanted, position);
    }

    private long oldestNeeded() {
        for (Past old : past) {
            if (old.highest() > truncated) {
                return old.number();
            }
        }
        return segment;
    }

    private void retire(long oldest) throws IOException {
        while (!past.isEmpty() && past.getFirst().number() < oldest) {
            SegmentFiles.retire(folder, past.removeFirst().number());
        }
    }

    private UninterruptibleFile current() {
        UninterruptibleFile open = file;
        if (open == null) {
            throw new IllegalStateException("no segment is open");
        }
        return open;
    }

    /** The mark is its owner's. */
    void closeSegment() throws IOException {
        if (file != null) {
            file.close();
        }
    }
}
