package io.pbft.checkpoint.journal;

import io.pbft.checkpoint.journal.JournalEntry.Kind;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The on-disk format of the journal. Integers are big-endian.
 *
 * <pre>
 * segment   header, padded to a block | group | group | ...     a file of {@link #SEGMENT_BYTES}, or one large group
 * header    "pbftjrnl" (8) | format version (4) | journal ID (8) | segment number (8)
 *           | number of the first group (8) | checksum (4)
 * group     "pbfg" (4) | checksum of the rest of the header (4) | number (8) | oldest required segment (8)
 *           | record count (4) | size of the records (4) | records, padded to a block
 * record    checksum of the rest of the header (4) | checksum of the content (4) | kind (1) | seq (8) | view (8)
 *           | content size (4) | content
 * </pre>
 *
 * <p>A group is the data of one write and fsync. Groups are numbered consecutively across all segments. They start at
 * block boundaries, so that a write never touches a block with durable data and a reader can find the group after a
 * corrupt one.
 *
 * <p>Checksums are CRC-32C. Group and record header checksums are seeded with the journal ID, and those of records also
 * with the group number and the record index. Bytes from a different journal, a different group or an earlier use of
 * the file are therefore not mistaken for a record.
 *
 * <p>Not thread-safe. Each reader or writer has its own instance.
 */
public final class JournalFormat {
    public static final int BLOCK_BYTES = 4096;
    static final int SEGMENT_BYTES = 16 << 20;
    static final int GROUP_HEADER_BYTES = 32;
    static final int RECORD_HEADER_BYTES = 29;

    /** The kind code of a record that truncates the journal at the checkpoint {@code seq}. */
    static final byte TRUNCATION_KIND_CODE = 0;

    private static final int VERSION = 1;
    private static final long SEGMENT_MAGIC = 0x7062_6674_6a72_6e6cL;
    private static final int GROUP_MAGIC = 0x7062_6667;
    private static final int SEGMENT_HEADER_BYTES = 40;
    private static final int CHECKSUM_BYTES = Integer.BYTES;

    /** A segment header. If the version is unknown, the other fields are meaningless. */
    record SegmentHeader(int version, long journalId, long segment, long firstGroup) {
        boolean isSupported() {
            return version == VERSION;
        }
    }

    record GroupHeader(long number, long oldestSegment, int recordCount, int recordBytes) {
        /** Returns the size of the group, including its records and padding. */
        int paddedBytes() {
            return roundUpToBlock(GROUP_HEADER_BYTES + recordBytes);
        }
    }

    /** A record header, whose {@code kind} is the code of an entry kind or {@link #TRUNCATION_KIND_CODE}. */
    record RecordHeader(byte kind, long seq, long view, int size, int contentChecksum) {}

    private final long journalId;
    private final CRC32C crc = new CRC32C();
    private final ByteBuffer checksumSeed = ByteBuffer.allocate(Long.BYTES + Long.BYTES + Integer.BYTES);

    JournalFormat(long journalId) {
        this.journalId = journalId;
    }

    static int roundUpToBlock(int bytes) {
        return Math.addExact(bytes, BLOCK_BYTES - 1) & -BLOCK_BYTES;
    }

    /** Encodes the first block of a segment. */
    ByteBuffer segmentHeader(long segment, long firstGroup) {
        ByteBuffer block = ByteBuffer.allocate(BLOCK_BYTES);
        block.putLong(SEGMENT_MAGIC)
                .putInt(VERSION)
                .putLong(journalId)
                .putLong(segment)
                .putLong(firstGroup);
        block.putInt(SEGMENT_HEADER_BYTES - CHECKSUM_BYTES, segmentChecksum(block));
        return block.clear();
    }

    /** Decodes the header at the start of a file, or returns null if it is missing or corrupt. */
    static @Nullable SegmentHeader segmentHeader(ByteBuffer file) {
        if (file.limit() < SEGMENT_HEADER_BYTES
                || file.getLong(0) != SEGMENT_MAGIC
                || file.getInt(SEGMENT_HEADER_BYTES - CHECKSUM_BYTES) != segmentChecksum(file)) {
            return null;
        }
        return new SegmentHeader(file.getInt(8), file.getLong(12), file.getLong(20), file.getLong(28));
    }

    private static int segmentChecksum(ByteBuffer block) {
        CRC32C checksum = new CRC32C();
        checksum.update(block.duplicate().clear().limit(SEGMENT_HEADER_BYTES - CHECKSUM_BYTES));
        return (int) checksum.getValue();
    }

    /** Writes a group header at the start of the buffer. */
    void putGroupHeader(ByteBuffer buffer, GroupHeader head) {
        buffer.putInt(0, GROUP_MAGIC)
                .putLong(8, head.number())
                .putLong(16, head.oldestSegment())
                .putInt(24, head.recordCount())
                .putInt(28, head.recordBytes())
                .putInt(4, groupChecksum(buffer.duplicate(), 0));
    }

    /** Decodes the group header at {@code position}, or returns null if there is no valid one. */
    @Nullable
    GroupHeader groupHeader(ByteBuffer file, int position) {
        if (file.limit() - position < GROUP_HEADER_BYTES
                || file.getInt(position) != GROUP_MAGIC
                || file.getInt(position + 4) != groupChecksum(file.duplicate(), position)) {
            return null;
        }
        return new GroupHeader(
                file.getLong(position + 8),
                file.getLong(position + 16),
                file.getInt(position + 24),
                file.getInt(position + 28));
    }

    private int groupChecksum(ByteBuffer view, int position) {
        seedChecksum(0, 0);
        crc.update(view.limit(position + GROUP_HEADER_BYTES).position(position + 8));
        return (int) crc.getValue();
    }

    /**
     * Fills in the record header at {@code position}. The content must already follow it, up to the buffer's position.
     *
     * @param view a duplicate of the buffer, whose position and limit this method changes
     */
    void putRecordHeader(
            ByteBuffer buffer, ByteBuffer view, int position, long group, int index, byte kind, long seq, long inView) {
        int size = buffer.position() - position - RECORD_HEADER_BYTES;
        crc.reset();
        crc.update(view.clear().limit(buffer.position()).position(position + RECORD_HEADER_BYTES));
        buffer.putInt(position + 4, (int) crc.getValue())
                .put(position + 8, kind)
                .putLong(position + 9, seq)
                .putLong(position + 17, inView)
                .putInt(position + 25, size)
                .putInt(position, recordChecksum(view, position, group, index));
    }

    /** Decodes the record header at {@code position}, or returns null if there is no valid one. */
    @Nullable
    RecordHeader recordHeader(ByteBuffer file, int position, long group, int index) {
        if (file.limit() - position < RECORD_HEADER_BYTES
                || file.getInt(position) != recordChecksum(file.duplicate(), position, group, index)) {
            return null;
        }
        return new RecordHeader(
                file.get(position + 8),
                file.getLong(position + 9),
                file.getLong(position + 17),
                file.getInt(position + 25),
                file.getInt(position + 4));
    }

    private int recordChecksum(ByteBuffer view, int position, long group, int index) {
        seedChecksum(group, index);
        crc.update(view.limit(position + RECORD_HEADER_BYTES).position(position + CHECKSUM_BYTES));
        return (int) crc.getValue();
    }

    /** Returns whether the content at {@code position} matches the size and checksum in its header. */
    boolean isIntact(ByteBuffer file, int position, RecordHeader head) {
        if (head.size() < 0 || file.limit() - position < head.size()) {
            return false;
        }
        crc.reset();
        crc.update(file.duplicate().limit(position + head.size()).position(position));
        return (int) crc.getValue() == head.contentChecksum();
    }

    private void seedChecksum(long group, int index) {
        crc.reset();
        checksumSeed.clear().putLong(journalId).putLong(group).putInt(index);
        crc.update(checksumSeed.flip());
    }

    /** Returns the kind with this code, or null. */
    static @Nullable Kind kindOfCode(byte code) {
        for (Kind kind : Kind.values()) {
            if (kind.code() == code) {
                return kind;
            }
        }
        return null;
    }
}
