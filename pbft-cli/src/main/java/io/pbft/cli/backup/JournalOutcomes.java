package io.pbft.cli.backup;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.replica.server.disk.BackupJournal;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** The outcomes that the journals of several backups hold after a checkpoint. */
final class JournalOutcomes {
    private final OutcomeHistory history;
    private final Map<Long, OutcomeRecord> certified = new TreeMap<>();

    JournalOutcomes(List<BackupJournal> journals, long checkpoint) {
        history = new OutcomeHistory(
                journals.stream()
                        .flatMap(journal -> journal.outcomes().records().stream())
                        .filter(outcome -> outcome.seq() > checkpoint)
                        .toList(),
                journals.stream()
                        .flatMap(journal -> journal.outcomes().certificates().stream())
                        .filter(certificate -> certificate.seq() > checkpoint)
                        .toList());
        history.certifiedRecords().forEach(outcome -> certified.put(outcome.seq(), outcome));
    }

    /** Returns the certificates, which the caller must verify before it uses any outcome. */
    List<OutcomeCertificate> certificates() {
        return history.certificates();
    }

    long lastSeq() {
        return Math.max(history.lastComputedSeq(), history.lastCertifiedSeq());
    }

    Optional<OutcomeRecord> certifiedAt(long seq) {
        return Optional.ofNullable(certified.get(seq));
    }

    boolean needsService(PreparedBatch prepared) {
        return !prepared.batch().isNull()
                && !certified.containsKey(prepared.certificate().seq());
    }

    /** Returns whether a quorum signed a chain that has a different digest at {@code seq}. */
    boolean contradictsCertificate(long seq, Digest digest) {
        return certifiedAt(seq).filter(each -> !each.digest().equals(digest)).isPresent()
                || certificates().stream()
                        .anyMatch(each -> each.seq() == seq && !each.digest().equals(digest));
    }

    /** Returns whether a journal continues {@code parent} with a different outcome, which may have been confirmed. */
    boolean contradictsJournal(long seq, Digest parent, Digest digest) {
        return history.records().stream()
                .anyMatch(each -> each.seq() == seq
                        && each.parent().equals(parent)
                        && !each.digest().equals(digest));
    }
}
