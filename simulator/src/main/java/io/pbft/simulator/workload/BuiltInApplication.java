package io.pbft.simulator.workload;

import io.pbft.replica.StateMachine;
import io.pbft.simulator.Workload;
import io.pbft.simulator.world.KeyedRandom;
import io.pbft.simulator.world.RandomDecisionKind;
import io.pbft.simulator.world.SplitMix64;
import java.util.Optional;

/** The simulator's built-in application, which runs the operations of a {@link Workload} on a {@link WorkloadMachine}. */
public final class BuiltInApplication implements Application {
    private static final int KEY_COUNT = 5;

    /** The maximum number of entries that one {@link Workload#BULK} operation writes. */
    private static final int BULK_ENTRIES_MAX = 400;

    private final Workload workload;
    private final double readShare;
    private final KeyedRandom keyedRandom;
    private final int highestVersion;

    public BuiltInApplication(Workload workload, double readShare, KeyedRandom keyedRandom) {
        this(workload, readShare, keyedRandom, 0);
    }

    /** @param highestVersion the highest of the application's {@link WorkloadVersions}, or 0 if it has none */
    public BuiltInApplication(Workload workload, double readShare, KeyedRandom keyedRandom, int highestVersion) {
        this.highestVersion = highestVersion;
        this.workload = workload;
        this.readShare = readShare;
        this.keyedRandom = keyedRandom;
    }

    @Override
    public StateMachine newMachine(String node, boolean correct) {
        return highestVersion > 0 ? WorkloadVersions.machine(highestVersion) : new WorkloadMachine();
    }

    @Override
    public Optional<Specification> specification() {
        return Optional.empty();
    }

    @Override
    public Call generateCall(long number) {
        String key = "k" + keyedRandom.randomBetween(RandomDecisionKind.WORKLOAD, number, 1, 0, KEY_COUNT - 1);
        if (keyedRandom.randomFraction(RandomDecisionKind.WORKLOAD, number, 2) < readShare) {
            return new Call(number, "get", key, "", "");
        }
        return switch (workload) {
            case APPEND -> new Call(number, "append", key, "v" + number, "");
            case COUNTER -> new Call(number, "add", key, Long.toString(1 + number % 7), "");
            case KV -> kvCall(number, key);
            case BULK -> bulkCall(number, key);
        };
    }

    @Override
    public boolean isFastRead(long number) {
        return (keyedRandom.randomBits(RandomDecisionKind.WORKLOAD, number, 3) & 3) != 0;
    }

    private Call bulkCall(long number, String key) {
        long entries = keyedRandom.randomBetween(RandomDecisionKind.WORKLOAD, number, 6, 1, BULK_ENTRIES_MAX);
        return keyedRandom.randomBetween(RandomDecisionKind.WORKLOAD, number, 4, 0, 99) < 60
                ? new Call(number, "load", key, Long.toString(entries), "")
                : new Call(number, "delete", key, "", "");
    }

    private Call kvCall(long number, String key) {
        long choice = keyedRandom.randomBetween(RandomDecisionKind.WORKLOAD, number, 4, 0, 99);
        if (choice < 50) {
            return new Call(number, "put", key, "v" + number, "");
        } else if (choice < 65) {
            return new Call(number, "delete", key, "", "");
        } else if (choice < 80) {
            long guess = Math.floorMod(SplitMix64.mix(number), Math.max(1, number));
            return new Call(number, "cas", key, "v" + guess, "v" + number);
        }
        return new Call(number, "add", key, "1", "");
    }
}
