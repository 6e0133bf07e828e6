package io.pbft.simulator.workload;

import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.Services;
import java.util.List;
import java.util.Optional;

/** Adds a pinned jar to an application. No client calls the jar, but replicas must confirm the outcome of every batch. */
public record UnusedJarApplication(Application inner) implements Application {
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

    @Override
    public StateMachine newMachine(String node, boolean correct) {
        return Services.of(inner.newMachine(node, correct))
                .withJars(JarStore.of().add(JAR));
    }

    @Override
    public List<JarVersion> jars() {
        return List.of(JAR.version());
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
