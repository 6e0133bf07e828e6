package io.pbft.replica.core;

import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.LedgerBudget;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import java.util.List;
import java.util.Optional;

/**
 * The deterministic state machine that a driver runs. It is either a correct replica or, in a simulation, a Byzantine
 * replica that wraps a correct one and rewrites its effects. All methods are called from a single thread.
 */
public interface Core {
    /**
     * Processes one input and appends the resulting effects to {@code out}. The same state and input always produce the
     * same effects.
     */
    void step(Input input, Effects out);

    ReplicaReport report();

    /**
     * Returns the first sequence number whose state the driver must not reveal to clients yet, or
     * {@link Long#MAX_VALUE} if there is none. This is the first batch whose outcome is not confirmed, or 0 if the
     * replicas' states are proven to differ.
     */
    default long firstHeldSeq() {
        return Long.MAX_VALUE;
    }

    /**
     * Returns whether held responses are unlikely to be released soon, because no outcome was confirmed for several
     * status intervals, or because the replicas' states are proven to differ.
     */
    default boolean isConfirmationOverdue() {
        return false;
    }

    /** Returns the oldest state that a stale read may see (rule: stale reads of confirmed state). */
    default long oldestReadableSeq() {
        return Long.MAX_VALUE;
    }

    /** Returns this replica's outcome of the first batch for which no outcome has a quorum, if there is such a batch. */
    default Optional<OutcomeRecord> divergentOutcome() {
        return Optional.empty();
    }

    /** Returns an upper bound for the sequence numbers of all COMMITs that this replica has sent, also before a restart. */
    default long highestCommitSentSeq() {
        return 0;
    }

    /**
     * Returns the queued requests that are not executed yet. When the era ends, they are resubmitted in the next era.
     */
    default List<Signed<Request>> waiting() {
        return List.of();
    }

    /**
     * Returns the number of queued requests that came directly from {@code client}. The server stops reading from a
     * client if this number is too high. Recent requests that were not queued, such as duplicates, count too, because
     * they also had to be verified.
     */
    default int waitingOf(int client) {
        return 0;
    }

    /**
     * Returns the permissions that currently apply to the client's unordered reads. If the result is empty, the
     * client's queued reads are dropped.
     */
    default Optional<Rights> mayRead(int client) {
        return Optional.empty();
    }

    /** Returns the organizations and their clients after the last executed batch, for queued reads. */
    default Ownership ownership() {
        return Ownership.NONE;
    }

    /** Returns the clients and administrators of a configuration number, or none if the state has not reached it. */
    default List<Registration> registrationsAt(long configuration) {
        return List.of();
    }

    /** Returns the ledger budgets with their usage at the given time, for diagnostics. */
    default List<LedgerBudget> ledgerBudgetsAt(long timeMillis) {
        return List.of();
    }
}
