package io.pbft.simulator.junit;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Tables;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The jars that each replica of one run holds, and a record of the version that ran each call. The record is compared with
 * the versions that follow from the agreed log (rule: agreed code). Not thread-safe.
 */
final class JarRollout {
    /** @param position identifies an ordered operation, and is empty for a query */
    private record Execution(String replica, long seq, Optional<Bytes> position, int version) {}

    private final JarSeries series;
    private final List<PinnedJar> jars;
    private final Map<String, JarStore> stores = new TreeMap<>();
    private final List<Execution> executions = new ArrayList<>();

    /** The agreed version after each sequence number at which it changes. */
    private final TreeMap<Long, Integer> versionAfterSeq = new TreeMap<>();

    /** The agreed versions of each operation. A Byzantine client can repeat one on both sides of an activation. */
    private final Map<Bytes, List<Integer>> versionsByPosition = new TreeMap<>();

    /** The version whose code ran since {@link #beginCall} was called, or 0. */
    private int versionThatRan;

    JarRollout(JarSeries series) {
        this.series = series;
        this.jars = series.jars().stream()
                .map(jar -> PinnedJar.of(series.service(), jar.version().version(), () -> new ObservedProvider(jar)))
                .toList();
        versionAfterSeq.put(0L, series.firstVersion());
    }

    List<JarVersion> versions() {
        return jars.stream().map(PinnedJar::version).toList();
    }

    /** Twins share a store, which also survives the loss of the replica's data. */
    private JarStore store(String replica) {
        return stores.computeIfAbsent(
                replica.replace("'", ""), name -> JarStore.of().add(jars.get(0)));
    }

    void install(String replica) {
        jars.forEach(store(replica)::add);
    }

    StateMachine newMachine(String replica) {
        return Services.of(new KvStateMachine()).withJars(store(replica));
    }

    void beginCall() {
        versionThatRan = 0;
    }

    /** Returns the version that ran the last call. If the call did not reach the service, any version gives its result. */
    int recordVersionThatRan(String replica, boolean correct, long seq, Optional<Bytes> position) {
        int version = versionThatRan;
        if (version > 0 && correct) {
            executions.add(new Execution(replica, seq, position, version));
        }
        return version > 0 ? version : series.firstVersion();
    }

    /** Returns the version that the replay has reached. */
    int agreedVersion() {
        return versionAfterSeq.lastEntry().getValue();
    }

    void onReplayedActivation(long seq) {
        versionAfterSeq.put(seq, agreedVersion() + 1);
    }

    void onReplayedOperation(Bytes position) {
        versionsByPosition.computeIfAbsent(position, none -> new ArrayList<>()).add(agreedVersion());
    }

    /** Describes the first call that ran on a version other than the agreed one. Call it after the replay. */
    Optional<String> findWrongVersion() {
        for (Execution execution : executions) {
            List<Integer> agreed = execution
                    .position()
                    .map(versionsByPosition::get)
                    .orElseGet(() ->
                            List.of(versionAfterSeq.floorEntry(execution.seq()).getValue()));
            if (!agreed.contains(execution.version())) {
                return Optional.of(execution.replica() + " ran version " + execution.version() + " at sequence number "
                        + execution.seq() + ", but the agreed state names version " + agreed.get(0));
            }
        }
        return Optional.empty();
    }

    /** Loads a jar as a replica does, and notes when its code runs. */
    private final class ObservedProvider implements ServiceProvider {
        private final int version;
        private final ServiceProvider provider;

        ObservedProvider(PinnedJar jar) {
            this.version = jar.version().version();
            this.provider = jar.newProvider();
        }

        @Override
        public String name() {
            return provider.name();
        }

        @Override
        public void migrate(State state) {
            provider.migrate(state);
        }

        @Override
        public Tables tables() {
            // The background work on tables bypasses the state machine.
            versionThatRan = version;
            return provider.tables();
        }

        @Override
        public Optional<TypedService> typedService() {
            return provider.typedService();
        }

        @Override
        public StateMachine create() {
            StateMachine machine = provider.create();
            return new StateMachine() {
                @Override
                public Bytes apply(Operation operation, State state) {
                    versionThatRan = version;
                    return machine.apply(operation, state);
                }

                @Override
                public Bytes query(Operation operation, StateView state) {
                    versionThatRan = version;
                    return machine.query(operation, state);
                }

                @Override
                public boolean checksPermissions() {
                    return machine.checksPermissions();
                }

                @Override
                public List<VersionedService> versionedServices() {
                    return machine.versionedServices();
                }
            };
        }
    }
}
