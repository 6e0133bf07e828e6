package io.pbft.simulator.node;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.client.Request;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.world.InFlightMessage;
import io.pbft.simulator.world.SimNetwork;
import java.util.List;
import java.util.Optional;

/**
 * An attacker that sends requests with a client's leaked former key until the last fault ends. A replica that has not
 * yet applied the key rotation accepts the connection, but none of the requests may ever execute. Not thread-safe.
 */
public final class ClientKeyThief implements SimNetwork.Endpoint {
    private static final long REQUEST_INTERVAL_MICROS = 40_000;

    /** The offset that makes its operation numbers unique. */
    private static final long OPERATION_NUMBER_OFFSET = 3_000_000_000L;

    private final World world;
    private final ClientNode victim;
    private final NodeKey unregisteredKey;
    private final int endpoint;
    private long requestCount;

    public ClientKeyThief(World world, ClientNode victim) {
        this.world = world;
        this.victim = victim;
        this.unregisteredKey = world.newKey(victim.node());
        this.endpoint = world.network().addEndpoint(this);
    }

    /** Returns the most recently leaked key. */
    private Optional<NodeKey> stolenKey() {
        List<NodeKey> leaked = world.leakedKeys(victim.node());
        return leaked.isEmpty() ? Optional.empty() : Optional.of(leaked.get(leaked.size() - 1));
    }

    @Override
    public NodeId node() {
        return victim.node();
    }

    @Override
    public String name() {
        return "thief-" + victim.index();
    }

    @Override
    public boolean faulty() {
        return true;
    }

    @Override
    public Optional<PublicKey> connectionKey() {
        return Optional.of(stolenKey().orElse(unregisteredKey).publicKey());
    }

    @Override
    public boolean isReachableFrom(int from, long now) {
        return false;
    }

    @Override
    public void deliver(InFlightMessage parcel) {
        throw new IllegalStateException("nothing is sent to a thief");
    }

    @Override
    public void verifyCorrupted(InFlightMessage parcel) {
        deliver(parcel);
    }

    public void start() {
        world.eventQueue().scheduleAfter(REQUEST_INTERVAL_MICROS, () -> {
            stolenKey().ifPresent(this::sendRequest);
            if (world.now() < world.options().faultsEndMicros()) {
                start();
            }
        });
    }

    private void sendRequest(NodeKey key) {
        requestCount++;
        Call call =
                new Call(-OPERATION_NUMBER_OFFSET - requestCount * 1_000 - victim.index(), "put", "k0", "stolen", "");
        long epoch = (World.START_WALL_MILLIS + world.now() / 1_000) << 20;
        Message request = key.sealer()
                .seal(new Request(victim.index(), epoch, 1, 1, -1, List.of(call.encode())))
                .message();
        for (int to = 0; to < world.options().replicas(); to++) {
            world.network().send(endpoint, NodeId.replica(to), request, 0);
        }
    }
}
