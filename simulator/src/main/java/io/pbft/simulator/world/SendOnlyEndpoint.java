package io.pbft.simulator.world;

import io.pbft.protocol.NodeId;

/** An endpoint that sends messages in the name of a node and receives none. */
public record SendOnlyEndpoint(NodeId node, String name, boolean faulty) implements SimNetwork.Endpoint {
    @Override
    public boolean isReachableFrom(int from, long now) {
        return false;
    }

    @Override
    public void deliver(InFlightMessage parcel) {
        throw new IllegalStateException(name + " receives no messages");
    }

    @Override
    public void verifyCorrupted(InFlightMessage parcel) {
        deliver(parcel);
    }
}
