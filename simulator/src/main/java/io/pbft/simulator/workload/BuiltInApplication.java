package io.pbft.simulator.workload;

import io.pbft.replica.StateMachine;
import io.pbft.simulator.Workload;
import io.pbft.simulator.world.DecisionKind;
import io.pbft.simulator.world.Keyed;
import io.pbft.simulator.world.Mix;
import java.util.Optional;

/** The simulator's built-in application, which runs the operations of a {@link Workload} on a {@link WorkloadMachine}. */
public final class BuiltInApplication implements Application {
    private static final int KEYS = 5;

    /** The maximum number of entries that one {@link Workload#BULK} operation writes. */
    private static final int ENTRIES_MAX = 400;

    private final Workload workload;
    private final double readShare;
    private final Keyed keyedRandom;
    private final int lastVersion;

    public BuiltInApplication(Workload workload, double readShare, Keyed keyedRandom) {
        this(workload, readShare, keyedRandom, 0);
    }

    /** @param lastVersion the highest of the application's {@link WorkloadVersions}, or 0 if it has none */
    public BuiltInApplication(Workload workload, double readShare, Keyed keyedRandom, int lastVersion) {
        this.lastVersion = lastVersion;
        this.workload = workload;
        this.readShare = readShare;
        this.keyedRandom = keyedRandom;
    }

    @Override
    public StateMachine machine(String node, boolean correct) {
        return lastVersion > 0 ? WorkloadVersions.machine(lastVersion) : new WorkloadMachine();
    }

    @Override
    public Optional<Specification> specification() {
        return Optional.empty();
    }

    @Override
    public Call call(long number) {
        String key = "k" + keyedRandom.between(DecisionKind.WORKLOAD, number, 1, 0, KEYS - 1);
        if (keyedRandom.randomFraction(DecisionKind.WORKLOAD, number, 2) < readShare) {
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
        return (keyedRandom.randomBits(DecisionKind.WORKLOAD, number, 3) & 3) != 0;
    }

    private Call bulkCall(long number, String key) {
        long entries = keyedRandom.between(DecisionKind.WORKLOAD, number, 6, 1, ENTRIES_MAX);
        return keyedRandom.between(DecisionKind.WORKLOAD, number, 4, 0, 99) < 60
                ? new Call(number, "load", key, Long.toString(entries), "")
                : new Call(number, "delete", key, "", "");
    }

    private Call kvCall(long number, String key) {
        long choice = keyedRandom.between(DecisionKind.WORKLOAD, number, 4, 0, 99);
        if (choice < 50) {
            return new Call(number, "put", key, "v" + number, "");
        } else if (choice < 65) {
            return new Call(number, "delete", key, "", "");
        } else if (choice < 80) {
            long guess = Math.floorMod(Mix.mix(number), Math.max(1, number));
            return new Call(number, "cas", key, "v" + guess, "v" + number);
        }
        return new Call(number, "add", key, "1", "");
    }
}
