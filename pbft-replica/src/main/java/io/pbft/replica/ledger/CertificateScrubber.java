package io.pbft.replica.ledger;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.message.CheckpointCertificate;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Verifies the signatures of the stored heads and transition proofs again, and has the copier replace corrupt ones. The
 * heads are in the order of their eras, so one pass covers both. Not thread-safe.
 */
final class CertificateScrubber {
    private static final int HEADS_PER_STEP = 32;

    private final LedgerDirectory directory;
    private final LedgerCopier copier;
    private final LedgerReader reader;
    private final Consumer<RuntimeException> onCorruption;

    /** The era that this pass has reached, or null if it starts from the genesis. */
    private @Nullable ClusterConfig era;

    /** An entry of the segment whose heads are next, and the number of those heads that are verified. */
    private long entry;

    private int verifiedHeads;

    CertificateScrubber(LedgerDirectory directory, LedgerCopier copier, Consumer<RuntimeException> onCorruption) {
        this.directory = directory;
        this.copier = copier;
        this.reader = new LedgerReader(directory.source());
        this.onCorruption = onCorruption;
    }

    void skipTo(long first) {
        entry = first;
        verifiedHeads = 0;
    }

    /** Verifies a few heads or transition proofs. Returns false at the end of a pass. */
    boolean step() {
        CheckpointCertificate newest = directory.head().orElse(CheckpointCertificate.GENESIS);
        long provenEra = copier.config().map(known -> known.era().number()).orElse(-1L);
        if (provenEra < Math.max(0, HeadFrames.era(directory.inventory().newestHead()))) {
            // The copier has yet to fetch the genesis or the proofs that the heads need.
            return true;
        }
        try {
            if (era == null) {
                era = LedgerReader.await(copier.genesis(reader));
            }
            if (entry < HeadFrames.tree(newest).size()) {
                verifyHeads(provenEra);
                return true;
            } else if (advanceTo(provenEra).isEmpty()) {
                return true;
            }
        } catch (LedgerException | StorageFailure | ConfigException e) {
            onCorruption.accept(e);
            Optional.ofNullable(era).ifPresent(copier::replaceEraAfter);
        }
        era = null;
        skipTo(0);
        return false;
    }

    private void verifyHeads(long provenEra) {
        String name = LedgerLayout.headsFile(entry);
        Bytes file;
        try {
            file = directory.readHeads(entry);
        } catch (StorageFailure e) {
            replaceHeads(e, Optional.empty());
            return;
        }
        List<HeadFrames.StoredHead> heads = HeadFrames.decodeAll(file);
        for (int last = verifiedHeads + HEADS_PER_STEP; verifiedHeads < heads.size(); verifiedHeads++) {
            HeadFrames.StoredHead head = heads.get(verifiedHeads);
            if (HeadFrames.era(head.certificate())
                    < Objects.requireNonNull(era).era().number()) {
                // The copier has added earlier heads since the last step.
                era = LedgerReader.await(copier.genesis(reader));
            }
            Optional<ClusterConfig> signers = advanceTo(Math.min(provenEra, HeadFrames.era(head.certificate())));
            if (signers.isEmpty() || verifiedHeads == last) {
                return;
            }
            try {
                HeadFrames.verify(head.certificate(), signers.get(), copier.scheme(), name, head.offset());
            } catch (LedgerException e) {
                replaceHeads(e, Optional.of(head.certificate()));
                return;
            }
        }
        int end = heads.isEmpty() ? 0 : heads.get(heads.size() - 1).end();
        if (end < file.size()) {
            replaceHeads(new LedgerException(name, end, -1, -1, "the head is malformed"), Optional.empty());
        } else {
            skipTo(LedgerLayout.segmentEnd(entry));
        }
    }

    private void replaceHeads(RuntimeException cause, Optional<CheckpointCertificate> corrupt) {
        onCorruption.accept(cause);
        copier.replaceHeads(entry, corrupt);
        // The corrupt head may have led this pass to a later era.
        era = null;
        skipTo(LedgerLayout.segmentEnd(entry));
    }

    /** Verifies the next few transition proofs. Returns the era once the pass has reached it. */
    private Optional<ClusterConfig> advanceTo(long number) {
        return Optional.of(LedgerReader.await(reader.nextEras(
                        Objects.requireNonNull(era), copier.scheme(), number, (next, proof) -> era = next)))
                .filter(reached -> reached.era().number() >= number);
    }
}
