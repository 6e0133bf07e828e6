package io.pbft.simulator.node;

import io.pbft.client.core.AgreedReply;
import io.pbft.client.core.CallFailure;
import io.pbft.client.core.ClientCore;
import io.pbft.client.core.ClientCoreConfig;
import io.pbft.client.core.Effect;
import io.pbft.client.core.Effects;
import io.pbft.client.core.Input;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.SpreadRequest;
import io.pbft.protocol.validation.VerifierContext;
import io.pbft.protocol.validation.VerifierResult;
import io.pbft.simulator.check.CoverageProbes;
import io.pbft.simulator.world.InFlightMessage;
import io.pbft.simulator.world.RandomDecisionKind;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Hosts a real client core and supplies its key, sessions and network access. It can restart with the same key or a new
 * key. Not thread-safe.
 */
final class ClientProcess {
    /** The application that submits operations and receives their outcomes. */
    interface Callbacks {
        void send(int to, Message message);

        void onReply(long ticket, AgreedReply reply);

        void onReadReply(long ticket, Effect.CompleteRead read);

        default void onCertifiedReply(long ticket, AgreedReply reply) {
            throw new IllegalStateException("this client sends no certified reads");
        }

        void onFailure(long ticket, CallFailure failure);

        /** Receives the effects that concern event subscriptions. */
        void onSubscriptionEffect(Effect effect);
    }

    private final World world;
    private final NodeId node;
    private final int index;
    private final String name;
    private Verifier verifier;
    private final RunObserver observer;
    private final Callbacks callbacks;
    private final Effects effects = new Effects();
    private final Map<Long, Signed<Request>> signedRequests = new TreeMap<>();
    private final Map<NodeId, Long> startCountAtHandshake = new TreeMap<>();
    private final LinkMeter linkMeter;
    private NodeKey key;
    private ClientCore core;
    private long sessionCount;
    private long lastReadReplyNonce;
    private int trustedReplica = -1;

    ClientProcess(World world, NodeId node, String name, NodeKey key, RunObserver observer, Callbacks callbacks) {
        this.world = world;
        this.node = node;
        this.index = node.index();
        this.name = name;
        this.verifier = world.clientVerifier(node);
        this.observer = observer;
        this.callbacks = callbacks;
        this.linkMeter = new LinkMeter(world, node);
        this.key = key;
        this.core = newCore();
    }

    NodeKey key() {
        return key;
    }

    Verifier verifier() {
        return verifier;
    }

    long lastReadReplyNonce() {
        return lastReadReplyNonce;
    }

    private ClientCore newCore() {
        VerifierContext file = world.eras().clientContext();
        ClientCoreConfig config = ClientCoreConfig.of(
                index,
                file.era().members(),
                file.era().number(),
                file.parameters(),
                world.options().spreadThresholdBytes(),
                ClientCoreConfig.RECEIVE_BYTES_MAX);
        return new ClientCore(config, newSessionEpoch());
    }

    /** Derives a session epoch from the clock, as a real client does. */
    private long newSessionEpoch() {
        return newSessionEpoch(wallMillis() + sessionCount);
    }

    long wallMillis() {
        return World.START_WALL_MILLIS
                + world.options().clientClockAheadMillis(index, world.now())
                + world.now() / 1_000;
    }

    /**
     * Derives a session epoch from a given time, such as the time that the core suggests after a session was rejected.
     */
    private long newSessionEpoch(long millis) {
        sessionCount++;
        return millis << 20 | (world.keyedRandom().randomBits(RandomDecisionKind.KEY, ~index, sessionCount) & 0xfffff);
    }

    /** Completes writes on the reply of {@code replica} alone, as long as the client's cluster file lists it. */
    void trust(int replica) {
        trustedReplica = world.eras().clientContext().era().members().has(replica) ? replica : -1;
        step(new Input.TrustChanged(trustedReplica));
    }

    int trustedReplica() {
        return trustedReplica;
    }

    boolean trustsAReplica() {
        return trustedReplica >= 0;
    }

    /** Opens a session, as a real client does before its first request. */
    void openSession() {
        step(new Input.SessionStarted(newSessionEpoch(), true));
    }

    /** Restarts with the given key. The outcomes of in-flight operations remain unknown. */
    void restart(NodeKey next) {
        resetCore(next);
        openSession();
    }

    /** Replaces the core and the key without opening a session. */
    void resetCore(NodeKey next) {
        key = next;
        startCountAtHandshake.clear();
        signedRequests.clear();
        verifier = world.clientVerifier(node);
        core = newCore();
        if (trustsAReplica()) {
            trust(trustedReplica);
        }
    }

    void deliver(InFlightMessage parcel) {
        // The handshake is reported as late as the transport may report it: just before a new process's first message.
        Long startCount = world.processStartCount(parcel.from());
        if (parcel.from().isReplica() && !startCount.equals(startCountAtHandshake.put(parcel.from(), startCount))) {
            step(new Input.HandshakeCompleted());
        }
        linkMeter.onMessage(
                parcel.from(),
                millis -> step(new Input.RoundTripMeasured(parcel.from().index(), millis)));
        switch (verify(parcel).orElse(null)) {
            case VerifierResult.Rejected rejected ->
                world.reactions().onRejected(node, parcel.from(), rejected.reason());
            case VerifierResult.Accepted(var verified) -> {
                if (verified.message() instanceof ReadReply reply) {
                    lastReadReplyNonce = reply.nonce();
                }
                step(new Input.Received(verified));
            }
            case null -> {}
        }
    }

    Optional<VerifierResult> verify(InFlightMessage parcel) {
        try {
            VerifierResult verdict = parcel.verifyCached(verifier);
            if (verdict instanceof VerifierResult.Rejected rejected) {
                world.hitProbe(CoverageProbes.rejectionProbe(rejected.reason()));
            }
            return Optional.of(verdict);
        } catch (RuntimeException e) {
            observer.onFailure(name, e);
            return Optional.empty();
        }
    }

    void step(Input input) {
        try {
            core.step(input, effects);
        } catch (RuntimeException e) {
            observer.onFailure(name, e);
            return;
        }
        for (Effect effect : effects.drain()) {
            applyEffect(effect);
        }
    }

    private Signed<Request> sign(Request request) {
        return signedRequests.computeIfAbsent(
                request.firstNumber(), first -> key.sealer().seal(request).message());
    }

    private void applyEffect(Effect effect) {
        switch (effect) {
            case Effect.SendRequest e -> {
                Signed<Request> request = sign(e.request());
                e.to().forEach(replica -> callbacks.send(replica, request));
            }
            case Effect.SpreadLargeRequest e -> {
                SpreadRequest spread = new SpreadRequest(sign(e.request()));
                e.to().forEach(replica -> callbacks.send(replica, spread));
            }
            case Effect.DiscardSignedRequest e -> signedRequests.remove(e.firstNumber());
            case Effect.SendUnsigned e -> callbacks.send(e.to(), e.message());
            case Effect.CompleteOperation e -> callbacks.onReply(e.ticket(), e.reply());
            case Effect.CompleteRead e -> callbacks.onReadReply(e.ticket(), e);
            case Effect.CompleteCertifiedRead e -> callbacks.onCertifiedReply(e.ticket(), e.reply());
            case Effect.FailCall e -> callbacks.onFailure(e.ticket(), e.failure());
            case Effect.RequestNewSession e -> {
                world.hitProbe("session ended: " + e.reason());
                signedRequests.clear();
                step(new Input.SessionStarted(newSessionEpoch(e.timestampMillis())));
            }
            case Effect.DeliverEvents _,
                    Effect.HorizonQueryStarted _,
                    Effect.ReportEventProgress _,
                    Effect.CompleteSync _,
                    Effect.EndSubscription _,
                    Effect.StartAheadOfCluster _,
                    Effect.SubscriptionRejected _,
                    Effect.ReportForgedEvents _ -> callbacks.onSubscriptionEffect(effect);
        }
    }
}
