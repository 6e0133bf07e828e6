package io.pbft.compatibility.boot;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.client.PbftClient;
import io.pbft.client.service.ServiceClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.server.ServerOptions;
import io.pbft.replica.service.TypedStateMachine;
import io.pbft.testing.TestCluster;
import java.time.Instant;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.actuate.health.HealthEndpoint;
import org.springframework.boot.actuate.health.Status;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;

@Timeout(120)
class SpringBoot3Test {
    private static final Service<Note, String> ECHO =
            Service.of(Format.canonicalJson(Note.class), Format.json(String.class));
    private static final CountDownLatch HALTED = new CountDownLatch(1);

    record Note(Bytes content, Optional<Instant> due, Set<String> tags) {}

    /** Returns the JSON of a note. A fragile instance halts its replica when a note has no tags. */
    static final class Echo extends TypedStateMachine<Note, String> {
        private final boolean fragile;

        Echo(boolean fragile) {
            super(ECHO);
            this.fragile = fragile;
        }

        @Override
        protected String apply(Note note, Operation operation, State state) {
            if (fragile && note.tags().isEmpty()) {
                throw new AssertionError("injected failure");
            }
            return query(note, operation, state);
        }

        @Override
        protected String query(Note note, Operation operation, StateView state) {
            return ECHO.encode(note).toUtf8();
        }
    }

    @SpringBootApplication
    static class Application {
        @Bean
        StateMachine echo() {
            return new Echo(true);
        }

        @Bean
        ServerOptions options() {
            return ServerOptions.DEFAULT.withOnHalt(cause -> HALTED.countDown());
        }
    }

    @Test
    void starterRunsAClientAndAReplicaAndReportsAHalt() throws InterruptedException {
        assertNull(getClass().getResource("/io/netty/channel/IoHandler.class"), "expected Netty 4.1");

        try (TestCluster cluster = TestCluster.start(() -> new Echo(false))) {
            cluster.stop(3);
            try (ConfigurableApplicationContext application = SpringApplication.run(
                    Application.class,
                    "--pbft.directory=" + cluster.directory(),
                    "--pbft.replica=3",
                    "--spring.jmx.enabled=true",
                    "--logging.level.root=ERROR")) {
                ServiceClient<Note, String> echo = new ServiceClient<>(application.getBean(PbftClient.class), ECHO);
                HealthEndpoint health = application.getBean(HealthEndpoint.class);

                assertEquals(
                        "{\"content\":\"aw==\",\"due\":\"1970-01-01T00:00:00Z\",\"tags\":[\"a\",\"b\"]}",
                        echo.call(new Note(Bytes.utf8("k"), Optional.of(Instant.EPOCH), Set.of("b", "a"))));
                assertEquals(Status.UP, health.health().getStatus());

                echo.call(new Note(Bytes.EMPTY, Optional.empty(), Set.of()));
                HALTED.await();
                assertEquals(Status.DOWN, health.health().getStatus());
            }
        }
    }
}
