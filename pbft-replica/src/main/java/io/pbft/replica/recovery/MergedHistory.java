package io.pbft.replica.recovery;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.repair.OutcomeHistory;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Merges the batches and outcomes of several journals or repairs. As in a view change, the certificate with the highest view
 * decides each sequence number, so the journals of a quorum yield every committed batch. The caller verifies the certificates.
 */
public final class MergedHistory {
    final TreeMap<Long, PreparedBatch> batches = new TreeMap<>();
    private final OutcomeHistory outcomes;
    private final Map<Long, OutcomeRecord> certified = new TreeMap<>();

    /** @param checkpoint the sequence number up to which outcomes are obsolete */
    public MergedHistory(long checkpoint, List<PreparedBatch> prepared, List<OutcomeHistory> sources) {
        prepared.forEach(each -> batches.merge(each.certificate().seq(), each, PreparedBatch::orHigherView));
        outcomes = new OutcomeHistory(
                sources.stream()
                        .flatMap(source -> source.records().stream())
                        .filter(outcome -> outcome.seq() > checkpoint)
                        .toList(),
                sources.stream()
                        .flatMap(source -> source.certificates().stream())
                        .filter(certificate -> certificate.seq() > checkpoint)
                        .distinct()
                        .toList());
        outcomes.certifiedRecords().forEach(outcome -> certified.put(outcome.seq(), outcome));
    }

    public OutcomeHistory outcomes() {
        return outcomes;
    }

    public long lastOutcomeSeq() {
        return Math.max(outcomes.lastComputedSeq(), outcomes.lastCertifiedSeq());
    }

    public Optional<OutcomeRecord> certifiedAt(long seq) {
        return Optional.ofNullable(certified.get(seq));
    }

    public boolean needsService(PreparedBatch prepared) {
        return !prepared.batch().isNull()
                && !certified.containsKey(prepared.certificate().seq());
    }

    /** Returns whether a quorum signed a chain that has a different digest at {@code seq}. */
    public boolean contradictsCertificate(long seq, Digest digest) {
        return certifiedAt(seq).filter(each -> !each.digest().equals(digest)).isPresent()
                || outcomes.certificates().stream()
                        .anyMatch(each -> each.seq() == seq && !each.digest().equals(digest));
    }

    /** Returns whether a journal continues {@code parent} with a different outcome, which may have been confirmed. */
    public boolean contradictsJournal(long seq, Digest parent, Digest digest) {
        return !certified.containsKey(seq)
                && outcomes.records().stream()
                        .anyMatch(each -> each.seq() == seq
                                && each.parent().equals(parent)
                                && !each.digest().equals(digest));
    }
}
