package io.pbft.replica.driver;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.core.Effect;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;

/** Receives events from a {@link ReplicaDriver}. Methods run on the driver's thread and must not throw. */
public interface DriverListener {
    void onCoreEvent(Effect.ReportEvent note);

    /** Reports two conflicting statements signed by the same replica. A pair may be reported more than once. */
    void onEquivocation(Signed<?> first, Signed<?> second);

    /**
     * Reports that a client signed two different requests with the same number. May be called for each such request.
     */
    default void onClientEquivocation(int client) {}

    /**
     * Reports that a batch entered a stage, so that the listener can measure latency. A batch may skip stages, or
     * re-enter {@link Stage#PREPARE} in a new view. A batch that this replica did not vote on starts at {@link
     * Stage#EXECUTE}. {@link Stage#COMMIT} may be reported late if the peers' votes already formed a quorum.
     */
    default void onStageEntered(long seq, Stage stage) {}

    /**
     * Reports that replies were sent, either for a batch or for a retransmitted request that was executed earlier. Runs
     * on the {@link ReplicaDriver.Dependencies#replyExecutor} executor.
     */
    default void onRepliesSent(long seq, int operations) {}

    /**
     * Delivers a proposed batch that was reconstructed from an outline sent by {@code from}. The listener must verify it as
     * if {@code from} had sent it in full, and pass it to the driver if it is valid.
     */
    default void onPrePrepareReconstructed(NodeId from, ProposedBatch proposed) {
        throw new IllegalStateException("this listener cannot verify reconstructed batches");
    }

    /**
     * Reports the end of a batch other than a null request, before any reply. Returns false if an earlier execution of the
     * batch had a different outcome.
     *
     * @param checksum the checksum of the outcome, or empty if the batch is chained (see spec/outcomes.md). The journal
     *     has the whole outcome of such a batch, so it is never computed a second time
     */
    default boolean onBatchExecuted(Effect.Execute batch, OptionalLong checksum) {
        return true;
    }

    /** Reports that the calls of a batch have returned. Returns the milliseconds since it entered {@link Stage#EXECUTE}. */
    default long onCallsEnded(Effect.Execute batch) {
        return 0;
    }

    /** Reports an exception that the application's state machine threw. */
    default void onOperationFailed(OperationFailure failure) {}

    /** Reports that a checkpoint is stable and that its state is durable on this replica. */
    default void onCheckpointStable(CheckpointCertificate checkpoint) {}

    /**
     * Reports the system entries of a fetched state before the core uses it. The listener must repair its stored transition
     * proofs with them; see {@link io.pbft.replica.core.admin.ProofCorrection}.
     */
    default void onStateInstalled(List<StateView.Entry> systemEntries) {}

    /** Reports that the active version of a service may have changed. The listener may read the state. */
    default void onVersionsMayHaveChanged() {}

    /**
     * Reports the current client keys. Called only if the replicated state defines the set of clients.
     * @param successions the key rotations of administrators whose keys have changed
     */
    default void onClientsChanged(Map<Integer, PublicKey> clients, List<Succession> successions) {}

    /**
     * Reports that the era has ended and the driver has stopped. The listener must persist the link and then restart
     * the replica in the next era.
     */
    default void onEraEnded(Link proof) {
        throw new IllegalStateException("this listener does not support era changes");
    }

    /**
     * Reports that the driver halted because of a disk failure or an internal error. Called once. The replica sends no
     * further messages.
     */
    void onHalted(Throwable cause);
}
