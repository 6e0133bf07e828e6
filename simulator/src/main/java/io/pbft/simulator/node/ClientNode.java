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
 * One client of the world: the real core, and somebody who asks it for one operation after another, with pauses, a few at a time.
 * NOT thread-safe.
 */
public final class ClientNode implements SimNetwork.Endpoint {
    /** Operations of one client that wait for their answers at the same time, at most. */
    private static final int OUTSTANDING_MAX = 3;

    /** Carries a client's messages to the network, changed or not. */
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

    /** What waits for an answer, by ticket. A ticket is the operation's number. */
    private final Map<Long, Call> waiting = new TreeMap<>();

    private final Map<Long, Long> askedMicros = new TreeMap<>();
    private final Set<Long> fastTickets = new TreeSet<>();
    private Outbox outbox;
    private Runnable onTick = () -> {};
    private long next;
    /** Whether an ordered operation was answered that it asked for after the last fault: only that shows a live cluster. */
    private boolean servedInTheEnd;

    /** Whether it wants to ask and waits until it may. */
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

    /** Whether it has asked for everything and has been answered, also after the last fault. */
    public boolean isDone() {
        return hasAskedAll() && waiting.isEmpty() && wasServedInTheEnd();
    }

    /** Whether it was told of everything that it follows. */
    public boolean isTold() {
        return reader.map(EventReader::isDone).orElse(true);
    }

    private boolean hasAskedAll() {
        return next >= world.options().ops();
    }

    /** Whether it was answered after the last fault, if it ever asks for anything. */
    public boolean wasServedInTheEnd() {
        return servedInTheEnd || !correct || index >= world.options().ops();
    }

    public int waiting() {
        return waiting.size();
    }

    /** Begins to tick and to ask. */
    public void start() {
        begun = true;
        process.askForSession();
        reader.ifPresent(EventReader::begin);
        tickLater();
        askLater();
    }

    /**
     * The process ends, and another one begins with the same key: nobody learns what came of what waited. One that has not
     * begun yet does so later, with the newer files.
     */
    public void restart() {
        restart(process.key());
    }

    /** Likewise, with another key; returns the one from before. */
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
        // The last one waits until all faults are over: only then does its answer say that the cluster is live.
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

    /** What the client's core has to say. */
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
        // A client that was refused asks for something else, as a user would, until it is served.
        boolean refused = hasAskedAll() && waiting.isEmpty() && !wasServedInTheEnd();
        if (blocked || refused) {
            blocked = false;
            askLater();
        }
    }
}
