package io.pbft.cli.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.cli.service.TestJars;
import io.pbft.cli.support.Json;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Query;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.TypedOperation;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Table;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.random.RandomGenerator;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs typed services through {@code pbft sim} and {@code pbft service try}. */
@Tag("slow")
public class HandlerChecksTest {
    private static final int ROWS = 14_000;

    @TempDir
    private Path temp;

    /** Its repeating timer always has the earliest deadline. */
    public static final class LateSet extends TypedService {
        public record Hold() implements Command<Boolean> {}

        public record Tick() {}

        public record Expire() {}

        public LateSet() {
            super("app");
            onCommand(Hold.class, (hold, tx) -> {
                tx.setTimer("tick", tx.now().plusSeconds(30), new Tick());
                tx.setTimer("end", tx.now().plus(Duration.ofDays(90)), new Expire());
                return true;
            });
            onTimer(Tick.class, (tick, tx) -> tx.setTimer("tick", tx.now().plusSeconds(30), tick));
            onTimer(Expire.class, (end, tx) -> tx.put(Bytes.utf8("k"), Bytes.utf8("x".repeat(500) + Set.of(1, 2))));
        }

        @Override
        protected List<TypedOperation<?>> samples(RandomGenerator random, List<String> organizations) {
            return List.of(new Hold());
        }
    }

    public static final class Crashing extends TypedService {
        public record Hold() implements Command<Boolean> {}

        public record Divide(int by) implements Command<Integer> {}

        public record Refused() implements Query<Boolean> {}

        public record Expired() implements Query<Boolean> {}

        public record Expire() {}

        public record Unused() {}

        public Crashing() {
            super("app");
            onCommand(Hold.class, (hold, tx) -> {
                tx.setTimer("end", tx.now().plus(Duration.ofHours(1)), new Expire());
                return true;
            });
            onCommand(Divide.class, (divide, tx) -> 1 / divide.by());
            onQuery(Refused.class, (query, view) -> {
                throw new IllegalArgumentException("closed");
            });
            onQuery(Expired.class, (query, view) -> {
                require(view.get(Bytes.utf8("k")).isPresent(), "OPEN", "too early");
                return true;
            });
            onTimer(Expire.class, (end, tx) -> tx.put(Bytes.utf8("k"), Bytes.EMPTY));
            onTimer(Unused.class, (unused, tx) -> {});
        }

        @Override
        protected List<TypedOperation<?>> samples(RandomGenerator random, List<String> organizations) {
            return List.of(new Hold(), new Divide(0), new Refused(), new Expired());
        }
    }

    public static final class Filling extends TypedService {
        public record Row(long id) {}

        public record Fill(long from, long to) implements Command<Boolean> {}

        private static final Table<Long, Row> TABLE = Table.of("rows", Row.class, Long.class, Row::id);

        public Filling() {
            super("app", TABLE);
            onCommand(Fill.class, (fill, tx) -> {
                LongStream.range(fill.from(), fill.to()).forEach(id -> TABLE.put(tx, new Row(id)));
                return true;
            });
        }

        @Override
        protected List<TypedOperation<?>> samples(RandomGenerator random, List<String> organizations) {
            return List.of(new Fill(0, 3));
        }
    }

    /** Cannot convert the row {@link #ROWS}. */
    public static final class Converting extends TypedService {
        public record Old(long id) {}

        public record Row(long id, long share) {}

        public record Get(long id) implements Query<Row> {}

        private static final Table<Long, Row> TABLE = Table.of("rows", Row.class, Long.class, Row::id)
                .withRowVersion(2)
                .withConversion(1, Old.class, old -> new Row(old.id(), 100 / (ROWS - old.id())));

        public Converting() {
            super("app", TABLE);
            onQuery(Get.class, (get, view) -> TABLE.require(view, get.id()));
            onMigration(2, tx -> TABLE.put(tx, new Row(-1, tx.now().toEpochMilli())));
        }

        @Override
        protected List<TypedOperation<?>> samples(RandomGenerator random, List<String> organizations) {
            return List.of(new Get(-1), new Get(1));
        }
    }

    private Path jar(Class<?> provider, int version) throws IOException {
        return TestJars.withNestedClasses(temp, provider, "app", version);
    }

    private static JsonNode run(int exit, Object... words) {
        CommandRun run = CommandRun.of(words);
        assertThat(run.exit()).as(run.toString()).isEqualTo(exit);
        return Json.parse(run.out());
    }

    @Test
    void comparisonShowsWhereTheWritesOfALateTimerDiffer() throws IOException {
        JsonNode report = run(1, "sim", "--service", jar(LateSet.class, 1), "--ops", 4, "--json");
        assertThat(report.path("jvmDifference").asText())
                .contains("the timer \"end\"", "Expire", "x[1, 2]", "x[2, 1]")
                .hasSizeLessThan(500);
    }

    @Test
    void simulationNamesEachHandlerThatNeverSucceeded() throws IOException {
        JsonNode report = run(1, "sim", "--service", jar(Crashing.class, 1), "--ops", 12, "--json");
        assertThat(report.path("handlerFaults"))
                .singleElement()
                .asString()
                .contains("command Divide", "ArithmeticException (HandlerChecksTest.java:");
        assertThat(report.path("warnings").toString())
                .contains("query Refused in version 1 never succeeded", "timer Unused in version 1 never ran")
                .doesNotContain("Hold", "Expire");
    }

    @Test
    void simulationRunsTypedMigrationsAndConversions() throws IOException {
        run(0, "sim", "--service", jar(Filling.class, 1), "--service", jar(Converting.class, 2), "--json");
    }

    @Test
    @Tag("long")
    void trialConvertsEveryRowAndReportsTheLastOne() throws Exception {
        Path dir = temp.resolve("cluster");
        Path first = jar(Filling.class, 1);
        ClusterConfig config = NewCluster.local(4).in(dir);
        List<ReplicaServer> replicas = new ArrayList<>();
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            for (int id = 0; id < 4; id++) {
                replicas.add(ReplicaServer.fromDirectory(
                        dir, id, BuiltInServices.of(config).withJars(JarStore.of(first))));
            }
            run(0, "service", "activate", "--dir", dir, first, "--json");
            for (int from = 0; from <= ROWS; from += 500) {
                if (from == ROWS) {
                    run(0, "backup", "--dir", dir, temp.resolve("good"), "--json");
                }
                Bytes fill = TypedOperations.encode(new Filling.Fill(from, from + 500));
                long seq = PbftClient.await(client.submit(Service.prefix("app").concat(fill))).seq();
                Eventually.holds(
                        "all replicas have the rows",
                        () -> replicas.stream().allMatch(it -> it.status().lastExecuted() >= seq));
            }
            run(0, "backup", "--dir", dir, temp.resolve("bad"), "--json");
        } finally {
            replicas.forEach(ReplicaServer::close);
        }
        assertThat(attempt(0, Converting.class, "good").at("/services/0/rowsAndTimers").asInt())
                .isEqualTo(ROWS + 1);
        assertThat(attempt(1, Converting.class, "bad").path("faults"))
                .singleElement()
                .asString()
                .contains("DATA", "table rows", "14000", "ArithmeticException");
        assertThat(attempt(1, Crashing.class, "good").path("faults").findValuesAsText("code"))
                .containsExactly("HANDLER");
    }

    private JsonNode attempt(int exit, Class<?> provider, String backup) throws IOException {
        return run(
                exit,
                "service",
                "try",
                jar(provider, 2),
                "--backup=" + temp.resolve(backup),
                "--service=" + jar(Filling.class, 1),
                "--work-dir=" + temp,
                "--max-pause=" + Integer.MAX_VALUE,
                "--json");
    }
}
