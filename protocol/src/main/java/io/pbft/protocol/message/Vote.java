package io.pbft.protocol.message;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Statement;

/** A replica's vote for a digest. A correct replica never signs two digests for the same type, view and seq. */
public sealed interface Vote extends Statement permits PrePrepare, Prepare, Commit {
    long view();

    long seq();

    Digest digest();

    int replica();
}
