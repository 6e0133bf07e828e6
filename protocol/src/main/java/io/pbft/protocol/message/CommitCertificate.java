package io.pbft.protocol.message;

import io.pbft.crypto.Digest;
import java.util.List;

/**
 * Proves that a batch committed at {@code seq}, with COMMITs from a quorum for the same view, sequence number and
 * digest, in ascending replica order. The decision is final regardless of the receiver's view.
 */
public record CommitCertificate(long view, long seq, Digest digest, List<Signed<Commit>> commits) {
    public CommitCertificate {
        commits = List.copyOf(commits);
    }
}
