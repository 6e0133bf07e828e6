package io.pbft.simulator.node;

import io.pbft.client.core.AgreedReply;
import io.pbft.client.core.CallFailure;
import io.pbft.client.core.Effect;
import io.pbft.client.core.Input;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.message.Message;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.check.CoverageProbes;
import io.pbft.simulator.workload.Application;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.KeyModel;
import io.pbft.simulator.world.InFlightMessage;
import io.pbft.simulator.world.RandomDecisionKind;
import io.pbft.simulator.world.SimNetwork;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * A simulated client. It drives the real client core with a sequence of operations, pausing between them and keeping a
 * few in flight. Not thread-safe.
 */
public final class ClientNode implements SimNetwork.Endpoint {
    /** The maximum number of operations that one client has in flight. */
    private static final int IN_FLIGHT_MAX = 3;

    /** Sends a client's messages to the network, possibly after altering them. */
    @FunctionalInterface
    public interface Outbox {
        void send(int to, Message message);
    }

    private final World world;
    private final NodeId node;
    private final String name;
    private final int index;
    private final boolean correct;
    private final RunObserver observer;
    private final Application application;
    private final ClientProcess process;
    private final int endpoint;
    private final long faultsEndMicros;

    /** The operations in flight, by ticket. The ticket is the operation number. */
    private final Map<Long, Call> inFlightCalls = new TreeMap<>();

    private final Map<Long, Long> submittedAtMicros = new TreeMap<>();
    private final Set<Long> fastReadTickets = new TreeSet<>();
    private Outbox outbox;
    private Runnable onTick = () -> {};
    private long nextOperationNumber;
    /** Whether an ordered operation submitted after the last fault has completed. Only that proves liveness. */
    private boolean servedAfterFaults;

    /** Whether the next operation is waiting for an in-flight operation to finish. */
    private boolean waitingForInFlightSlot;

    private final Optional<EventSubscriber> subscriber;
    private boolean started;

    public ClientNode(World world, int index, boolean correct, Application application, RunObserver observer) {
        this.world = world;
        this.node = NodeId.client(index);
        this.name = "c" + index;
        this.index = index;
        this.correct = correct;
        this.application = application;
        this.observer = observer;
        this.faultsEndMicros = world.options().faultsEndMicros();
        this.process = new ClientProcess(world, node, name, world.takeKey(node), observer, new ProcessCallbacks());
        this.endpoint = world.network().addEndpoint(this);
        this.outbox = (to, message) -> world.network().send(endpoint, NodeId.replica(to), message, 0);
        this.nextOperationNumber = index;
        boolean follows = correct && world.options().parameters().eventBytesMax() > 0;
        this.subscriber = follows
                ? Optional.of(new EventSubscriber(world, index, observer.subscriptionCheck(), process::step))
                : Optional.empty();
    }

    @Override
    public NodeId node() {
        return node;
    }

    @Override
    public String name() {
        return name;
    }

    public int index() {
        return index;
    }

    public int endpoint() {
        return endpoint;
    }

    public Sealer sealer() {
        return key().sealer();
    }

    NodeKey key() {
        return process.key();
    }

    @Override
    public Optional<PublicKey> connectionKey() {
        return Optional.of(process.key().publicKey());
    }

    public boolean isCorrect() {
        return correct;
    }

    @Override
    public boolean faulty() {
        return !correct;
    }

    @Override
    public boolean isReachableFrom(int from, long now) {
        return true;
    }

    public void makeByzantine(Outbox newOutbox, Runnable everyTick) {
        outbox = newOutbox;
        onTick = everyTick;
    }

    /** Returns whether all operations are complete, including one submitted after the last fault. */
    public boolean isDone() {
        return hasSubmittedAll() && inFlightCalls.isEmpty() && wasServedAfterFaults();
    }

    /** Returns whether the client has received all events that it subscribes to. */
    public boolean hasAllEvents() {
        return subscriber.map(EventSubscriber::hasAllEvents).orElse(true);
    }

    private boolean hasSubmittedAll() {
        return nextOperationNumber >= world.options().operationCount();
    }

    /** Returns whether the client was served after the last fault, or does not need to be. */
    public boolean wasServedAfterFaults() {
        return servedAfterFaults || !correct || index >= world.options().operationCount();
    }

    public int inFlightCount() {
        return inFlightCalls.size();
    }

    /** Starts the client's timer and workload. */
    public void start() {
        started = true;
        process.openSession();
        subscriber.ifPresent(EventSubscriber::subscribe);
        scheduleTick();
        scheduleSubmit();
    }

    /**
     * Restarts the process with the same key. The outcomes of in-flight operations remain unknown. A client that has
     * not started yet will start later with the updated cluster files.
     */
    public void restart() {
        restart(process.key());
    }

    /** Restarts the process with a new key and returns the previous key. */
    NodeKey restart(NodeKey next) {
        NodeKey before = process.key();
        world.trace().recordEvent("restart", name(), inFlightCalls.size(), 0, "");
        for (long ticket : List.copyOf(inFlightCalls.keySet())) {
            finishCall(ticket, Optional.empty(), 0);
        }
        process.resetCore(next);
        if (started) {
            process.openSession();
            subscriber.ifPresent(EventSubscriber::subscribe);
        }
        return before;
    }

    /** Makes the client complete its writes on the reply of {@code replica} alone, also after restarts. */
    public void trust(int replica) {
        process.trust(replica);
    }

    private void scheduleTick() {
        world.eventQueue().scheduleAfter(world.options().parameters().tickMillis() * 1_000L, () -> {
            onTick.run();
            process.step(new Input.Tick(process.wallMillis()));
            if (!isDone() || subscriber.isPresent()) {
                scheduleTick();
            }
        });
    }

    private void scheduleSubmit() {
        long think = world.options().thinkTimeMicros();
        long pause = world.keyedRandom()
                .randomBetween(RandomDecisionKind.WORKLOAD, nextOperationNumber, 5, think / 4, think * 7 / 4);
        // Delay the last operation until all faults have ended, so that its reply proves liveness.
        long from = isLastOperation() ? Math.max(world.now(), faultsEndMicros) : world.now();
        world.eventQueue().scheduleAt(from + Math.max(pause, hasSubmittedAll() ? 1_000 : 0), this::submitNext);
    }

    private boolean isLastOperation() {
        return nextOperationNumber + world.options().clients()
                >= world.options().operationCount();
    }

    private void submitNext() {
        if (isDone() || (hasSubmittedAll() && !inFlightCalls.isEmpty())) {
            return;
        }
        if (inFlightCalls.size() >= IN_FLIGHT_MAX) {
            waitingForInFlightSlot = true;
            return;
        }
        Call call = application.generateCall(nextOperationNumber);
        boolean fast = !isLastOperation() && call.isRead() && application.isFastRead(nextOperationNumber);
        nextOperationNumber += world.options().clients();
        inFlightCalls.put(call.number(), call);
        submittedAtMicros.put(call.number(), world.now());
        Bytes operation = call.encode();
        observer.onCallInvoked(index, correct, call, operation, fast);
        world.trace().recordEvent(fast ? "read" : "ask", name(), call.number(), 0, operation.toUtf8());
        if (fast) {
            fastReadTickets.add(call.number());
            process.step(unorderedRead(call.number(), operation));
        } else {
            process.step(new Input.Submit(call.number(), operation, call.isRead()));
        }
        scheduleSubmit();
    }

    private Input unorderedRead(long number, Bytes operation) {
        if (!world.options().certifiedReads()) {
            return new Input.Read(number, operation, true, needsExactSeq(number));
        }
        long nonce = world.keyedRandom().randomBits(RandomDecisionKind.WORKLOAD, number, 7) >>> 1;
        return new Input.CertifiedRead(number, operation, nonce, number, process.wallMillis());
    }

    @Override
    public void deliver(InFlightMessage parcel) {
        process.deliver(parcel);
    }

    @Override
    public void verifyCorrupted(InFlightMessage parcel) {
        process.verify(parcel);
    }

    /** Handles the output of the client core. */
    private final class ProcessCallbacks implements ClientProcess.Callbacks {
        @Override
        public void send(int to, Message message) {
            outbox.send(to, message);
        }

        @Override
        public void onReply(long ticket, AgreedReply reply) {
            onAgreedReply(ticket, reply);
        }

        @Override
        public void onReadReply(long ticket, Effect.CompleteRead read) {
            if (correct) {
                observer.onFastReadCompleted(
                        index,
                        ticket,
                        process.lastReadReplyNonce(),
                        read.reply().result(),
                        needsExactSeq(ticket) ? read.reply().seq() : -1);
            }
            KeyModel.Response reply = new KeyModel.Response(
                    read.reply().outcome() == Outcome.FAILED,
                    read.reply().result().toUtf8());
            finishCall(ticket, Optional.of(reply), 0);
        }

        @Override
        public void onCertifiedReply(long ticket, AgreedReply reply) {
            if (correct) {
                ReceiptCheck.certificateProblems(
                                Objects.requireNonNull(inFlightCalls.get(ticket)),
                                reply,
                                process.verifier(),
                                world.options().quorum())
                        .forEach(fault -> observer.onBadReceipt(index, fault));
            }
            boolean failed = reply.leaf().outcome() == Outcome.FAILED;
            finishCall(
                    ticket,
                    Optional.of(new KeyModel.Response(failed, reply.result().toUtf8())),
                    0);
        }

        @Override
        public void onFailure(long ticket, CallFailure failure) {
            onCallFailed(ticket, failure);
        }

        @Override
        public void onSubscriptionEffect(Effect effect) {
            subscriber.ifPresent(follower -> follower.onEffect(effect, world.highestReplySeq()));
        }
    }

    private void onAgreedReply(long ticket, AgreedReply reply) {
        Call call = inFlightCalls.get(ticket);
        if (call == null) {
            return;
        }
        if (reply.attestations().isEmpty() && process.trustsAReplica() && !call.isRead()) {
            world.hitProbe(CoverageProbes.TRUSTED_REPLY);
            world.faultCounts().addToActive(NodeFault.Kind.TRUST_REPLICA, process.trustedReplica());
        } else if (correct) {
            ReceiptCheck.problems(
                            call, reply, process.verifier(), world.options().quorum())
                    .forEach(fault -> observer.onBadReceipt(index, fault));
        }
        Outcome outcome = reply.leaf().outcome();
        if (outcome == Outcome.EXECUTED || outcome == Outcome.FAILED) {
            KeyModel.Response response = new KeyModel.Response(
                    outcome == Outcome.FAILED, reply.result().toUtf8());
            finishCall(ticket, Optional.of(response), reply.leaf().seq());
        } else {
            world.hitProbe("answered " + outcome);
            withdrawUnexecutedCall(ticket);
        }
    }

    private void onCallFailed(long ticket, CallFailure failure) {
        world.hitProbe("failed " + failure);
        switch (failure) {
            case NOT_SENT, OVERLOADED, READ_UNANSWERED, READ_UNCONFIRMED, READ_UNSUPPORTED, READ_CLOCK_SKEW ->
                withdrawUnexecutedCall(ticket);
            case UNKNOWN, SESSION_LOST, GIVEN_UP -> finishCall(ticket, Optional.empty(), 0);
        }
    }

    private void withdrawUnexecutedCall(long ticket) {
        Call call = inFlightCalls.get(ticket);
        if (call != null && correct) {
            observer.onCallWithdrawn(index, call);
        }
        finishCall(ticket, Optional.empty(), 0);
    }

    /** Half of the fast reads use each mode. */
    private static boolean needsExactSeq(long callNumber) {
        return callNumber % 2 == 0;
    }

    private void finishCall(long ticket, Optional<KeyModel.Response> reply, long seq) {
        Call call = inFlightCalls.remove(ticket);
        if (call == null) {
            return;
        }
        boolean ordered = !fastReadTickets.remove(ticket) || seq > 0;
        long submitMicros = Objects.requireNonNull(submittedAtMicros.remove(ticket));
        if (reply.isPresent()) {
            world.recordReply(correct, world.now() - submitMicros, seq);
            servedAfterFaults |= ordered && submitMicros >= faultsEndMicros;
        }
        String text = reply.map(a -> (a.failed() ? "refused: " : "") + a.text()).orElse("outcome unknown");
        world.trace().recordEvent(ordered ? "answer" : "read-answer", name(), ticket, seq, text);
        if (correct) {
            reply.ifPresent(a -> observer.onCallReturned(index, call, a, seq));
        }
        application.onCallEnded(call, reply);
        // Like a real user, a rejected client submits further operations until one succeeds.
        boolean refused = hasSubmittedAll() && inFlightCalls.isEmpty() && !wasServedAfterFaults();
        if (waitingForInFlightSlot || refused) {
            waitingForInFlightSlot = false;
            scheduleSubmit();
        }
    }
}
