package io.pbft.checkpoint.nodelog;

import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * A record in a block of the {@link NodeLog}.
 *
 * <pre>
 * record   header check (2) | kind (3 bits) | number of links (5 bits) | payload size (3) | checksum (4) | payload
 * BLOCK    the number of the block, as its first record (8)
 * NODE     the body of a {@link StoredNode}
 * PATCH    the address of a NODE record (8) | a {@link NodePatch} to its body
 * VALUE    a large value
 * </pre>
 *
 * <p>The checksum is the CRC-32C of the body or value, combined with the digest by which the tree references it. A
 * read therefore also detects an intact record at the wrong address, without computing a digest. The header check lets
 * {@link LogSalvage} find records in a file whose structure is lost.
 */
@SuppressWarnings("ArrayRecordComponent") // Records are never compared.
record LogRecord(int kind, int linkCount, int checksum, byte[] payload) {
    static final int KIND_BLOCK_HEADER = 1;
    static final int KIND_NODE = 2;
    static final int KIND_PATCH = 3;
    static final int KIND_VALUE = 4;

    static final int HEADER_BYTES = 10;
    static final int PAYLOAD_BYTES_MAX = StateTree.VALUE_BYTES_MAX;

    static int checksum(byte[] body, int links, Digest digest) {
        CRC32C crc = new CRC32C();
        crc.update(body);
        return (int) crc.getValue() ^ (int) digest.prefix() ^ links;
    }

    private static short headerChecksum(long header) {
        return (short) (((header ^ (header >>> 29)) * 0x9e37_79b9_7f4a_7c15L) >>> 48);
    }

    int encodedBytes() {
        return HEADER_BYTES + payload.length;
    }

    void write(ByteBuffer out) {
        long header =
                (long) kind << 61 | (long) linkCount << 56 | (long) payload.length << 32 | (checksum & 0xffff_ffffL);
        out.putShort(headerChecksum(header)).putLong(header).put(payload);
    }

    /** Returns the record at an offset, or null if its header is invalid. The checksum is not verified. */
    static @Nullable LogRecord read(ByteBuffer in, int at) {
        if (at > in.limit() - HEADER_BYTES) {
            return null;
        }
        long header = in.getLong(at + Short.BYTES);
        int kind = (int) (header >>> 61);
        int size = (int) (header >>> 32) & 0xff_ffff;
        if (in.getShort(at) != headerChecksum(header)
                || kind < KIND_BLOCK_HEADER
                || kind > KIND_VALUE
                || size > Math.min(PAYLOAD_BYTES_MAX, in.limit() - at - HEADER_BYTES)) {
            return null;
        }
        byte[] payload = new byte[size];
        in.get(at + HEADER_BYTES, payload);
        return new LogRecord(kind, (int) (header >>> 56) & 0x1f, (int) header, payload);
    }
}
