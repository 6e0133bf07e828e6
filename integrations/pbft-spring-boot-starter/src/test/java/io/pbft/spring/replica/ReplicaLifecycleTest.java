package io.pbft.spring.replica;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ServerOptions;
import io.pbft.testing.TestCluster;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.Banner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.availability.ApplicationAvailability;
import org.springframework.boot.availability.LivenessState;
import org.springframework.boot.context.event.ApplicationStartedEvent;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.core.io.DefaultResourceLoader;

@Timeout(120)
class ReplicaLifecycleTest {
    private final CompletableFuture<Throwable> halted = new CompletableFuture<>();
    private final SpringApplication application = new SpringApplication(Application.class);

    @EnableAutoConfiguration
    static class Application {}

    /** Halts its replica at the first operation. */
    private static final class HaltingStateMachine implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            throw new AssertionError("injected failure");
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.EMPTY;
        }
    }

    private ConfigurableApplicationContext startReplica(Path directory) {
        application.setBannerMode(Banner.Mode.OFF);
        application.addInitializers((GenericApplicationContext context) -> {
            context.registerBean(StateMachine.class, HaltingStateMachine::new);
            context.registerBean(ServerOptions.class, () -> ServerOptions.DEFAULT.withOnHalt(halted::complete));
        });
        return application.run("--pbft.directory=" + directory, "--pbft.replica=3");
    }

    private void haltReplica(TestCluster cluster) {
        assertThat(new KvClient(cluster.client()).increment(Bytes.utf8("count"), 1))
                .isEqualTo(1);
        assertThat(halted.join()).hasMessage("injected failure");
    }

    private static LivenessState liveness(ConfigurableApplicationContext context) {
        return context.getBean(ApplicationAvailability.class).getLivenessState();
    }

    private static Health health(ConfigurableApplicationContext context) {
        return context.getBean("pbftReplicaHealthIndicator", HealthIndicator.class)
                .health();
    }

    @Test
    void replicaStartsDespiteLazyInitializationAndReportsItsHalt() {
        application.setLazyInitialization(true);
        try (TestCluster cluster = TestCluster.start(KvStateMachine::new)) {
            cluster.stop(3);
            try (ConfigurableApplicationContext context = startReplica(cluster.directory())) {
                assertThat(context.getBeanFactory().getSingleton("pbftReplica")).isInstanceOf(ReplicaServer.class);
                assertThat(health(context).getStatus()).isEqualTo(Status.UP);
                assertThat(liveness(context)).isEqualTo(LivenessState.CORRECT);

                haltReplica(cluster);

                assertThat(health(context).getStatus()).isEqualTo(Status.DOWN);
                assertThat(health(context).getDetails().get("halted"))
                        .asString()
                        .contains("AssertionError")
                        .doesNotContain("injected failure");
                assertThat(liveness(context)).isEqualTo(LivenessState.BROKEN);
            }
        }
    }

    @Test
    @Tag("slow")
    void haltDuringStartupIsStillReportedAfterStartup() {
        try (TestCluster cluster = TestCluster.start(KvStateMachine::new)) {
            cluster.stop(3);
            application.addListeners(new ApplicationListener<ApplicationStartedEvent>() {
                @Override
                public void onApplicationEvent(ApplicationStartedEvent started) {
                    haltReplica(cluster);
                }
            });
            try (ConfigurableApplicationContext context = startReplica(cluster.directory())) {
                assertThat(liveness(context)).isEqualTo(LivenessState.BROKEN);
            }
        }
    }

    @Test
    void startupFailsIfTheReplicaJarIsMissing(@TempDir Path directory) {
        ClassLoader withoutReplica = new ClassLoader(getClass().getClassLoader()) {
            @Override
            protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
                if (name.startsWith("io.pbft.replica.")) {
                    throw new ClassNotFoundException(name);
                }
                return super.loadClass(name, resolve);
            }
        };
        application.setResourceLoader(new DefaultResourceLoader(withoutReplica));
        application.setLazyInitialization(true);

        assertThatIllegalStateException()
                .isThrownBy(() -> startReplica(directory).close())
                .withMessageStartingWith(
                        "Cannot start replica 3 because io.pbft:pbft-replica is not on the class path.");
    }
}
