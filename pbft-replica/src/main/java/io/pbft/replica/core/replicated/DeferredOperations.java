package io.pbft.replica.core.replicated;

import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.replicated.ClientTable.PlannedOperation;
import io.pbft.replica.core.replicated.ClientTable.Session;
import java.util.Collection;

/**
 * Keeps the operations of a session in order if some of them are deferred to a later batch (rule: batch budget). Its only
 * state is one replicated number in each session of the {@link ClientTable}. Not thread-safe.
 */
public final class DeferredOperations {
    private final ClientTable table;

    DeferredOperations(ClientTable table) {
        this.table = table;
    }

    /** Reverses the admission of an operation that did not run, so that a later batch can admit it again. */
    public void defer(PlannedOperation planned) {
        Session session = table.cancelExecution(planned);
        session.deferredUpTo = Math.max(session.deferredUpTo, planned.number());
    }

    /**
     * Defers a request that would overtake deferred operations of its session, because it was already in flight. The request
     * runs when it is ordered again, so it never depends on a request that might not return (rule: batch budget).
     */
    public boolean tryDeferBehindEarlier(Request request) {
        Session session = table.findSession(request.client(), request.epoch());
        if (session == null || session.deferredUpTo == 0 || table.isSettled(request)) {
            return false;
        }
        session.deferredUpTo = request.firstNumber() > session.deferredUpTo ? request.lastNumber() : 0;
        table.markChanged(request, session);
        return session.deferredUpTo != 0;
    }

    /** Returns whether a client has deferred operations, in which case any of its sessions may be waiting for a turn. */
    static boolean mayWait(Collection<Session> sessions) {
        return sessions.stream().anyMatch(session -> session.deferredUpTo != 0);
    }
}
