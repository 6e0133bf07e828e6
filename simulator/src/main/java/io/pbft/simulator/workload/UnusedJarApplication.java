package io.pbft.simulator.workload;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.Layer;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.Services;
import java.util.List;
import java.util.Optional;

/**
 * Adds a pinned jar that no client calls to an application.
 *
 * @param isActive whether the genesis activates the jar, so that replicas must confirm the outcome of every batch
 */
public record UnusedJarApplication(Application inner, boolean isActive) implements Application {
    private static final String SERVICE = "unused";
    private static final PinnedJar JAR = PinnedJar.of(SERVICE, 1, () -> new ServiceProvider() {
        @Override
        public String name() {
            return SERVICE;
        }

        @Override
        public StateMachine create() {
            return new WorkloadMachine();
        }
    });

    public UnusedJarApplication(Application inner) {
        this(inner, true);
    }

    public static JarVersion jar() {
        return JAR.version();
    }

    @Override
    public StateMachine newMachine(String node, boolean correct) {
        StateMachine machine = inner.newMachine(node, correct);
        return new WithJar(machine, Services.of(machine).withJars(JarStore.of().add(JAR)));
    }

    /** Bypasses {@link Services} for calls, because it would hide the keys of the application's layers. */
    private record WithJar(StateMachine application, StateMachine inner) implements Layer {
        @Override
        public Bytes apply(Operation operation, State state) {
            return application.apply(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return application.query(operation, state);
        }

        @Override
        public List<VersionedService> versionedServices() {
            return application.versionedServices();
        }
    }

    @Override
    public List<JarVersion> jars() {
        return isActive ? List.of(jar()) : List.of();
    }

    @Override
    public Call generateCall(long number) {
        return inner.generateCall(number);
    }

    @Override
    public boolean isFastRead(long number) {
        return inner.isFastRead(number);
    }

    @Override
    public Optional<Specification> specification() {
        return inner.specification();
    }
}
