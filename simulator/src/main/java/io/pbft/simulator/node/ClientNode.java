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
import io.pbft.simulator.world.Fault;
import io.pbft.simulator.world.Parcel;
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
    private static final int OUTSTANDING_MAX = 3;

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
    private final Watch watch;
    private final Application application;
    private final ClientProcess process;
    private final int endpoint;
    private final long quietMicros;

    /** The operations in flight, by ticket. The ticket is the operation number. */
    private final Map<Long, Call> waiting = new TreeMap<>();

    private final Map<Long, Long> askedMicros = new TreeMap<>();
    private final Set<Long> fastTickets = new TreeSet<>();
    private Outbox outbox;
    private Runnable onTick = () -> {};
    private long next;
    /** Whether an ordered operation submitted after the last fault has completed. Only that proves liveness. */
    private boolean servedInTheEnd;

    /** Whether the next operation is waiting for an in-flight operation to finish. */
    private boolean blocked;

    private final Optional<EventReader> reader;
    private boolean begun;

    public ClientNode(World world, int index, boolean correct, Application application, Watch watch) {
        this.world = world;
        this.node = NodeId.client(index);
        this.name = "c" + index;
        this.index = index;
        this.correct = correct;
        this.application = application;
        this.watch = watch;
        this.quietMicros = world.options().quietMicros();
        this.process = new ClientProcess(world, node, name, world.takeKey(node), watch, new User());
        this.endpoint = world.network().add(this);
        this.outbox = (to, message) -> world.network().send(endpoint, NodeId.replica(to), message, 0);
        this.next = index;
        boolean follows = correct && world.options().parameters().eventBytesMax() > 0;
        this.reader = follows
                ? Optional.of(new EventReader(world, index, watch.followed(), process::step))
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
    public Optional<PublicKey> connectsWith() {
        return world.connectsWith(process.key());
    }

    public boolean correct() {
        return correct;
    }

    @Override
    public boolean faulty() {
        return !correct;
    }

    @Override
    public boolean reachableFrom(int from, long now) {
        return true;
    }

    public void corrupt(Outbox mouth, Runnable everyTick) {
        outbox = mouth;
        onTick = everyTick;
    }

    /** Returns whether all operations are complete, including one submitted after the last fault. */
    public boolean isDone() {
        return hasAskedAll() && waiting.isEmpty() && wasServedInTheEnd();
    }

    /** Returns whether the client has received all events that it subscribes to. */
    public boolean isTold() {
        return reader.map(EventReader::isDone).orElse(true);
    }

    private boolean hasAskedAll() {
        return next >= world.options().ops();
    }

    /** Returns whether the client was served after the last fault, or does not need to be. */
    public boolean wasServedInTheEnd() {
        return servedInTheEnd || !correct || index >= world.options().ops();
    }

    public int waiting() {
        return waiting.size();
    }

    /** Starts the client's timer and workload. */
    public void start() {
        begun = true;
        process.askForSession();
        reader.ifPresent(EventReader::begin);
        tickLater();
        askLater();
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
        world.trace().event("restart", name(), waiting.size(), 0, "");
        for (long ticket : List.copyOf(waiting.keySet())) {
            finish(ticket, Optional.empty(), 0);
        }
        process.renew(next);
        if (begun) {
            process.askForSession();
            reader.ifPresent(EventReader::begin);
        }
        return before;
    }

    private void tickLater() {
        world.events().after(world.options().parameters().tickMillis() * 1_000L, () -> {
            onTick.run();
            process.step(new Input.Tick());
            if (!isDone() || reader.isPresent()) {
                tickLater();
            }
        });
    }

    private void askLater() {
        long think = world.options().thinkMicros();
        long pause = world.keyed().between(Fault.WORKLOAD, next, 5, think / 4, think * 7 / 4);
        // Delay the last operation until all faults have ended, so that its reply proves liveness.
        long from = isLast() ? Math.max(world.now(), quietMicros) : world.now();
        world.events().at(from + Math.max(pause, hasAskedAll() ? 1_000 : 0), this::ask);
    }

    private boolean isLast() {
        return next + world.options().clients() >= world.options().ops();
    }

    private void ask() {
        if (isDone() || (hasAskedAll() && !waiting.isEmpty())) {
            return;
        }
        if (waiting.size() >= OUTSTANDING_MAX) {
            blocked = true;
            return;
        }
        Call call = application.call(next);
        boolean fast = !isLast() && call.isRead() && application.fast(next);
        next += world.options().clients();
        waiting.put(call.number(), call);
        askedMicros.put(call.number(), world.now());
        Bytes operation = call.encode();
        watch.invoked(index, correct, call, operation, fast);
        world.trace().event(fast ? "read" : "ask", name(), call.number(), 0, operation.toUtf8());
        if (fast) {
            fastTickets.add(call.number());
            process.step(new Input.Read(call.number(), operation, true));
        } else {
            process.step(new Input.Submit(call.number(), operation));
        }
        askLater();
    }

    @Override
    public void deliver(Parcel parcel) {
        process.deliver(parcel);
    }

    @Override
    public void deliverSpoilt(Parcel parcel) {
        process.verdict(parcel);
    }

    /** Handles the output of the client core. */
    private final class User implements ClientProcess.User {
        @Override
        public void send(int to, Message message) {
            outbox.send(to, message);
        }

        @Override
        public void answered(long ticket, AgreedReply answer) {
            complete(ticket, answer);
        }

        @Override
        public void read(long ticket, Effect.CompleteRead read) {
            KeyModel.Answer answer = new KeyModel.Answer(
                    read.answer().outcome() == Outcome.FAILED,
                    read.answer().result().toUtf8());
            finish(ticket, Optional.of(answer), 0);
        }

        @Override
        public void failed(long ticket, Failure failure) {
            fail(ticket, failure);
        }

        @Override
        public void told(Effect effect) {
            reader.ifPresent(follower -> follower.take(effect, world.highestAnswered()));
        }
    }

    private void complete(long ticket, AgreedReply answer) {
        Call call = waiting.get(ticket);
        if (call == null) {
            return;
        }
        if (correct) {
            ReceiptCheck.faults(
                            call, answer, process.verifier(), world.options().quorum())
                    .forEach(fault -> watch.badReceipt(index, fault));
        }
        Outcome outcome = answer.leaf().outcome();
        if (outcome == Outcome.EXECUTED || outcome == Outcome.FAILED) {
            KeyModel.Answer told = new KeyModel.Answer(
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
        Call call = waiting.get(ticket);
        if (call != null && correct) {
            watch.withdrawn(index, call);
        }
        finish(ticket, Optional.empty(), 0);
    }

    private void finish(long ticket, Optional<KeyModel.Answer> answer, long seq) {
        Call call = waiting.remove(ticket);
        if (call == null) {
            return;
        }
        boolean ordered = !fastTickets.remove(ticket) || seq > 0;
        long asked = Objects.requireNonNull(askedMicros.remove(ticket));
        if (answer.isPresent()) {
            world.answered(world.now() - asked, seq);
            servedInTheEnd |= ordered && asked >= quietMicros;
        }
        String text =
                answer.map(a -> (a.failed() ? "refused: " : "") + a.text()).orElse("outcome unknown");
        world.trace().event(ordered ? "answer" : "read-answer", name(), ticket, seq, text);
        if (correct) {
            answer.ifPresent(a -> watch.returned(index, call, a, seq));
        }
        application.ended(call, answer);
        // Like a real user, a rejected client submits further operations until one succeeds.
        boolean refused = hasAskedAll() && waiting.isEmpty() && !wasServedInTheEnd();
        if (blocked || refused) {
            blocked = false;
            askLater();
        }
    }
}
