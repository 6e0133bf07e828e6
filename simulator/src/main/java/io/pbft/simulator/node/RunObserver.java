package io.pbft.simulator.node;

import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.validation.VerifierResult;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.simulator.check.SubscriptionCheck;
import io.pbft.simulator.model.ModelStep;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.KeyModel;
import java.util.Map;

/**
 * The observations that nodes report to the checkers. Deliberately faulty nodes report only client operations,
 * accusations and the events that concern lost disks.
 */
public interface RunObserver {
    /** Returns the checker for emitted events and their delivery to subscribers. */
    SubscriptionCheck subscriptionCheck();

    /** A process of the replica started. */
    void onStarted(int replica);

    /** The replica began a graceful shutdown. */
    void onStopping(int replica);

    /** The replica moves from the era of {@code config} to the next era, with {@code proof} as proof. */
    void onEraTransition(int replica, Config config, Link proof);

    void onExecuted(int replica, Effect.Execute batch);

    /** The replica's state machine has finished the batch that the replica last started. */
    void onResults(int replica, Input.Executed executed);

    /** The replica's core emitted an effect. Effects are reported in order. */
    void onEffect(int replica, Effect effect);

    /** The replica accepts these client and administrator keys after executing {@code seq}. */
    void onAcceptedKeys(int replica, long seq, Map<Integer, PublicKey> keys);

    /** The replica's verifier rejected a message. */
    void onMessageRejected(int replica, NodeId from, Message message, VerifierResult.Rejected reason);

    /** A client's read reached the replica's core. */
    void onRead(int replica, int client, ReadRequest request);

    /** An era transition proof from a peer reached the core of a correct replica. */
    void onTransitionProof(Link proof);

    /** The replica's core requests batches from its peers. {@code stable} is its stable checkpoint. */
    void onBatchFetch(int replica, BatchFetch fetch, long stable);

    void onSent(int replica, Message message);

    /** The replica lost its journal, and possibly the rest of its disk. */
    void onDiskLost(int replica);

    /** A replica that counts as faulty but is not Byzantine halts, because its journal seems to lack votes. */
    void onLostVotesDetected(int replica, Throwable cause);

    /** A replica that counts as faulty but is not Byzantine sent a message. {@code stable} is its stable checkpoint. */
    void onSentByDiskFaultReplica(int replica, long stable, Message message);

    /** An entry became durable in a replica's journal. */
    void onJournalEntryDurable(int replica, JournalEntry entry);

    /** A replica took a step of the protocol model. */
    void onModelStep(ModelStep step);

    void onCheckpoint(int replica, long seq, Digest state);

    /** A state transfer has stored a checkpoint that it computed from decisions. */
    void onReplayedCheckpoint(int replica, long seq, Digest state, boolean isMember);

    /** A correct or faulty replica stored a checkpoint whose state a wrong version of the service has changed. */
    void onDivergedState(Digest state);

    /** The replica's store has or lacks the state of its stable checkpoint. */
    void onStableStateReport(int replica, long stable, boolean hasState);

    /** A recovery agent replaced the replica's key and erased its disk. */
    void onReinstalled(int replica);

    void onStatusReport(int replica, ReplicaReport report, int journalEntries);

    void onCoreEvent(int replica, Effect.ReportEvent note);

    /** A correct or faulty replica stored two statements as evidence against their signer. */
    void onEvidenceStored(int replica, Signed<?> first, Signed<?> second);

    /** A node threw an exception or halted. */
    void onFailure(String node, Throwable cause);

    /** A client signed and sent an operation. {@code correct} is false for a Byzantine client. */
    void onCallInvoked(int client, boolean correct, Call call, Bytes operation, boolean fast);

    /**
     * A correct client accepted the result of a fast read, based on the replies with this nonce.
     *
     * @param exactSeq the sequence number that the read reported, or -1 if a lower bound was acceptable
     */
    void onFastReadCompleted(int client, long callNumber, long nonce, Bytes result, long exactSeq);

    void onCallWithdrawn(int client, Call call);

    void onCallReturned(int client, Call call, KeyModel.Response response, long seq);

    /** A client accepted an invalid receipt. */
    void onBadReceipt(int client, String reason);
}
