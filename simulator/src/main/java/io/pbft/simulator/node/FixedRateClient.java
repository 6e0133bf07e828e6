package io.pbft.simulator.node;

import io.pbft.client.core.AgreedReply;
import io.pbft.client.core.CallFailure;
import io.pbft.client.core.Effect;
import io.pbft.client.core.Input;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Message;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.world.InFlightMessage;
import io.pbft.simulator.world.SimNetwork;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/** A correct client that writes at a fixed rate, however long the replies take. Not thread-safe. */
public final class FixedRateClient implements SimNetwork.Endpoint, ClientProcess.Callbacks {
    /** The time in which the nodes measure their round trips and the client opens its session. */
    public static final long STARTUP_MICROS = 1_000_000;

    private static final long LAST_REPLY_MICROS_MAX = 120_000_000;

    private final World world;
    private final RunObserver observer;
    private final NodeId node;
    private final ClientProcess client;
    private final int endpoint;

    /** The time at which each unanswered write was submitted, by ticket. */
    private final Map<Long, Long> submittedMicros = new TreeMap<>();

    private final List<Long> latenciesMillis = new ArrayList<>();
    private long nextTicket;

    public FixedRateClient(World world, int index, RunObserver observer) {
        this.world = world;
        this.observer = observer;
        this.node = NodeId.client(index);
        this.client = new ClientProcess(world, node, "c" + index, world.takeKey(node), observer, this);
        this.endpoint = world.network().addEndpoint(this);
    }

    /** Opens the session, and runs the cluster until the client is ready. */
    public void start() {
        client.openSession();
        tick();
        while (world.now() < STARTUP_MICROS) {
            world.eventQueue().runNextEvent();
        }
    }

    private void tick() {
        client.step(new Input.Tick());
        world.eventQueue().scheduleAfter(world.options().parameters().tickMillis() * 1_000L, this::tick);
    }

    /**
     * Runs the cluster while it submits the writes, and returns their sorted latencies in virtual milliseconds. A write that
     * gets no reply counts with the time until the run ends.
     */
    public List<Long> write(int count, long intervalMicros) {
        latenciesMillis.clear();
        for (int i = 0; i < count; i++) {
            world.eventQueue().scheduleAfter(i * intervalMicros, () -> submit("value"));
        }
        long deadline = world.now() + count * intervalMicros + LAST_REPLY_MICROS_MAX;
        while (latenciesMillis.size() < count && world.now() < deadline) {
            world.eventQueue().runNextEvent();
        }
        List.copyOf(submittedMicros.keySet()).forEach(this::recordLatency);
        return latenciesMillis.stream().sorted().toList();
    }

    /** Submits a write without running the cluster. */
    public void submit(String value) {
        Call call = new Call(nextTicket++, "put", "key", value, "");
        Bytes operation = call.encode();
        submittedMicros.put(call.number(), world.now());
        observer.onCallInvoked(node.index(), true, call, operation, false);
        client.step(new Input.Submit(call.number(), operation));
    }

    public boolean isIdle() {
        return submittedMicros.isEmpty();
    }

    private void recordLatency(long ticket) {
        latenciesMillis.add((world.now() - Objects.requireNonNull(submittedMicros.remove(ticket))) / 1_000);
    }

    @Override
    public void onReply(long ticket, AgreedReply reply) {
        recordLatency(ticket);
    }

    @Override
    public void send(int to, Message message) {
        world.network().send(endpoint, NodeId.replica(to), message, 0);
    }

    @Override
    public void onReadReply(long ticket, Effect.CompleteRead read) {}

    @Override
    public void onFailure(long ticket, CallFailure failure) {}

    @Override
    public void onSubscriptionEffect(Effect effect) {}

    @Override
    public NodeId node() {
        return node;
    }

    @Override
    public String name() {
        return "c" + node.index();
    }

    @Override
    public boolean isReachableFrom(int from, long now) {
        return true;
    }

    @Override
    public void deliver(InFlightMessage parcel) {
        client.deliver(parcel);
    }

    @Override
    public void verifyCorrupted(InFlightMessage parcel) {}

    @Override
    public boolean faulty() {
        return false;
    }
}
