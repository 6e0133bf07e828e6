package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.cli.service.CostlyShop.Add;
import io.pbft.cli.service.CostlyShop.Cell;
import io.pbft.cli.service.CostlyShop.Decode;
import io.pbft.cli.service.CostlyShop.Distinct;
import io.pbft.cli.service.CostlyShop.Row;
import io.pbft.cli.service.CostlyShop.Run;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.service.BoundedEncoding;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.replica.driver.ActivationTrial;
import io.pbft.replica.driver.ActivationTrial.Call;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Compares a jar that was activated at feature level 4 with the same jar at level 5, both in a cluster of level 5. */
class JarLevelsTest {
    private static final String EXCEEDED = "the service exceeded its limit of ";

    private static PinnedJar jar;
    private static PinnedJar next;

    private final ActivationTrial released = activatedAt(4);
    private final ActivationTrial current = activatedAt(5);

    @BeforeAll
    static void writeJar(@TempDir Path temp) throws IOException {
        jar = PinnedJar.read(TestJars.withNestedClasses(temp, CostlyShop.class, "shop", 1));
        next = PinnedJar.read(TestJars.withNestedClasses(temp, CostlyShop.class, "shop", 2));
    }

    private static ActivationTrial activatedAt(int level) {
        ActivationTrial replica = new ActivationTrial(
                Digest.ZERO,
                List.of(),
                List.of(),
                new MemoryStateStore(new MemoryStateStore.Disk()),
                Services.of(new KvStateMachine())
                        .withJars(JarStore.of().add(jar).add(next)));
        replica.activate("pbft-features", 3, level);
        assertThat(replica.activate(jar.version(), Optional.empty()).failure()).isEmpty();
        replica.activate("pbft-features", level, 5);
        return replica;
    }

    private static Call call(ActivationTrial replica, Object operation) {
        return replica.apply(Service.prefix("shop").concat(TypedOperations.encode(operation)));
    }

    private static String text(ActivationTrial replica, Object operation) {
        return call(replica, operation).result().content().toUtf8();
    }

    /** The texts for the released jar are those of release 0.6.0. */
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "result | a result has at most 262144 bytes, this operation's has 10000001",
                "row | [REJECTED] a row of the table rows has at most 131072 bytes of JSON, not 10000042",
                "event | [REJECTED] an event has at most 262144 bytes, this one has 10000055",
                "timer | bytes, not 10000055"
            })
    void oversizedValueFailsOnlyItsOperation(String task, String releasedText) {
        assertThat(text(released, new Run(task, 100))).endsWith(releasedText);
        assertThat(text(current, new Run(task, 100))).contains("It has more than");
        assertThat(call(current, new Run(task, 100)).usage().steps()).isLessThan(200_000);
    }

    @Test
    void unmeteredEncodingCountsAnOversizedValueWithoutRetainingIt() {
        Row row = new Row(0, Collections.nCopies(100, "x".repeat(99_997)), List.of(), List.of());
        Bytes placeholder = BoundedEncoding.encode(Format.exactJson(Row.class), row, 1);
        assertThat(placeholder.size()).isLessThan(300_000);
        assertThat(BoundedEncoding.sizeOf(placeholder)).isEqualTo(10_000_042);
    }

    @Test
    void decodingIsChargedOnlyFromLevel5() {
        Add add = new Add(new Row(0, List.of(), Collections.nCopies(1_000, Instant.EPOCH), List.of()));
        call(released, add);
        call(current, add);
        assertThat(call(released, new Run("read", 60)).usage().steps()).isEqualTo(260_117);
        assertThat(text(current, new Run("read", 30))).isEqualTo("[]");
        assertThat(text(current, new Run("read", 60))).startsWith(EXCEEDED);
    }

    @Test
    void firstUseOfAnEnumDoesNotChangeTheCountThatDecides() {
        Run run = new Run("announce", 1_000);
        long cold = call(current, run).usage().steps();
        assertThat(call(current, run).usage().steps()).isEqualTo(cold);
        cold = call(released, run).usage().steps();
        assertThat(call(released, run).usage().steps()).isLessThan(cold);
    }

    @Test
    void collidingRecordsHaveTheSameCountInEveryExecution() {
        Distinct query = new Distinct(
                IntStream.range(0, 200).mapToObj(i -> new Cell(i, -31 * i)).toList());
        assertThat(LongStream.range(0, 5).map(i -> call(current, query).usage().steps()))
                .containsOnly(call(current, query).usage().steps())
                .allMatch(steps -> steps > call(released, query).usage().steps());
    }

    @Test
    void costlyRowsShortenAPageInsteadOfFailingIt() {
        for (int id = 0; id < 100; id++) {
            call(current, new Add(new Row(id, List.of(), List.of(), List.of(new BigDecimal("1e999")))));
        }
        assertThat(text(current, new CostlyShop.Rows())).contains("1E+999", "next");
    }

    @ParameterizedTest
    @CsvSource({
        "directly, [REJECTED] Duplicate key, java.lang.IllegalStateException",
        "wrapped, [REJECTED] Duplicate key, java.lang.IllegalArgumentException",
        "quoted, [REJECTED] failed: Duplicate key, java.lang.IllegalArgumentException",
        "explained, [REJECTED] names must differ, [REJECTED] names must differ",
        "cold, [REJECTED] failed: x, java.lang.IllegalArgumentException",
        "compiled, [REJECTED] failed: null, java.lang.IllegalArgumentException"
    })
    void messagesOfTheJdkAreOmittedFromLevel5(String how, String releasedStart, String expected) {
        assertThat(text(released, new CostlyShop.Fail(how))).startsWith(releasedStart);
        assertThat(text(current, new CostlyShop.Fail(how))).isEqualTo(expected);
    }

    @Test
    void constructorsTimersAndMigrationsOmitMessagesOfTheJdk() {
        Bytes upload = Service.prefix("shop").concat(Bytes.utf8("{\"type\":\"Upload\",\"name\":\"a\"}"));
        assertThat(current.query(upload).failure().orElseThrow())
                .hasMessage("[INVALID_OPERATION] Upload threw java.lang.IllegalStateException.");
        call(current, new Run("fail later", 0));
        assertThat(text(current, new Run("status", 0)))
                .contains("java.lang.IllegalStateException")
                .doesNotContain("Duplicate");
        assertThat(current.activate(next.version(), Optional.empty()).failure().orElseThrow())
                .hasMessage("java.lang.IllegalStateException");
    }

    @Test
    void olderFormatsChargeExponentsCollisionsAndOutput() {
        List<List<Integer>> colliding =
                IntStream.range(0, 700).mapToObj(i -> List.of(i, -31 * i)).toList();
        for (Object operation : List.of(
                new Decode("{\"set\":[],\"map\":{\"1\":1e999999999}}"),
                new Decode("{\"set\":[],\"map\":{\"1e-999999999\":1}}"),
                new Decode("{\"set\":" + colliding + ",\"map\":{}}"),
                new Run("older", 100))) {
            assertThat(call(released, operation).failure()).isEmpty();
            assertThat(text(current, operation)).startsWith(EXCEEDED);
        }
        assertThat(text(current, new Decode("{\"set\":[[1],[2],[1]],\"map\":{\"1\":1e999}}")))
                .isEqualTo("2");
    }
}
