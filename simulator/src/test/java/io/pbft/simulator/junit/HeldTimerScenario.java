package io.pbft.simulator.junit;

import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Rejection;
import io.pbft.protocol.service.TypedOperation;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Index;
import io.pbft.replica.table.Table;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/** An upgrade adds an index that the first of two timers needs, and a backup restarts (rule: held timers). */
public final class HeldTimerScenario extends TypedService {
    record Lot(int id) {}

    record Bid() implements Command<Boolean> {}

    record Award() {}

    record Lapse() {}

    private static final Index<Lot> BY_ID = Index.of("id", Integer.class, Lot::id);
    private static final Table<Integer, Lot> PLAIN = Table.of("lots", Lot.class, Integer.class, Lot::id);
    private static final Table<Integer, Lot> INDEXED = Table.of("lots", Lot.class, Integer.class, Lot::id, BY_ID);

    /** @param seen collects the results of the timers on all replicas, in the order of their first occurrence */
    private HeldTimerScenario(int version, Set<String> seen) {
        super("auction", version == 1 ? PLAIN : INDEXED);
        onCommand(Bid.class, (bid, tx) -> true);
        onTimer(Lapse.class, (lapse, tx) -> seen.add("lapse"));
        onTimer(Award.class, (award, tx) -> {
            try {
                INDEXED.rowsBy(BY_ID, 1).list(tx);
                seen.add("award");
            } catch (Rejection e) {
                seen.add(e.code());
                throw e;
            }
        });
        if (version == 2) {
            onMigration(2, tx -> {
                // The activation would index a smaller table itself.
                IntStream.range(0, 2_100).forEach(id -> PLAIN.put(tx, new Lot(id)));
                tx.setTimer("award", tx.now(), new Award());
                tx.setTimer("lapse", tx.now().plusMillis(1), new Lapse());
            });
        }
    }

    @Override
    protected List<TypedOperation<?>> samples(RandomGenerator random, List<String> organizations) {
        return List.of(new Bid());
    }

    /** Returns the first violation as {@code CHECK: TEXT}, or an empty string. */
    public static String firstViolation(long seed) {
        return firstViolation(
                "--feature-level 6 --clients 1 --ops 12 --think 300ms --crash 1@400ms --restart 1@500ms"
                        + " --parameters checkpointInterval=2,window=16 --seed " + seed,
                false);
    }

    /** Like {@link #firstViolation(long)}, with a light client for even seeds, and otherwise busy ones (rule: table pace). */
    public static String firstPaceViolation(long seed) {
        String load = seed % 2 == 0 ? "--clients 1 --ops 10 --think 40ms" : "--clients 3 --ops 36 --think 1ms";
        return firstViolation(
                load + " --feature-level 8 --read-share 0 --latency 5ms..6ms" + " --parameters ledger=1 --seed " + seed,
                false);
    }

    static String firstViolation(String faults, boolean changesView) {
        Set<String> seen = new LinkedHashSet<>();
        String options = faults + " --administrators 1 --activate-version 2@100ms";
        SimResult result = SimulatedCluster.ofJars(
                        PinnedJar.of("auction", 1, () -> new HeldTimerScenario(1, seen)),
                        PinnedJar.of("auction", 2, () -> new HeldTimerScenario(2, seen)))
                .run(SimOptions.parse(List.of(options.split(" "))));
        if (!result.violations().isEmpty()) {
            return result.violations().get(0).check().label() + ": "
                    + result.violations().get(0).text();
        }
        if (!List.copyOf(seen).equals(List.of("INDEX_BUILDING", "award", "lapse"))) {
            return "validity: the timers ran in the order " + seen;
        }
        return result.highestView() > 0 == changesView ? "" : "calm: the run ended in view " + result.highestView();
    }
}
