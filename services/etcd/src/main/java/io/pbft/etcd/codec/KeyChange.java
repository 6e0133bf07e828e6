package io.pbft.etcd.codec;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.KeyValue;

/**
 * One change of a key, as it is stored and sent. A delete has the version 0.
 *
 * @param valueSize the length of the value
 * @param value the value, or empty if it has not been read. Pages omit a value that is larger than {@link
 *     EtcdLimits#INLINE_BYTES_MAX}
 */
public record KeyChange(
        Bytes key, long position, long createRevision, long version, long lease, int valueSize, Bytes value) {
    /** The encoded size without the bytes of the key and the value. */
    public static final int OVERHEAD_BYTES = 44;

    public static KeyChange tombstone(Bytes key, long position) {
        return new KeyChange(key, position, 0, 0, 0, 0, Bytes.EMPTY);
    }

    public boolean isDelete() {
        return version == 0;
    }

    public long revision() {
        return HistoryPosition.revision(position);
    }

    /** Returns whether the value still has to be read. */
    public boolean isValueOmitted() {
        return value.size() < valueSize;
    }

    /** Returns the number of parts in which the value is stored, which is 0 for an inline value. */
    public int partCount() {
        return valueSize <= EtcdLimits.INLINE_BYTES_MAX ? 0 : (valueSize - 1) / EtcdLimits.VALUE_PART_BYTES + 1;
    }

    public KeyChange withValue(Bytes newValue) {
        return new KeyChange(key, position, createRevision, version, lease, newValue.size(), newValue);
    }

    public KeyValue toKeyValue() {
        return new KeyValue(key, createRevision, revision(), version, value, lease);
    }
}
