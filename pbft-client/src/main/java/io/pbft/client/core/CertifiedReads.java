package io.pbft.client.core;

import io.pbft.client.core.AgreedReply.Attestation;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Era;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReadLeaf;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.ReadRequest.Certification;
import io.pbft.protocol.message.client.Reply;
import java.util.ArrayDeque;
import java.util.BitSet;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Collects a quorum's signatures on the answer to each certified read (rule: certified reads). If the answers differ or
 * are missing, the client repeats the request and keeps the signatures. Every answer carries its result, so no result is
 * buffered. Not thread-safe.
 */
final class CertifiedReads {
    /** The number of different answers that a read retains from each replica. A further one displaces the oldest. */
    static final int SIGNATURES_MAX = Certification.REPEATS_MAX + 1;

    /** The number of times that the pause between two rounds doubles. */
    private static final int DOUBLINGS_MAX = 6;

    private record SignedLeaf(ReplyLeaf leaf, Attestation attestation) {}

    /** One nonce and time of a call, which replicas sign in any number of rounds. */
    private static final class Attempt {
        final Input.CertifiedRead call;
        final long nonce;
        final long timeMillis;
        final Digest operation;
        final Map<Integer, Deque<SignedLeaf>> signaturesByReplica = new TreeMap<>();
        final BitSet refused = new BitSet();

        /** The replicas that have answered since the current round started. */
        final BitSet answered = new BitSet();

        int round;
        int repeats;
        long sentAtTick;
        long dueTick;

        Attempt(Input.CertifiedRead call, long nonce, long timeMillis) {
            this.call = call;
            this.nonce = nonce;
            this.timeMillis = timeMillis;
            this.operation = Digest.of(call.operation());
        }
    }

    private final Supplier<ClientCoreConfig> config;
    private final ReplicaTracker replicas;
    private final TreeMap<Long, Input.CertifiedRead> queue = new TreeMap<>();
    private final TreeMap<Long, Attempt> byTicket = new TreeMap<>();
    private final Map<Long, Attempt> byNonce = new TreeMap<>();

    /** The replicas of an earlier release, which would reject the request as malformed. */
    private final BitSet unsupported = new BitSet();

    private long wallMillis;

    CertifiedReads(Supplier<ClientCoreConfig> config, ReplicaTracker replicas) {
        this.config = config;
        this.replicas = replicas;
    }

    int queuedCount() {
        return queue.size();
    }

    int inFlightCount() {
        return byTicket.size();
    }

    void submit(Input.CertifiedRead call) {
        wallMillis = call.wallMillis();
        queue.put(call.ticket(), call);
    }

    /** Abandons a read, and returns whether the ticket belonged to one. */
    boolean abandon(long ticket) {
        Attempt attempt = byTicket.remove(ticket);
        if (attempt != null) {
            byNonce.remove(attempt.nonce);
        }
        return queue.remove(ticket) != null || attempt != null;
    }

    void onAnnounced(int replica, boolean isSupported) {
        unsupported.set(replica, !isSupported);
    }

    void sendQueued(long tick, Effects out) {
        if (!unsupported.isEmpty() && preventQuorum(unsupported)) {
            requeue();
            queue.keySet().forEach(ticket -> out.add(new Effect.FailCall(ticket, CallFailure.READ_UNSUPPORTED)));
            queue.clear();
        }
        while (!queue.isEmpty()
                && byTicket.size() < config.get().readsInFlightMax()
                && replicas.connectedIds().size() >= replicas.quorum().quorum()) {
            Input.CertifiedRead call = queue.pollFirstEntry().getValue();
            start(new Attempt(call, call.nonceHigh(), wallMillis), tick, out);
        }
    }

    private boolean preventQuorum(BitSet missing) {
        return replicas.members().ids().stream().filter(id -> !missing.get(id)).count()
                < replicas.quorum().quorum();
    }

    private void start(Attempt attempt, long tick, Effects out) {
        byTicket.put(attempt.call.ticket(), attempt);
        byNonce.put(attempt.nonce, attempt);
        attempt.answered.clear();
        attempt.sentAtTick = tick;
        attempt.dueTick = tick
                + config.get().readTimeoutTicks()
                + pauseTicks(attempt)
                + 2L * replicas.distanceMillis() / config.get().tickMillis();
        replicas.connectedIds().forEach(replica -> send(attempt, replica, out));
    }

    private static long pauseTicks(Attempt attempt) {
        return 1L << Math.min(attempt.round, DOUBLINGS_MAX);
    }

    private void send(Attempt attempt, int replica, Effects out) {
        if (!unsupported.get(replica)) {
            Certification certification =
                    new Certification(attempt.call.nonceLow(), attempt.timeMillis, attempt.repeats);
            out.add(new Effect.SendUnsigned(
                    replica, ReadRequest.certified(attempt.nonce, certification, attempt.call.operation())));
        }
    }

    /** Starts the rounds that are due. A read whose time the replicas would soon refuse gets a new time and nonce. */
    void tick(long tick, long nowMillis, Effects out) {
        wallMillis = nowMillis;
        for (Attempt due : byTicket.values().stream()
                .filter(attempt -> attempt.dueTick <= tick)
                .toList()) {
            Attempt next = isRecent(due) ? due : new Attempt(due.call, (due.nonce + 1) & Long.MAX_VALUE, wallMillis);
            next.round = due.round + 1;
            // Replicas at different distances may never receive the request in the same state, but they all pass
            // through the same
            // states.
            boolean differed = due.answered.cardinality() >= replicas.quorum().quorum();
            next.repeats = differed ? Math.clamp(4L * due.repeats, 4, Certification.REPEATS_MAX) : due.repeats;
            byNonce.remove(due.nonce);
            start(next, tick, out);
        }
    }

    private boolean isRecent(Attempt attempt) {
        return Math.abs(wallMillis - attempt.timeMillis) <= config.get().clockSkewMillis() / 2;
    }

    boolean needsReply(Reply reply) {
        return reply.items().stream().anyMatch(item -> attemptOf(reply.root().statement(), item.leaf()) != null);
    }

    /** Returns the attempt that a leaf answers, or null if the leaf could not be part of a valid certificate for it. */
    private @Nullable Attempt attemptOf(ReplyRoot root, ReplyLeaf signed) {
        ReadLeaf leaf = ReadLeaf.of(signed);
        Attempt attempt = byNonce.get(leaf.nonceHigh());
        boolean matches = attempt != null
                && leaf.client() == config.get().client()
                && leaf.nonceLow() == attempt.call.nonceLow()
                && leaf.timeMillis() == attempt.timeMillis
                && leaf.operation().equals(attempt.operation)
                && leaf.era() == replicas.era()
                && Era.of(root.view()) == replicas.era()
                && (leaf.outcome() == Outcome.EXECUTED || leaf.outcome() == Outcome.FAILED);
        return matches ? attempt : null;
    }

    void onReply(Reply reply, long tick, Effects out) {
        for (Reply.Item item : reply.items()) {
            Attempt attempt = attemptOf(reply.root().statement(), item.leaf());
            if (attempt != null) {
                onAnswer(attempt, item, new Attestation(reply.root(), item.index(), item.path()), tick, out);
            }
        }
    }

    private void onAnswer(Attempt attempt, Reply.Item item, Attestation signature, long tick, Effects out) {
        var own = attempt.signaturesByReplica.computeIfAbsent(signature.replica(), _ -> new ArrayDeque<>());
        own.removeIf(signed -> signed.leaf().equals(item.leaf()));
        own.add(new SignedLeaf(item.leaf(), signature));
        if (own.size() > SIGNATURES_MAX) {
            own.remove();
        }
        attempt.answered.set(signature.replica());
        int quorum = replicas.quorum().quorum();
        List<Attestation> matching = attempt.signaturesByReplica.values().stream()
                .flatMap(signatures -> signatures.stream()
                        .filter(each -> each.leaf().equals(item.leaf()))
                        .limit(1))
                .map(SignedLeaf::attestation)
                .limit(quorum)
                .toList();
        if (matching.size() == quorum && item.result().isPresent()) {
            abandon(attempt.call.ticket());
            out.add(new Effect.CompleteCertifiedRead(
                    attempt.call.ticket(),
                    new AgreedReply(item.leaf(), item.result().get(), matching)));
        } else if (attempt.answered.cardinality() >= quorum) {
            // The remaining replicas may stay silent, so they get only as much time again as the quorum needed.
            attempt.dueTick =
                    Math.min(attempt.dueTick, tick + Math.max(pauseTicks(attempt), tick - attempt.sentAtTick));
        }
    }

    /** More than f refusals are needed to prevent a quorum. An older attempt may have been refused only for its delay. */
    void onRefusal(int replica, long nonce, Effects out) {
        Attempt attempt = byNonce.get(nonce);
        if (attempt != null && isRecent(attempt)) {
            attempt.refused.set(replica);
            if (preventQuorum(attempt.refused)) {
                abandon(attempt.call.ticket());
                out.add(new Effect.FailCall(attempt.call.ticket(), CallFailure.READ_CLOCK_SKEW));
            }
        }
    }

    void onReplicaConnected(int replica, Effects out) {
        byTicket.values().forEach(attempt -> send(attempt, replica, out));
    }

    /** Restarts all reads in flight. A new era needs this, because all signatures of a certificate belong to one era. */
    void requeue() {
        byTicket.forEach((ticket, attempt) -> queue.put(ticket, attempt.call));
        byTicket.clear();
        byNonce.clear();
    }
}
