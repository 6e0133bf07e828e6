package io.pbft.simulator.check;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Held;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Promise;
import java.util.HashSet;
import java.util.Set;

/**
 * Checks that a correct primary omits a spread request from a PRE-PREPARE to a correct backup only if the backup has
 * acknowledged the request. Not thread-safe.
 */
final class OmittedRequestCheck {
    private record Acknowledgement(int backup, Digest request) {}

    private final ViolationCollector findings;
    private final Set<Integer> faultyReplicas;

    /** Used only for lookups, so the iteration order cannot affect a run. */
    private final Set<Acknowledgement> acknowledgements = new HashSet<>();

    OmittedRequestCheck(ViolationCollector findings, Set<Integer> faultyReplicas) {
        this.findings = findings;
        this.faultyReplicas = faultyReplicas;
    }

    void onEffect(int replica, Effect effect) {
        if (effect instanceof Effect.Send send && send.message() instanceof Held held) {
            acknowledgements.add(new Acknowledgement(replica, held.request()));
        } else if (effect instanceof Effect.JournalAndSend journalAndSend
                && journalAndSend.promise() instanceof Promise.SendPrePrepare propose) {
            propose.heldByBackup()
                    .forEach((backup, requests) ->
                            requests.forEach(heldRequest -> checkOmission(replica, backup, heldRequest)));
        }
    }

    private void checkOmission(int primary, int backup, Digest request) {
        if (!faultyReplicas.contains(backup) && !acknowledgements.contains(new Acknowledgement(backup, request))) {
            findings.report(
                    Check.ROBUSTNESS,
                    "replica " + primary + " omitted a request from its PRE-PREPARE, but replica " + backup
                            + " had not acknowledged that request");
        }
    }
}
