package io.pbft.simulator.node;

import io.pbft.client.core.AgreedReply;
import io.pbft.client.core.Effect;
import io.pbft.client.core.Failure;
import io.pbft.client.core.Input;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.message.Message;
import io.pbft.simulator.workload.Application;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.KeyModel;
import io.pbft.simulator.world.DecisionKind;
import io.pbft.simulator.world.InFlightMessage;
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
    private final Map<Long, Call> inFlight = new TreeMap<>();

    private final Map<Long, Long> submittedAtMicros = new TreeMap<>();
    private final Set<Long> fastTickets = new TreeSet<>();
    private Outbox outbox;
    private Runnable onTick = () -> {};
    private long nextOperation;
    /** Whether an ordered operation submitted after the last fault has completed. Only that proves liveness. */
    private boolean servedAfterFaults;

    /** Whether the next operation is waiting for an in-flight operation to finish. */
    private boolean blocked;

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
        this.endpoint = world.network().add(this);
        this.outbox = (to, message) -> world.network().send(endpoint, NodeId.replica(to), message, 0);
        this.nextOperation = index;
        boolean follows = correct && world.options().parameters().eventBytesMax() > 0;
        this.subscriber = follows
                ? Optional.of(new EventSubscriber(world, index, observer.subscriptions(), process::step))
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
        return world.connectionKey(process.key());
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

    public void makeByzantine(Outbox mouth, Runnable everyTick) {
        outbox = mouth;
        onTick = everyTick;
    }

    /** Returns whether all operations are complete, including one submitted after the last fault. */
    public boolean isDone() {
        return hasSubmittedAll() && inFlight.isEmpty() && wasServedAfterFaults();
    }

    /** Returns whether the client has received all events that it subscribes to. */
    public boolean hasAllEvents() {
        return subscriber.map(EventSubscriber::isDone).orElse(true);
    }

    private boolean hasSubmittedAll() {
        return nextOperation >= world.options().ops();
    }

    /** Returns whether the client was served after the last fault, or does not need to be. */
    public boolean wasServedAfterFaults() {
        return servedAfterFaults || !correct || index >= world.options().ops();
    }

    public int inFlightCount() {
        return inFlight.size();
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
        world.trace().event("restart", name(), inFlight.size(), 0, "");
        for (long ticket : List.copyOf(inFlight.keySet())) {
            finish(ticket, Optional.empty(), 0);
        }
        process.resetCore(next);
        if (started) {
            process.openSession();
            subscriber.ifPresent(EventSubscriber::subscribe);
        }
        return before;
    }

    private void scheduleTick() {
        world.events().after(world.options().parameters().tickMillis() * 1_000L, () -> {
            onTick.run();
            process.step(new Input.Tick());
            if (!isDone() || subscriber.isPresent()) {
                scheduleTick();
            }
        });
    }

    private void scheduleSubmit() {
        long think = world.options().thinkMicros();
        long pause = world.keyedRandom().between(DecisionKind.WORKLOAD, nextOperation, 5, think / 4, think * 7 / 4);
        // Delay the last operation until all faults have ended, so that its reply proves liveness.
        long from = isLastOperation() ? Math.max(world.now(), faultsEndMicros) : world.now();
        world.events().at(from + Math.max(pause, hasSubmittedAll() ? 1_000 : 0), this::submitNext);
    }

    private boolean isLastOperation() {
        return nextOperation + world.options().clients() >= world.options().ops();
    }

    private void submitNext() {
        if (isDone() || (hasSubmittedAll() && !inFlight.isEmpty())) {
            return;
        }
        if (inFlight.size() >= IN_FLIGHT_MAX) {
            blocked = true;
            return;
        }
        Call call = application.call(nextOperation);
        boolean fast = !isLastOperation() && call.isRead() && application.isFastRead(nextOperation);
        nextOperation += world.options().clients();
        inFlight.put(call.number(), call);
        submittedAtMicros.put(call.number(), world.now());
        Bytes operation = call.encode();
        observer.onInvoked(index, correct, call, operation, fast);
        world.trace().event(fast ? "read" : "ask", name(), call.number(), 0, operation.toUtf8());
        if (fast) {
            fastTickets.add(call.number());
            process.step(new Input.Read(call.number(), operation, true));
        } else {
            process.step(new Input.Submit(call.number(), operation));
        }
        scheduleSubmit();
    }

    @Override
    public void deliver(InFlightMessage parcel) {
        process.deliver(parcel);
    }

    @Override
    public void deliverCorrupted(InFlightMessage parcel) {
        process.verify(parcel);
    }

    /** Handles the output of the client core. */
    private final class ProcessCallbacks implements ClientProcess.Callbacks {
        @Override
        public void send(int to, Message message) {
            outbox.send(to, message);
        }

        @Override
        public void onReply(long ticket, AgreedReply answer) {
            complete(ticket, answer);
        }

        @Override
        public void onReadReply(long ticket, Effect.CompleteRead read) {
            KeyModel.Response answer = new KeyModel.Response(
                    read.reply().outcome() == Outcome.FAILED,
                    read.reply().result().toUtf8());
            finish(ticket, Optional.of(answer), 0);
        }

        @Override
        public void onFailure(long ticket, Failure failure) {
            fail(ticket, failure);
        }

        @Override
        public void onSubscriptionEffect(Effect effect) {
            subscriber.ifPresent(follower -> follower.onEffect(effect, world.highestReplySeq()));
        }
    }

    private void complete(long ticket, AgreedReply answer) {
        Call call = inFlight.get(ticket);
        if (call == null) {
            return;
        }
        if (correct) {
            ReceiptCheck.problems(
                            call, answer, process.verifier(), world.options().quorum())
                    .forEach(fault -> observer.onBadReceipt(index, fault));
        }
        Outcome outcome = answer.leaf().outcome();
        if (outcome == Outcome.EXECUTED || outcome == Outcome.FAILED) {
            KeyModel.Response told = new KeyModel.Response(
                    outcome == Outcome.FAILED, answer.result().toUtf8());
            finish(ticket, Optional.of(told), answer.leaf().seq());
        } else {
            world.probe("answered " + outcome);
            withdraw(ticket);
        }
    }

    private void fail(long ticket, Failure failure) {
        world.probe("failed " + failure);
        switch (failure) {
            case NOT_SENT, OVERLOADED, READ_UNANSWERED -> withdraw(ticket);
            case UNKNOWN, SESSION_LOST, GIVEN_UP -> finish(ticket, Optional.empty(), 0);
        }
    }

    private void withdraw(long ticket) {
        Call call = inFlight.get(ticket);
        if (call != null && correct) {
            observer.onWithdrawn(index, call);
        }
        finish(ticket, Optional.empty(), 0);
    }

    private void finish(long ticket, Optional<KeyModel.Response> answer, long seq) {
        Call call = inFlight.remove(ticket);
        if (call == null) {
            return;
        }
        boolean ordered = !fastTickets.remove(ticket) || seq > 0;
        long asked = Objects.requireNonNull(submittedAtMicros.remove(ticket));
        if (answer.isPresent()) {
            world.recordReply(world.now() - asked, seq);
            servedAfterFaults |= ordered && asked >= faultsEndMicros;
        }
        String text =
                answer.map(a -> (a.failed() ? "refused: " : "") + a.text()).orElse("outcome unknown");
        world.trace().event(ordered ? "answer" : "read-answer", name(), ticket, seq, text);
        if (correct) {
            answer.ifPresent(a -> observer.onReturned(index, call, a, seq));
        }
        application.onCallEnded(call, answer);
        // Like a real user, a rejected client submits further operations until one succeeds.
        boolean refused = hasSubmittedAll() && inFlight.isEmpty() && !wasServedAfterFaults();
        if (blocked || refused) {
            blocked = false;
            scheduleSubmit();
        }
    }
}
