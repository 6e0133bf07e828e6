package io.pbft.simulator.node;

import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verdict;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.simulator.check.FollowedEvents;
import io.pbft.simulator.model.Step;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.KeyModel;
import java.util.Map;

/**
 * The observations that nodes report to the checkers. Deliberately faulty nodes report only client operations,
 * accusations and the events that concern lost disks.
 */
public interface Watch {
    /** Returns the checker for emitted events and their delivery to subscribers. */
    FollowedEvents followed();

    /** A process of the replica started. */
    void started(int replica);

    /** The replica began a graceful shutdown. */
    void stops(int replica);

    /** The replica moves from the era of {@code config} to the next era, with {@code link} as proof. */
    void crosses(int replica, Config config, Link link);

    void executed(int replica, Effect.Execute batch);

    /** The replica's core emitted an effect. Effects are reported in order. */
    void wanted(int replica, Effect effect);

    /** The replica accepts these client and administrator keys after executing {@code seq}. */
    void serves(int replica, long seq, Map<Integer, PublicKey> keys);

    /** The replica's verifier rejected a message. */
    void refused(int replica, NodeId from, Message message, Verdict.Rejected why);

    /** A client's read reached the replica's core. */
    void asked(int replica, int client, ReadRequest request);

    /** The replica's core requests batches from its peers. {@code stable} is its stable checkpoint. */
    void fetches(int replica, BatchFetch fetch, long stable);

    void sent(int replica, Message message);

    /** The replica lost its disk, including its journal. */
    void losesDisk(int replica);

    /** A replica that counts as faulty but is not Byzantine sent a message. {@code stable} is its stable checkpoint. */
    void sentByUnreliable(int replica, long stable, Message message);

    /** An entry became durable in a replica's journal. */
    void durable(int replica, JournalEntry entry);

    /** A replica took a step of the protocol model. */
    void did(Step step);

    void checkpoint(int replica, long seq, Digest state);

    /** The replica's store has or lacks the state of its stable checkpoint. */
    void stores(int replica, long stable, boolean hasState);

    /** A recovery agent replaced the replica's key and erased its disk. */
    void reinstalled(int replica);

    void reported(int replica, ReplicaReport report, int journalEntries);

    void noted(int replica, Effect.Note note);

    /** A correct or faulty replica stored two statements as evidence against their signer. */
    void accused(int replica, Signed<?> first, Signed<?> second);

    /** A node threw an exception or halted. */
    void failed(String node, Throwable cause);

    /** A client signed and sent an operation. {@code correct} is false for a Byzantine client. */
    void invoked(int client, boolean correct, Call call, Bytes operation, boolean fast);

    void withdrawn(int client, Call call);

    void returned(int client, Call call, KeyModel.Answer answer, long seq);

    /** A client accepted an invalid receipt. */
    void badReceipt(int client, String why);
}
