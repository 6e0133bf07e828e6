package io.pbft.simulator.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.core.AgreedReply;
import io.pbft.client.core.CallFailure;
import io.pbft.client.core.Effect;
import io.pbft.client.core.Input;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Message;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.check.RunCheckers;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.world.InFlightMessage;
import io.pbft.simulator.world.SimNetwork;
import java.util.ArrayList;
import java.util.List;

/** Runs a cluster across regions, and one client that writes at a fixed rate. */
public final class DistantLoad implements SimNetwork.Endpoint, ClientProcess.Callbacks {
    private final List<ReplicaNode> replicas = new ArrayList<>();
    private final World world;
    private final RunCheckers checks;
    private final NodeId node;
    private final ClientProcess client;
    private final int endpoint;
    private final List<Long> submittedMicros = new ArrayList<>();
    private final List<Long> latenciesMillis = new ArrayList<>();

    public DistantLoad(SimOptions options, int clientRegion) {
        world = new World(options, false);
        checks = new RunCheckers(world, replicas::get);
        for (int id = 0; id < world.options().replicas(); id++) {
            replicas.add(new ReplicaNode(world, id, false, world.takeSealer(NodeId.replica(id)), true, checks));
        }
        node = NodeId.client(clientRegion);
        client = new ClientProcess(world, node, name(), world.takeKey(node), checks, this);
        endpoint = world.network().addEndpoint(this);
        replicas.forEach(replica -> replica.start(false));
        client.openSession();
        tick();
        // Let the nodes measure their round trips and open the session.
        while (world.now() < 1_000_000) {
            world.eventQueue().runNextEvent();
        }
    }

    private void tick() {
        client.step(new Input.Tick());
        world.eventQueue().scheduleAfter(world.options().parameters().tickMillis() * 1_000L, this::tick);
    }

    /** Submits the writes, waits for all replies, and returns the sorted latencies in virtual milliseconds. */
    public List<Long> write(int count, int perSecond) {
        latenciesMillis.clear();
        for (int i = 0; i < count; i++) {
            world.eventQueue().scheduleAfter(i * 1_000_000L / perSecond, this::submit);
        }
        long deadline = world.now() + (count / perSecond + 30) * 1_000_000L;
        while (latenciesMillis.size() < count && world.now() < deadline) {
            world.eventQueue().runNextEvent();
        }
        assertThat(checks.findings().violations()).isEmpty();
        assertThat(latenciesMillis).hasSize(count);
        return latenciesMillis.stream().sorted().toList();
    }

    private void submit() {
        Call call = new Call(submittedMicros.size(), "put", "key", "value", "");
        Bytes operation = call.encode();
        submittedMicros.add(world.now());
        checks.onCallInvoked(node.index(), true, call, operation, false);
        client.step(new Input.Submit(call.number(), operation));
    }

    @Override
    public void onReply(long ticket, AgreedReply reply) {
        latenciesMillis.add((world.now() - submittedMicros.get((int) ticket)) / 1_000);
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
        return "client";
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
