package io.pbft.cli.service;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.ServerOptions;
import io.pbft.replica.service.Bundles;
import io.pbft.replica.service.Services;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs an embedded service whose results depend on its machine, as they would if it read the clock. */
@Tag("slow")
@Timeout(120)
class EmbeddedOutcomesTest {
    private static final Bytes CALL = Service.prefix("stamp");

    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path dir;

    @Test
    void acknowledgedResultSurvivesARestartOfAllReplicas() {
        init();
        assertResultSurvivesARestart();
    }

    @Test
    void existingClusterTurnsOnTheConfirmation() throws IOException {
        init();
        ClusterFixture.lowerGeneration(dir, 6);
        start(id -> "earlier");
        call();
        assertThat(CommandRun.of("upgrade", "activate", "--dir", dir, "--service", "pbft-outcomes=2", "--dry-run")
                        .err())
                .contains("lacks feature level 7");

        assertThat(run("upgrade", "activate", "--dir", dir, "--latest"))
                .contains(
                        "Changed pbft-features from 6 to " + FeatureLevel.NEWEST, "Changed pbft-outcomes from 1 to 2");

        assertResultSurvivesARestart();
    }

    @Test
    void clusterForPinnedJarsAcceptsTheServiceOnlyAfterItsFirstStart() {
        init("--services", "kv");
        assertThatThrownBy(() -> start(id -> "refused")).hasMessageContaining("--services kv,embedded");
        for (int id = 0; id < 4; id++) {
            replicas.start(dir, id, Bundles.over(Services.of(new KvStateMachine())));
        }
        run("put", "--dir", dir, "key", "value");
        assertThat(run("upgrade", "activate", "--dir", dir, "--latest")).doesNotContain("pbft-outcomes");

        run("upgrade", "activate", "--dir", dir, "--service", "pbft-outcomes=2");

        assertResultSurvivesARestart();
    }

    @Test
    void serviceThatIsAddedLaterRunsOnlyOnceOutcomesAreConfirmed() {
        init("--services", "kv");
        replicas.startFour(dir, () -> Services.of(new KvStateMachine()));
        run("put", "--dir", dir, "key", "value");
        replicas.stop(3);
        for (int id = 0; id < 3; id++) {
            replicas.stop(id);
            replicas.start(dir, id, stamp("early"));
        }
        assertThatThrownBy(this::call).hasMessageContaining("no service of that name");
        replicas.start(dir, 3, Services.of(new KvStateMachine()));
        replicas.awaitConnected();

        run("upgrade", "activate", "--dir", dir, "--service", "pbft-outcomes=2");
        replicas.stop(3);
        assertThat(call()).isEqualTo("early");

        // The last replica has executed the refused call without the service, and must still agree with its peers.
        replicas.start(dir, 3, stamp("early"));
        replicas.stop(2);
        assertThat(stored()).isEqualTo("early");
        assertResultSurvivesARestart();
    }

    @Test
    void rejoinIsAllowedBecauseTheClusterMayConfirmOutcomesByNow() {
        init("--services", "kv");
        replicas.start(dir, 3, stamp("late"), ServerOptions.DEFAULT.withRejoin(true));

        assertThat(replicas.status(3).state()).isEqualTo("REJOINING");
    }

    private void assertResultSurvivesARestart() {
        start(id -> "before");
        assertThat(call()).isEqualTo("before");

        start(id -> "after");

        assertThat(stored()).isEqualTo("before");
    }

    @Test
    void divergedServiceResumesWithARepairAndACorrectedBuild() throws IOException {
        init();
        start(id -> "acknowledged");
        call();
        start(id -> "replica " + id);
        try (PbftClient client = connect()) {
            var reply = client.submit(CALL);
            Eventually.holds(
                    "the doctor reports the divergence",
                    () -> CommandRun.of("doctor", "--dir", dir).out().contains("STATES_DIFFER"));
            assertThat(reply).isNotDone();
            client.close(Duration.ofMillis(1));
        }

        Path repair = dir.resolve("repair");
        assertThat(run("repair", "prepare", "--dir", dir, repair)).contains("Dropped operations");
        Path approval = Files.writeString(dir.resolve("approval"), run("proposal", "approve", "--dir", dir, repair));
        replicas.stopAll();
        for (int id = 0; id < 4; id++) {
            run("repair", "apply", "--dir", dir, "--id", id, repair, approval);
        }
        start(id -> "corrected");

        assertThat(stored()).isEqualTo("acknowledged");
        assertThat(call()).isEqualTo("corrected");
    }

    private void init(String... options) {
        Stream<Object> words = Stream.of("init", "--dir", dir, "--base-port", ClusterFixture.reserveFourPorts());
        run(Stream.concat(words, Stream.of(options)).toArray());
    }

    /** Restarts all replicas, each with its own reading of the clock. */
    private void start(IntFunction<String> clock) {
        replicas.stopAll();
        for (int id = 0; id < 4; id++) {
            replicas.start(dir, id, stamp(clock.apply(id)));
        }
    }

    private static StateMachine stamp(String clock) {
        return Services.of(new KvStateMachine()).with("stamp", new Stamp(clock));
    }

    private PbftClient connect() {
        return PbftClient.connect(ClientConfig.fromDirectory(dir, 0));
    }

    private String call() {
        try (PbftClient client = connect()) {
            return client.call(CALL).result().toUtf8();
        }
    }

    private String stored() {
        try (PbftClient client = connect()) {
            return client.call(CALL.concat(Bytes.utf8("get"))).result().toUtf8();
        }
    }

    private record Stamp(String clock) implements StateMachine {
        private static final Bytes KEY = Bytes.utf8("value");

        @Override
        public Bytes apply(Operation operation, State state) {
            if (operation.payload().isEmpty()) {
                state.put(KEY, Bytes.utf8(clock));
            }
            return query(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return state.get(KEY).orElse(Bytes.EMPTY);
        }
    }
}
