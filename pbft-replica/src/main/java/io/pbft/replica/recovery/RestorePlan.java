package io.pbft.replica.recovery;

import io.pbft.protocol.Verifier;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.repair.OutcomeHistory;
import java.util.List;

/**
 * The verified batches that follow the checkpoint of a backup. See spec/recovery.md for the argument.
 *
 * @param executed the batches to execute, without a gap. The last one is not a null request
 * @param omitted the batches after a gap or after the limit
 */
public record RestorePlan(List<PreparedBatch> executed, List<PreparedBatch> omitted, MergedHistory history) {
    /**
     * Verifies and merges the batches and outcomes of all backups.
     *
     * @param limit the last sequence number to execute
     * @param hasCode whether the services are available. Otherwise only certified outcomes can be applied
     * @throws RecoveryException if a certificate is invalid
     */
    public static RestorePlan of(
            long checkpoint,
            List<PreparedBatch> batches,
            List<OutcomeHistory> outcomes,
            Verifier verifier,
            long limit,
            boolean hasCode) {
        List<PreparedBatch> later = batches.stream()
                .filter(each -> each.certificate().seq() > checkpoint)
                .toList();
        MergedHistory history = new MergedHistory(checkpoint, later, outcomes);
        for (OutcomeCertificate certificate : history.outcomes().certificates()) {
            if (verifier.verify(certificate).isPresent()) {
                throw notSigned("outcome", certificate.seq());
            }
        }
        for (PreparedBatch prepared : later) {
            PreparedCertificate certificate = prepared.certificate();
            if (verifier.verify(certificate).isPresent()
                    || !certificate.digest().equals(prepared.batch().digest())) {
                throw notSigned("batch", certificate.seq());
            }
        }
        List<PreparedBatch> ordered = List.copyOf(history.batches.values());
        int count = 0;
        for (int i = 0; checkpoint + i < limit && history.batches.containsKey(checkpoint + i + 1); i++) {
            if (!hasCode && history.needsService(ordered.get(i))) {
                break;
            }
            count = ordered.get(i).batch().isNull() ? count : i + 1;
        }
        return new RestorePlan(ordered.subList(0, count), ordered.subList(count, ordered.size()), history);
    }

    private static RecoveryException notSigned(String subject, long seq) {
        return new RecoveryException(
                "the replicas did not sign the " + subject + " that a journal has at sequence number " + seq);
    }
}
