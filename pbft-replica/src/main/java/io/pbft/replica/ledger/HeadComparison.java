package io.pbft.replica.ledger;

import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.message.CheckpointCertificate;

/**
 * Compares the head of a source with the own copy, whichever is longer. It reports a conflict only if a quorum of an era
 * in the own chain has signed the source's certificate, and only from hashes that were proven against one of the two
 * heads. Any other fault of a source or of the own copy is a {@link LedgerException}. Blocking and not thread-safe.
 */
final class HeadComparison {
    private final LedgerDirectory directory;
    private final LedgerCopier copier;
    private final LedgerReader local;
    private final LedgerFollower.Host host;

    HeadComparison(LedgerDirectory directory, LedgerCopier copier, LedgerFollower.Host host) {
        this.directory = directory;
        this.copier = copier;
        this.local = copier.reader(directory.source());
        this.host = host;
    }

    /**
     * Checks that one history has both the own head and {@code head}. For a head of an era that this copy has yet to
     * prove, it checks the boundary of the newest proven era instead, so that the copy never enters another branch.
     */
    void requireConsistent(LedgerReader source, CheckpointCertificate head) {
        long shared = Math.min(HeadFrames.era(head), provenEra().era().number());
        CheckpointCertificate other = shared < HeadFrames.era(head) ? boundaryBefore(source, shared + 1) : head;
        try {
            verify(other);
        } catch (LedgerException e) {
            // After a fork, each branch has its own eras. The first boundary that differs still has common signers.
            long forkEra = firstDifferentEra(source, shared);
            if (forkEra <= shared) {
                CheckpointCertificate boundary = boundaryBefore(source, forkEra);
                verify(boundary);
                compare(source, boundary);
            }
            throw e;
        }
        compare(source, other);
    }

    private ClusterConfig provenEra() {
        return copier.config().orElseThrow();
    }

    private ClusterConfig signersOf(CheckpointCertificate certificate) {
        return host.await(copier.era(
                Math.min(HeadFrames.era(certificate), provenEra().era().number())));
    }

    private void verify(CheckpointCertificate certificate) {
        HeadFrames.verify(certificate, signersOf(certificate), copier.scheme(), LedgerLayout.HEAD, 0);
    }

    private CheckpointCertificate boundaryBefore(LedgerReader copy, long era) {
        return host.await(copy.era(era)).proofs().stream()
                .findFirst()
                .orElseThrow(() -> new LedgerException(LedgerLayout.eraFile(era), "the transition proof is empty"))
                .border();
    }

    /** Returns the first era up to {@code last} that starts differently in the source, or the era after those. */
    private long firstDifferentEra(LedgerReader source, long last) {
        long low = 1;
        long high = last + 1;
        while (low < high) {
            long middle = (low + high) >>> 1;
            if (HeadFrames.certifySame(boundaryBefore(local, middle), boundaryBefore(source, middle))) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    private void compare(LedgerReader source, CheckpointCertificate other) {
        // The published head is preferred, because the entries of a newer one may not have arrived.
        CheckpointCertificate own = directory
                .head()
                .filter(published -> other.seq() <= published.seq())
                .orElse(directory.inventory().newestHead());
        if (other.ledger().isEmpty() || isOneHistory(source, own, other)) {
            return;
        }
        boolean retired = hasRetiredSigners(other);
        host.onConflict(own, other, retired);
        throw new LedgerException(
                LedgerLayout.HEAD,
                "its certified head at sequence number " + other.seq() + " contradicts this copy's head at " + own.seq()
                        + (retired ? ", but retired keys could have signed it" : ", so the history has forked"));
    }

    private boolean isOneHistory(LedgerReader source, CheckpointCertificate own, CheckpointCertificate other) {
        if (other.seq() == own.seq()) {
            return HeadFrames.certifySame(own, other);
        } else if (other.seq() > own.seq()) {
            return host.await(source.continues(own, other));
        }
        try {
            return host.await(local.continues(other, own));
        } catch (LedgerException e) {
            throw new LedgerException(
                    LedgerLayout.HEAD, "this copy cannot check that earlier head yet, because of " + e.getMessage());
        }
    }

    /** Returns whether f faulty replicas could have signed the certificate with the help of leaked retired keys. */
    private boolean hasRetiredSigners(CheckpointCertificate certificate) {
        ClusterConfig signers = signersOf(certificate);
        ClusterConfig current = provenEra();
        long currentKeys = certificate.proof().stream()
                .map(vote -> signers.key(vote.statement().signer()))
                .filter(key -> current.replicas().stream()
                        .anyMatch(replica -> replica.publicKey().equals(key)))
                .count();
        return currentKeys <= current.quorum().faulty();
    }
}
