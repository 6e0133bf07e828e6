package io.pbft.simulator.node;

import io.pbft.simulator.SimOptions;
import io.pbft.simulator.world.RandomDecisionKind;

/** A replica's clock, with a configurable offset, drift and steps. Not thread-safe. */
final class NodeClock {
    private final World world;
    private final int replica;
    private final int endpoint;

    NodeClock(World world, int replica, int endpoint) {
        this.world = world;
        this.replica = replica;
        this.endpoint = endpoint;
    }

    /** Returns the drift in parts per million. A positive value means that the clock runs fast. */
    private long driftPpm() {
        int max = world.options().clocks().driftPpm();
        return max == 0 ? 0 : world.keyedRandom().randomBetween(RandomDecisionKind.LATENCY, ~endpoint, 0, -max, max);
    }

    long tickIntervalMicros() {
        long nominal = world.options().parameters().tickMillis() * 1_000L;
        return nominal - nominal * driftPpm() / 1_000_000;
    }

    long wallMillis() {
        SimOptions options = world.options();
        long passed = world.now() + world.now() * driftPpm() / 1_000_000;
        return World.START_WALL_MILLIS + options.clockAheadMillis(replica, world.now()) + passed / 1_000;
    }
}
