package io.pbft.checkpoint.nodelog;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import org.jspecify.annotations.Nullable;

/** Thrown if a node or large value is missing or corrupt. It identifies the content that would replace it. */
public final class CorruptRecord extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final transient Bytes path;
    private final transient Digest digest;
    private final transient @Nullable Bytes key;

    /** @param key the key of a large value, or null for a node */
    public CorruptRecord(Bytes path, Digest digest, @Nullable Bytes key) {
        super((key == null ? "node " + path + " of the state tree" : "the entry of key " + key)
                + ": it is missing or its checksum is wrong");
        this.path = path;
        this.digest = digest;
        this.key = key;
    }

    public Bytes path() {
        return path;
    }

    public Digest digest() {
        return digest;
    }

    public @Nullable Bytes key() {
        return key;
    }
}
