package io.pbft.checkpoint.lmdb;

import io.pbft.crypto.Bytes;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** Encodes LMDB values that start with a CRC-32C of their key and content. LMDB itself has no checksums. */
public final class ChecksummedRecords {
    private ChecksummedRecords() {}

    public static Bytes encode(Bytes key, Bytes content) {
        return Bytes.wrap(ByteBuffer.allocate(Integer.BYTES + content.size())
                .putInt(checksum(key, content))
                .put(content.asReadOnlyBuffer())
                .array());
    }

    /** Returns the content of a record, or null if its checksum is wrong. */
    public static @Nullable Bytes decode(Bytes key, Bytes record) {
        if (record.size() < Integer.BYTES) {
            return null;
        }
        Bytes content = record.view(Integer.BYTES, record.size());
        return record.getInt(0) == checksum(key, content) ? content : null;
    }

    private static int checksum(Bytes key, Bytes content) {
        CRC32C crc = new CRC32C();
        key.addTo(crc);
        content.addTo(crc);
        return (int) crc.getValue();
    }
}
