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
 * A decorator that delegates all queries to another core, so that an implementation only has to define {@link #step}.
 */
public interface WrappedCore extends Core {
    Core delegate();

    @Override
    default ReplicaReport report() {
        return delegate().report();
    }

    @Override
    default List<Signed<Request>> waiting() {
        return delegate().waiting();
    }

    @Override
    default boolean isConfirmationOverdue() {
        return delegate().isConfirmationOverdue();
    }

    @Override
    default long oldestReadableSeq() {
        return delegate().oldestReadableSeq();
    }

    @Override
    default long firstHeldSeq() {
        return delegate().firstHeldSeq();
    }

    @Override
    default Optional<OutcomeRecord> divergentOutcome() {
        return delegate().divergentOutcome();
    }

    @Override
    default int waitingOf(int client) {
        return delegate().waitingOf(client);
    }

    @Override
    default Optional<Rights> mayRead(int client) {
        return delegate().mayRead(client);
    }

    @Override
    default Ownership ownership() {
        return delegate().ownership();
    }

    @Override
    default List<Registration> registrationsAt(long configuration) {
        return delegate().registrationsAt(configuration);
    }

    @Override
    default List<LedgerBudget> ledgerBudgetsAt(long timeMillis) {
        return delegate().ledgerBudgetsAt(timeMillis);
    }

    @Override
    default long highestCommitSentSeq() {
        return delegate().highestCommitSentSeq();
    }
}
