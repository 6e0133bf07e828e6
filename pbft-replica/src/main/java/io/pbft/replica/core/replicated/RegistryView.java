package io.pbft.replica.core.replicated;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.LedgerBudget;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint.Boundary;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.Concern;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The queries with which the protocol reads the registry, the part of the replicated state that holds the clients' keys
 * and the plan for the next era. Only execution changes the registry, so ordering, checkpoints and view changes need
 * not know the rules of administration and governance.
 *
 * <p>The results reflect the last batch that this replica has executed, so they can differ between correct replicas.
 */
public interface RegistryView {
    /** Returns whether the registry is active when {@code seq} is executed. */
    boolean isActiveAt(long seq);

    /** Returns the sequence number after which the registry becomes active, or 0 if no activation is pending. */
    long pendingActivationSeq(long lastExecuted);

    /**
     * Returns whether the next batch may contain administrators' requests. Before activation they can request only
     * {@code ActivateRegistry}.
     */
    boolean acceptsAdminRequests(long lastExecuted);

    /** Returns whether {@code key} is still the client's key. */
    boolean isCurrentKey(int id, @Nullable PublicKey key);

    /**
     * Builds a batch that carries the clients' keys if the registry is active. Each request must have been verified
     * with its client's current key.
     */
    Batch buildBatch(long seq, long timeMillis, List<Signed<Request>> requests);

    /**
     * Returns whether request {@code index} of the batch at {@code seq} is signed with its client's current key and may
     * be executed.
     */
    boolean isSignedWithCurrentKey(long seq, Batch batch, int index);

    /** Returns whether the request contains an approved change that {@code selected} accepts, if it runs at {@code seq}. */
    boolean hasApprovedChange(long seq, Request request, long timeMillis, Predicate<Action> selected);

    /**
     * Returns whether the client's ledger budget is used up at this time. A batch then skips the client's requests
     * without a reply, and they can be ordered again once the budget has refilled.
     */
    boolean isLedgerBudgetExhausted(int client, long timeMillis);

    /** Returns the organizations and their clients, for the next batch and for queries until then. */
    Ownership ownership();

    /** Returns the clients and administrators of a configuration number, or none if the state has not reached it. */
    List<Registration> registrationsAt(long configuration);

    List<LedgerBudget> ledgerBudgetsAt(long timeMillis);

    /** Returns the adopted plan for the next era, or null. */
    Plan.@Nullable Approved nextPlan();

    /** Returns the last sequence number of this era, or {@link Long#MAX_VALUE} if no plan is adopted. */
    long boundarySeq();

    /** Returns the era boundary as recorded in the state after {@code seq}, which must belong to this era. */
    Optional<Boundary> boundaryAt(long seq);

    /**
     * Returns the checkpoint to reach so that the learners of a waiting plan have a state to copy. Returns 0 if no plan
     * is waiting or this era already has a stable checkpoint above its base.
     */
    long awaitedCheckpoint(long lastExecuted, long stable);

    /** Returns a concern for each learner that is not ready. */
    List<Concern> unreadyLearnerConcerns();
}
