package io.pbft.simulator.attack;

import io.pbft.simulator.OptionError;
import io.pbft.simulator.world.SplitMix64;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The parameters of one attack. The text form lists those that differ from their defaults: {@code hold=60,mute=1}. */
public final class AttackPlan {
    /** Each parameter has a maximum, and the values that a search tries. The first of these is the default. */
    enum Parameter {
        /** The ID of the Byzantine replica. */
        REPLICA(3, 0, 0, 0, 1, 2, 3),
        /** The cluster's preferred primary, or 4 for none. */
        PREFERRED(4, 4, 4, 4, 0, 1, 2, 3),
        /** The region of the correct client. */
        SITE(3, 0, 1, 2, 3),
        /** The milliseconds between two writes of the correct client. */
        INTERVAL(10_000, 100, 100, 50, 20),
        /** The milliseconds by which the primary delays a request after a backup has forwarded it. */
        HOLD(60_000, 0, 30, 40, 50, 60, 70, 90, 120, 160, 240, 320, 400, 480, 560, 950, 1_900, 3_800),
        /** The primary triples the hold for this many milliseconds at first, in order to raise the client's tolerance. */
        OPENING(600_000, 0, 0, 0, 1_800, 2_600),
        /** The primary delays the request (0), its PRE-PREPARE (1), or the votes that two backups need (2). */
        DELAYED(2, 0, 1, 2),
        /** The primary delays only one in this many requests. */
        EVERY(1_000, 1, 1, 2, 5, 16),
        /** If not 0, the primary delays requests only during the first half second of each period of this many seconds. */
        PERIOD(3_600, 0, 0, 2, 20, 120),
        /** The milliseconds by which the replica delays its NEW-VIEW. */
        NEW_VIEW(60_000, 0, 950),
        /** The ordinal of the {@link Adversary.FalseStatus} that the replica sends as a backup. */
        STATUS(5, 0, 1, 2, 3, 4, 5),
        /** If 1, the replica sends no replies and no CHECKPOINTs, and does not vote as a backup. */
        MUTE(1, 0, 1),
        /** If 1, the primary sends nothing to one backup. */
        STARVE(1, 0, 0, 1),
        /** If 1, the primary relays each delayed request to the backups before its client does. */
        RELAY(1, 0, 0, 1),
        /** The number of colluding client keys. */
        CLIENTS(64, 0, 1, 4, 16, 16, 64),
        /** The milliseconds between two bursts of a colluding client. */
        BURST_INTERVAL(60_000, 200, 20, 60, 1_000),
        /** The requests in a burst. */
        BURST(2_000, 1, 1, 4, 12, 64),
        /** The operations in each of those requests. */
        OPERATIONS(1_024, 1, 1, 16),
        /** The padding of each of those operations. */
        BYTES(200_000, 0, 0, 6_000, 6_000, 60_000, 70_000),
        /**
         * Colluding clients send to the primary (0), to all replicas (1), the lowest (2) or highest (3) request of a burst
         * only to the backups, or different requests to each replica (4).
         */
        ROUTE(4, 0, 1, 2, 3, 4),
        /** If 1, colluding clients repeat the same requests, which are beyond their window. */
        REJECTED(1, 0, 0, 1),
        /** The milliseconds that a correct replica needs for a batch with an operation of the first colluding client. */
        COST(60_000, 0),
        /** If 1, that time is spent in counted code, so that the replicas pace the client. */
        COUNTED(1, 0),
        /** The percentage by which replica 0 needs longer for such a batch, and for writing a checkpoint. */
        SLOWER(1_000, 0),
        /** The milliseconds that a correct replica needs to write a checkpoint. */
        DISK(60_000, 0),
        /** If not 0, an administrator repeats a jar change at this interval in milliseconds. Each needs a checkpoint. */
        JAR_CHANGES(3_600_000, 0),
        /** The primary commits a jar change without one backup, and then sends nothing for this many milliseconds. */
        STALL(60_000, 0),
        /** If 1, the other two backups take turns to receive the primary's CHECKPOINT during such a stall. */
        ALTERNATE(1, 0),
        /** The milliseconds by which one replica starts after its peers. */
        LATE(600_000, 0),
        /** The ID of that replica. */
        LATE_REPLICA(3, 0);

        private final int max;

        @SuppressWarnings("ImmutableEnumChecker") // The array is never modified.
        private final int[] candidates;

        Parameter(int max, int... candidates) {
            this.max = max;
            this.candidates = candidates;
        }

        private int pick(long bits) {
            return candidates[Math.floorMod(bits, candidates.length)];
        }

        private int min() {
            return Arrays.stream(candidates).min().orElseThrow() > 0 ? 1 : 0;
        }

        private String label() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    /** Plans that make the backups extend a timer or excuse a delay. The table in spec/timing.md assigns them to its rows. */
    static final List<String> EXCUSES = List.of(
            "jar-changes=100,stall=300",
            "jar-changes=100,stall=300,alternate=1",
            "disk=20,jar-changes=20,stall=60",
            "late=2900",
            "starve=1",
            "interval=20,disk=300,late=12000,late-replica=3",
            "replica=1,preferred=1,new-view=1900,status=2",
            "interval=20,clients=1,burst-interval=250,operations=5,bytes=200000,disk=8000",
            "interval=10,disk=3000",
            "interval=500,clients=1,burst-interval=150,operations=5,bytes=200000,route=1",
            "clients=1,burst-interval=1200,cost=300",
            "clients=1,burst-interval=400,route=1,cost=100,counted=1",
            "delayed=2,mute=1",
            "clients=16,burst-interval=60,bytes=6000",
            "clients=4,bytes=70000,route=1",
            "clients=1,burst=64,route=3",
            "interval=10,opening=1800",
            "replica=1,status=3,clients=1,burst-interval=400,cost=30,slower=1000");

    private final Map<Parameter, Integer> values = new EnumMap<>(Parameter.class);

    private AttackPlan() {
        for (Parameter parameter : Parameter.values()) {
            values.put(parameter, parameter.candidates[0]);
        }
    }

    /** Returns a random plan. */
    public static AttackPlan generate(long seed) {
        AttackPlan plan = new AttackPlan();
        plan.values.replaceAll((parameter, unused) ->
                parameter.pick(SplitMix64.mix(seed, parameter.label().hashCode())));
        return plan.limitLoad();
    }

    /** Returns a plan that holds every request for most of the bound, behind the highest load of a random shape. */
    static AttackPlan generateLoad(long seed) {
        AttackPlan plan = new AttackPlan();
        Stream.of(Parameter.CLIENTS, Parameter.BYTES)
                .forEach(load -> plan.values.put(load, generate(seed).get(load)));
        plan.values.put(Parameter.BURST_INTERVAL, 20);
        long boundMillis = AttackRun.LAN_BOUND_MILLIS + plan.loadMillis(0);
        plan.values.put(Parameter.HOLD, (int) Math.min(3_800, boundMillis * (seed % 4 == 0 ? 2 : 4) / 5));
        return plan.limitLoad();
    }

    /** Returns a random plan with an expensive client. That is rare, because it raises the bound to many seconds. */
    static AttackPlan generateCostly(long seed) {
        AttackPlan plan = generate(seed);
        plan.values.merge(Parameter.CLIENTS, 1, Math::max);
        plan.values.put(Parameter.COST, List.of(30, 300, 2_000).get(Math.floorMod(seed, 3)));
        plan.values.put(Parameter.SLOWER, List.of(0, 50, 190).get(Math.floorMod(seed / 3, 3)));
        return plan.limitLoad();
    }

    /** Returns one of the {@link #EXCUSES} with a random hold and stall. Consecutive seeds use all of them in turn. */
    static AttackPlan generateExcused(long seed) {
        AttackPlan plan = parse(EXCUSES.get(Math.floorMod(seed, EXCUSES.size())));
        int stall = plan.get(Parameter.STALL) * (50 + Math.floorMod(SplitMix64.mix(seed), 201)) / 100;
        plan.values.put(Parameter.STALL, stall);
        plan.values.put(Parameter.HOLD, stall > 0 ? 0 : generate(seed).get(Parameter.HOLD));
        return plan;
    }

    /** Keeps a trial cheap, with at most 333 requests and 2 MB per second. */
    private AttackPlan limitLoad() {
        if (get(Parameter.BYTES) > 0 || get(Parameter.COST) > 0) {
            values.putAll(Map.of(Parameter.BURST, 1, Parameter.OPERATIONS, 1));
        }
        int millis = get(Parameter.CLIENTS) * Math.max(3 * get(Parameter.BURST), get(Parameter.BYTES) / 2_000);
        values.merge(Parameter.BURST_INTERVAL, Math.max(millis, 4 * get(Parameter.COST)), Math::max);
        return this;
    }

    /** Returns the time that the colluding clients add to the published bound, see spec/timing.md. */
    long loadMillis(long roundTripMillis) {
        double bytes = (double) get(Parameter.OPERATIONS) * get(Parameter.BYTES);
        // A full batch earns four round trips, and each 16 KiB one more.
        double millisPerMib = (bytes > 64 << 10 ? 510 : 10) + (4 + 64) * roundTripMillis;
        double turnMillis =
                (10 + 4 * roundTripMillis) * get(Parameter.OPERATIONS) / 2_000.0 + millisPerMib * bytes / (1 << 20);
        double roundMillis = get(Parameter.CLIENTS) * (1 + 4 * turnMillis)
                + Math.min(1, get(Parameter.CLIENTS)) * 12 * get(Parameter.COST)
                + 12 * (get(Parameter.DISK) + Math.min(1, get(Parameter.JAR_CHANGES)) * roundTripMillis);
        return roundMillis <= (get(Parameter.INTERVAL) >= 100 ? 20 : 5) ? 0 : Math.round(20 * roundMillis);
    }

    /** Returns a similar plan. About two parameters are drawn again, and the hold changes by up to a quarter. */
    AttackPlan mutate(long seed) {
        AttackPlan plan = new AttackPlan();
        plan.values.replaceAll((parameter, unused) -> {
            long bits = SplitMix64.mix(seed, parameter.label().hashCode(), 1);
            return Math.floorMod(bits >> 32, 8) == 0 ? parameter.pick(bits) : get(parameter);
        });
        plan.values.put(
                Parameter.HOLD, plan.get(Parameter.HOLD) * (75 + Math.floorMod(SplitMix64.mix(seed), 51)) / 100);
        return plan.limitLoad();
    }

    /**
     * Parses the text form.
     *
     * @throws OptionError if a parameter is unknown or out of range
     */
    public static AttackPlan parse(String text) {
        AttackPlan plan = new AttackPlan();
        for (String item : text.split(",", -1)) {
            String[] words = item.split("=", 2);
            Parameter parameter = Arrays.stream(Parameter.values())
                    .filter(known -> words.length == 2 && known.label().equals(words[0]))
                    .findFirst()
                    .orElseThrow(
                            () -> new OptionError("--plan", "NAME=NUMBER with one of the names " + labels(), item));
            int value = words[1].matches("[0-9]{1,9}") ? Integer.parseInt(words[1]) : -1;
            if (value < parameter.min() || value > parameter.max) {
                throw new OptionError("--plan", words[0] + " from " + parameter.min() + " to " + parameter.max, item);
            }
            plan.values.put(parameter, value);
        }
        return plan;
    }

    private static String labels() {
        return Arrays.stream(Parameter.values()).map(Parameter::label).collect(Collectors.joining(", "));
    }

    /** Returns whether the first primary is correct, keeps up with its backups, and has no reason to resign. */
    boolean mustKeepFirstPrimary() {
        boolean requestsViewChange = get(Parameter.STATUS) == 2;
        boolean isTooSlow =
                get(Parameter.SLOWER) >= 200 || (get(Parameter.LATE) > 0 && get(Parameter.LATE_REPLICA) == 0);
        return get(Parameter.REPLICA) != 0 && get(Parameter.PREFERRED) % 4 == 0 && !requestsViewChange && !isTooSlow;
    }

    /** Returns the duration of an expensive batch. */
    long costMillis(int replica) {
        return scaled(Parameter.COST, replica);
    }

    long diskMillis(int replica) {
        return scaled(Parameter.DISK, replica);
    }

    private long scaled(Parameter millis, int replica) {
        return get(millis) * (100L + (replica == 0 ? get(Parameter.SLOWER) : 0)) / 100;
    }

    int get(Parameter parameter) {
        return values.getOrDefault(parameter, 0);
    }

    @Override
    public String toString() {
        return Arrays.stream(Parameter.values())
                .filter(parameter -> parameter == Parameter.REPLICA || get(parameter) != parameter.candidates[0])
                .map(parameter -> parameter.label() + "=" + get(parameter))
                .collect(Collectors.joining(","));
    }
}
