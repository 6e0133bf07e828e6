package io.pbft.replica.core;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** What a replica's core wants done. The driver carries effects out in the order in which the core emitted them. */
public sealed interface Effect {
    /** See {@link io.pbft.replica.core.Promise}. */
    record Bind(Promise promise) implements Effect {}

    /** Sends a message to one node; it may be lost or repeated freely, so it never carries a vote made just now. */
    record Send(NodeId to, Message message) implements Effect {}

    /** Sends a message to all other replicas, likewise. */
    record Broadcast(Message message) implements Effect {}

    /**
     * Runs operations on the state machine and answers with {@link Input.Executed}. Comes in ascending order of
     * sequence number, without gaps, once each. An operation whose result finds no {@code room} leaves no trace in
     * the state, and its outcome is {@link Outcome#RESULTS_FULL}.
     */
    record Execute(long seq, long timeMillis, Digest seed, List<Call> calls, ResultBudget room) implements Effect {
        public Execute {
            calls = List.copyOf(calls);
        }
    }

    /** One operation to run, and what its client may do. */
    record Call(int client, Bytes operation, Rights rights) {
        public Call(int client, Bytes operation) {
            this(client, operation, Rights.ALL);
        }
    }

    /** Has a proposal that was put together here verified and received, as if {@code from} had sent it so. */
    record Verify(NodeId from, Proposal proposal) implements Effect {}

    /** Signs a request of one's own and sends it to all replicas: {@link io.pbft.replica.core.engine.Learner} has nothing else to say. */
    record Ask(Request request) implements Effect {}

    /** Signs one tree over these answers and sends each client its part. */
    record Reply(long view, List<UnsignedReply> answers) implements Effect {
        public Reply {
            answers = List.copyOf(answers);
        }
    }

    /** A reply that is signed together with others. {@code full}: with the result's bytes, otherwise with their digest alone. */
    record UnsignedReply(
            int client,
            long epoch,
            long number,
            long seq,
            long timeMillis,
            Digest operation,
            Outcome outcome,
            Bytes result,
            boolean full) {}

    /** Runs a query on the state as it is now, and sends the {@link io.pbft.protocol.message.client.ReadReply}. */
    record Query(int client, long nonce, long seq, long timeMillis, boolean full, Bytes operation, Rights rights)
            implements Effect {
        public Query(int client, long nonce, long seq, long timeMillis, boolean full, Bytes operation) {
            this(client, nonce, seq, timeMillis, full, operation, Rights.ALL);
        }
    }

    /**
     * Who is served from now on, by which keys: for those who verify and connect. Comes only where the state says who
     * the clients are.
     *
     * @param successions how the administrators came to their keys, in order
     */
    record Serve(Map<Integer, PublicKey> keys, List<Succession> successions) implements Effect {
        public Serve {
            successions = List.copyOf(successions);
            keys = java.util.Collections.unmodifiableMap(new TreeMap<>(keys));
        }
    }

    /**
     * Takes the checkpoint of the state as it is now, after {@code seq}, and answers with {@link Input.SnapshotTaken}.
     *
     * @param systemChanges see {@link io.pbft.checkpoint.store.StateStore#checkpoint}
     */
    record TakeSnapshot(long seq, Map<Bytes, Optional<Bytes>> systemChanges) implements Effect {
        public TakeSnapshot {
            systemChanges = java.util.Collections.unmodifiableMap(new TreeMap<>(systemChanges));
        }
    }

    /**
     * Replaces the state by that of a certified checkpoint, fetched from the others, and answers with
     * {@link Input.StateInstalled}. A later one replaces one that is under way.
     */
    record InstallState(CheckpointCertificate checkpoint) implements Effect {}

    /**
     * The window begins at a stable checkpoint whose state is not durable here yet. The proof must be durable
     * before each promise that follows: after a restart that knew the old window alone, those would lie beyond it,
     * and be forgotten.
     */
    record KeepProof(CheckpointCertificate stable) implements Effect {}

    /** A checkpoint is stable and its state is here: journal and snapshots before it may go. */
    record Truncate(CheckpointCertificate stable) implements Effect {}

    /**
     * This era is over, and this replica is a member of the next. This core is not asked again: the link becomes
     * durable, and then the replica starts anew, from its disk, in that era.
     */
    record Cross(Link link) implements Effect {}

    /** Two statements of one replica that no correct replica signs both: to be kept. */
    record Accuse(Signed<?> first, Signed<?> second) implements Effect {}

    /** This client signed two requests for one number, which no correct client does: less is to be taken from it. */
    record Contradicts(int client) implements Effect {}

    /** Something an operator or a test may want to know. It changes nothing. */
    record Note(CoreEvent event, long view, long seq, String detail) implements Effect {}
}
