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

/** What nodes tell the checkers. Replicas and clients that are faulty on purpose are not heard here, but for operations and
 * accusations. */
public interface Watch {
    /** What operations emit, and what followers are told of it. */
    FollowedEvents followed();

    /** A process of the replica begins. */
    void started(int replica);

    /** The replica's process ends in order. */
    void stops(int replica);

    /** The replica, in the era of {@code config}, goes on in the next one by this link. */
    void crosses(int replica, Config config, Link link);

    void executed(int replica, Effect.Execute batch);

    /** The replica's core wants this done; each effect, in order. */
    void wanted(int replica, Effect effect);

    /** The replica serves these clients and administrators from now on, having executed up to {@code seq}. */
    void serves(int replica, long seq, Map<Integer, PublicKey> keys);

    /** The replica's verifier refuses what another node says. */
    void refused(int replica, NodeId from, Message message, Verdict.Rejected why);

    /** A client's read reached the replica's core. */
    void asked(int replica, int client, ReadRequest request);

    /** The replica's core asks others for batches; {@code stable} is its stable checkpoint. */
    void fetches(int replica, BatchFetch fetch, long stable);

    void sent(int replica, Message message);

    /** The replica's disk is lost, with all that it had promised. */
    void losesDisk(int replica);

    /** A replica that does not lie says this, though it counts as faulty; {@code stable} is its stable checkpoint. */
    void sentByUnreliable(int replica, long stable, Message message);

    /** An entry became durable in a replica's journal. */
    void durable(int replica, JournalEntry entry);

    /** A replica did what the model of the protocol has as one action. */
    void did(Step step);

    void checkpoint(int replica, long seq, Digest state);

    void reported(int replica, ReplicaReport report, int journalEntries);

    void noted(int replica, Effect.Note note);

    /** A replica, correct or not, keeps these two statements as evidence against their signer. */
    void accused(int replica, Signed<?> first, Signed<?> second);

    /** A node threw, or stopped for good. */
    void failed(String node, Throwable cause);

    /** A client signs and sends an operation; {@code correct} says whether the client is. */
    void invoked(int client, boolean correct, Call call, Bytes operation, boolean fast);

    void withdrawn(int client, Call call);

    void returned(int client, Call call, KeyModel.Answer answer, long seq);

    /** A client takes something for proof that proves nothing. */
    void badReceipt(int client, String why);
}
