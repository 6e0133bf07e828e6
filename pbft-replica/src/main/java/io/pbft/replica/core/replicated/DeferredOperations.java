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
     * Defers a whole request if it would overtake deferred operations of its session, and returns whether it did
     * (rule: batch budget).
     *
     * <p>Suppose that a batch defers operation 5 while the request with operation 6 is already being ordered. Operation
     * 6 would then run first, so it is deferred too. A correct primary proposes both again in order. The first deferred
     * request that returns ends the wait for the whole session, even if it is the one with operation 6. Otherwise, the
     * session would be blocked forever if operation 5 were never ordered again.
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

    /**
     * Returns whether any of a client's sessions has deferred operations. The client's other sessions then queue behind
     * them, so a session can look idle although its process is waiting for a reply. The caller must not evict such a
     * session after the short idle time.
     */
    static boolean mayWait(Collection<Session> sessions) {
        return sessions.stream().anyMatch(session -> session.deferredUpTo != 0);
    }
}
