package io.pbft.spring.website;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.observation.ObservationRegistry;
import io.micrometer.observation.ObservationTextPublisher;
import io.pbft.client.PbftClient;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.testing.ClusterExtension;
import io.pbft.testing.TestCluster;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.stereotype.Service;

/** Runs a typical Spring Boot application against a real cluster. */
@Timeout(120)
class ApplicationTest {
    private static final List<String> OBSERVED = new CopyOnWriteArrayList<>();

    @RegisterExtension
    final ClusterExtension extension = ClusterExtension.of(KvStateMachine::new);

    /** A page that counts its visits. */
    @Service
    static class Visits {
        private final KvClient kv;

        Visits(PbftClient client) {
            kv = new KvClient(client);
        }

        long visit() {
            return kv.increment(Bytes.utf8("visits"), 1);
        }
    }

    @SpringBootApplication
    static class Website {
        @Bean
        ObservationRegistry observations() {
            ObservationRegistry registry = ObservationRegistry.create();
            registry.observationConfig().observationHandler(new ObservationTextPublisher(OBSERVED::add));
            return registry;
        }

        @Bean
        StateMachine service() {
            return new KvStateMachine();
        }
    }

    private static ConfigurableApplicationContext start(TestCluster cluster, String... more) {
        SpringApplication website = new SpringApplication(Website.class);
        String[] arguments = List.of(more).toArray(new String[more.length + 2]);
        arguments[more.length] = "--pbft.directory=" + cluster.directory();
        arguments[more.length + 1] = "--spring.main.banner-mode=off";
        return website.run(arguments);
    }

    @Test
    void serviceBeanCallsTheClusterAndIsObserved(TestCluster cluster) {
        try (ConfigurableApplicationContext website = start(cluster)) {
            assertThat(website.getBean(Visits.class).visit()).isEqualTo(1);
            assertThat(website.getBean(Visits.class).visit()).isEqualTo(2);
            assertThat(website.getBeansOfType(ReplicaServer.class)).isEmpty();
        }
        assertThat(OBSERVED).anyMatch(event -> event.contains("START") && event.contains("pbft.request"));
    }

    @Test
    @Tag("slow")
    void aReplicaRunsInTheApplication(TestCluster cluster) {
        cluster.stop(3);
        try (ConfigurableApplicationContext website = start(cluster, "--pbft.replica=3")) {
            cluster.stop(0);
            // With replica 0 stopped, every quorum includes the application's replica.
            assertThat(website.getBean(Visits.class).visit()).isEqualTo(1);
            assertThat(website.getBean(ReplicaServer.class).status().id()).isEqualTo(3);
        }
    }
}
