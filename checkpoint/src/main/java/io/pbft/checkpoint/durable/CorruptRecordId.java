package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.nodelog.CorruptRecord;
import io.pbft.crypto.Bytes;

/** Identifies a corrupt record in a way that stays valid while later checkpoints move it. */
record CorruptRecordId(Kind kind, Bytes id) implements Comparable<CorruptRecordId> {
    enum Kind {
        /** A node, by its path. */
        NODE,
        /** A large value or a record of the key index, by its key. */
        ENTRY,
        /** A block whose copy on disk differs from the page cache, by its LMDB key. */
        BLOCK
    }

    static CorruptRecordId of(CorruptRecord corrupt) {
        Bytes key = corrupt.key();
        return key == null ? new CorruptRecordId(Kind.NODE, corrupt.path()) : new CorruptRecordId(Kind.ENTRY, key);
    }

    @Override
    public int compareTo(CorruptRecordId other) {
        return kind != other.kind ? kind.compareTo(other.kind) : id.compareTo(other.id);
    }

    String describe() {
        return switch (kind) {
            case NODE -> "node " + id + " of the state tree";
            case ENTRY -> "the entry of key " + id;
            case BLOCK -> "block " + id.getLong(0);
        };
    }
}
