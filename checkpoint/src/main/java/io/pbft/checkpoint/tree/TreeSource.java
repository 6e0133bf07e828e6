package io.pbft.checkpoint.tree;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import org.jspecify.annotations.Nullable;

/** Provides the content of a tree. Both methods return null unless they find content with the expected digest. */
public interface TreeSource {
    @Nullable
    Bytes node(Bytes path, Digest digest);

    /** Returns the large value of {@code key}, which is at {@code path}. */
    @Nullable
    Bytes value(Bytes path, Bytes key, Digest digest);
}
