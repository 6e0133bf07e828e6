package io.pbft.replica.core.execution;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.admin.Registry;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.state.ReplicaState;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * Selects the requests of one committed batch that are executed and recorded while ledger budgets are set (rule: ledger
 * budget). An omitted request changes nothing in the replicated state, so a replay of the recorded requests reaches the same
 * state. Not thread-safe.
 */
final class BatchFilter {
    /** An upper bound for the ledger's bytes per entry, apart from its requests and the votes of its head. */
    private static final int ENTRY_BYTES = 320;

    /** An upper bound for one signed CHECKPOINT in a head. */
    private static final int HEAD_VOTE_BYTES = 200;

    /** An upper bound for a request's header, signature and key. */
    private static final int REQUEST_BYTES = 136;

    /** An operation's length and its outcome. */
    private static final int OPERATION_BYTES = 89;

    private final ReplicaState state;
    private final Registry registry;
    private final Batch ordered;
    private final long timeMillis;
    private final boolean isActive;
    private final List<Signed<Request>> requests = new ArrayList<>();
    private final List<PublicKey> keys = new ArrayList<>();
    private final List<ClientTable.PlannedOperation> rejections = new ArrayList<>();

    BatchFilter(ReplicaState state, Registry registry, Batch ordered, long timeMillis) {
        this.state = state;
        this.registry = registry;
        this.ordered = ordered;
        this.timeMillis = timeMillis;
        this.isActive = state.parameters.hasLedger() && registry.ledgerBudgets().isActive();
    }

    /**
     * Returns whether the request at {@code index} is executed and recorded, and if so charges it to its ledger budget.
     * The caller must have checked the request's key. It must also enter an admitted request in the client table before
     * the next call, or a second copy in the same batch would be charged too.
     */
    boolean admit(int index) {
        if (!isActive) {
            return true;
        }
        Request request = ordered.requests().get(index).statement();
        // A request that would execute nothing, such as a duplicate, is neither recorded nor charged. A faulty primary
        // can order a client's signed request any number of times. If each copy were charged, the primary could use up
        // the budget of that client's organization.
        List<ClientTable.PlannedOperation> rejected = state.clientTable.planWithoutEffect(timeMillis, request);
        if (rejected != null) {
            rejections.addAll(rejected);
            return false;
        }
        if (registry.isLedgerBudgetExhausted(request.client(), timeMillis)) {
            state.countIgnored(IgnoreReason.REQUEST_LEDGER_BUDGET_EXHAUSTED);
            return false;
        }
        PublicKey key = ordered.keys().get(index);
        registry.ledgerBudgets().charge(request.client(), key, chargedBytes(request), timeMillis);
        requests.add(ordered.requests().get(index));
        keys.add(key);
        return true;
    }

    /**
     * Returns an upper bound for the bytes that a request adds to the ledger. Requests normally share a ledger entry
     * and a head, but a faulty primary could give each request its own batch and its own checkpoint. Each request
     * therefore pays for both in full, so that the budget bounds the ledger's growth whatever the primary does.
     */
    private int chargedBytes(Request request) {
        return ENTRY_BYTES
                + HEAD_VOTE_BYTES * state.quorum.quorum()
                + REQUEST_BYTES
                + OPERATION_BYTES * request.operations().size()
                + request.operationBytes();
    }

    /** Returns the batch without the omitted requests, or empty if it is recorded as it was ordered. */
    Optional<Batch> reducedBatch() {
        // A batch that has no requests left and fires no timer becomes a null request, which gets no ledger entry. No
        // budget pays for such a batch, so a faulty primary could otherwise fill the ledger with them.
        boolean firesTimer = state.isTimerDue(timeMillis);
        if (!isActive || requests.size() == ordered.requests().size()) {
            return ordered.isTimerBatch() && !firesTimer ? Optional.of(Batch.NULL) : Optional.empty();
        }
        return Optional.of(
                requests.isEmpty() && !firesTimer ? Batch.NULL : new Batch(ordered.timeMillis(), requests, keys));
    }

    /**
     * Returns the rejections of the omitted requests that would have executed nothing. A request that was omitted
     * because its budget is exhausted gets no reply, because a later batch may still execute it.
     */
    List<Effect.UnsignedReply> unrecordedReplies(long seq, Replies replies) {
        return rejections.stream()
                .map(rejected -> replies.buildReply(
                        rejected,
                        new ClientTable.CachedReply(
                                seq,
                                timeMillis,
                                Digest.of(rejected.operation()),
                                Objects.requireNonNull(rejected.rejection()),
                                Bytes.EMPTY)))
                .toList();
    }
}
