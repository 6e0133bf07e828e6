package io.pbft.cli.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.io.DirectoryLock;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Replicas;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.gateway.Payloads;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Rejection;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.Bundles;
import io.pbft.replica.service.Layer;
import io.pbft.replica.service.Services;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code pbft call --lines} against a service that records its operations in order. */
@Tag("slow")
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class CallLinesTest {
    private static final Bytes HISTORY = Bytes.utf8("history");
    private static final Bytes READ = Bytes.utf8("read");
    private static final Replicas REPLICAS = new Replicas();

    /** Counts the requests that the four replicas execute. */
    private static final AtomicInteger EXECUTIONS = new AtomicInteger();

    private static volatile CompletableFuture<Void> gate = CompletableFuture.completedFuture(null);
    private static volatile int bundleSizeMax;
    private static Path dir;
    private static ClusterConfig cluster;
    private static volatile Path file;

    /** Records the first 30 bytes of each operation, and returns and clears that history for {@link #READ}. */
    private static final class Recorder implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            Bytes history = query(operation, state);
            Bytes payload = operation.payload();
            if (payload.equals(READ)) {
                state.delete(HISTORY);
                return history;
            } else if (payload.toUtf8().contains("bad")) {
                throw new Rejection("BAD_ROW", "the row is bad");
            } else if (payload.toUtf8().contains("wait")) {
                gate.join();
            } else if (payload.toUtf8().contains("touch")) {
                assertThat(file.toFile().setLastModified(0)).isTrue();
            }
            state.put(
                    HISTORY,
                    history.concat(payload.slice(0, Math.min(30, payload.size())))
                            .concat(Bytes.utf8("\n")));
            return Bytes.EMPTY;
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return state.get(HISTORY).orElse(Bytes.EMPTY);
        }
    }

    /** Refuses bundles above {@link #bundleSizeMax}. If that is 0, it passes them to the unnamed service. */
    private record Limited(StateMachine inner) implements Layer {
        @Override
        public Bytes apply(Operation operation, State state) {
            EXECUTIONS.incrementAndGet();
            if (bundleSizeMax == 0) {
                return inner.apply(operation, state);
            } else if (Bundle.is(operation.payload())
                    && Bundle.operations(operation.payload()).size() > bundleSizeMax) {
                throw new IllegalStateException("too much work");
            }
            return Bundles.over(inner).apply(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return (bundleSizeMax == 0 ? inner : Bundles.over(inner)).query(operation, state);
        }
    }

    @BeforeAll
    static void start(@TempDir Path root) {
        dir = root;
        cluster = ClusterFixture.create(dir, 2);
        REPLICAS.startFour(dir, () -> new Limited(Services.of(new Recorder()).with("rows", new Recorder())));
    }

    @AfterAll
    static void stop() {
        gate.complete(null);
        REPLICAS.close();
    }

    @BeforeEach
    void reset(@TempDir Path data) {
        file = data.resolve("rows.jsonl");
        bundleSizeMax = Bundle.OPERATIONS_MAX;
        takeHistory();
        EXECUTIONS.set(0);
    }

    private static List<String> takeHistory() {
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 1))) {
            Bytes history = client.call(Payloads.prefix("rows").concat(READ)).result();
            return history.toUtf8().lines().toList();
        }
    }

    private static List<String> rows(int count) {
        return new ArrayList<>(IntStream.rangeClosed(1, count)
                .mapToObj(n -> "{\"n\":" + n + "}")
                .toList());
    }

    private CommandRun load(Object... options) {
        return CommandRun.of(
                Stream.concat(Stream.of("call", "--dir", dir, "--service", "rows", "--lines", file), Stream.of(options))
                        .toArray());
    }

    /** Leaves the last bundle in flight, as a crash does. The replicas then execute it. */
    private List<String> interruptLoad() throws IOException {
        List<String> rows = rows(3);
        Files.write(file, rows);
        assertThat(load().exit()).isZero();
        rows.addAll(List.of("{\"wait\":4}", "{\"n\":5}"));
        Files.write(file, rows);
        gate = new CompletableFuture<>();
        CommandRun interrupted = load("--timeout", 2);
        gate.complete(null);
        assertThat(interrupted.exit()).isEqualTo(3);
        assertThat(interrupted.err()).contains("lines 4 to 5", "The outcome is unknown");
        return rows;
    }

    @Test
    void executesEachLineOnceInOrderAndContinuesWithAppendedLines() throws IOException {
        List<String> rows = rows(1_200);
        Files.write(file, rows);
        assertThat(load().out()).isEqualTo("executed 1200 of 1200 operations\n");
        assertThat(EXECUTIONS).hasValueLessThanOrEqualTo(4 * 3);
        assertThat(load().out()).startsWith("sent nothing");
        Files.writeString(file, "{\"n\":0}", StandardOpenOption.APPEND);
        assertThat(load("--json").out())
                .isEqualTo("{\"outcome\":\"executed\",\"executed\":1201,\"executedEarlier\":1200,\"total\":1201}\n");
        rows.add("{\"n\":0}");
        assertThat(takeHistory()).isEqualTo(rows);
    }

    @Test
    void rejectionStopsExactlyAtItsLineAndTheCorrectedFileContinues() throws IOException {
        List<String> rows = rows(700);
        rows.set(336, "{\"bad\":1}");
        Files.writeString(file, "\n" + String.join("\n", rows));
        CommandRun rejected = load("--json");
        assertThat(rejected.exit()).isEqualTo(1);
        assertThat(rejected.err()).contains("line 338: [BAD_ROW] the row is bad");
        assertThat(rejected.out()).contains("\"code\":\"BAD_ROW\"", "\"line\":338", "\"executed\":336");
        assertThat(takeHistory()).isEqualTo(rows.subList(0, 336));

        rows.set(336, "{\"good\":1}");
        Files.writeString(file, String.join("\r\n", rows).replace(":", ": "), StandardCharsets.UTF_16);
        assertThat(load("--client", 1).out()).contains("700 of 700", "336 in earlier runs");
        assertThat(takeHistory()).isEqualTo(rows.subList(336, 700));
    }

    @Test
    void changeToExecutedLinesIsRefused() throws IOException {
        Files.write(file, rows(3));
        assertThat(load().exit()).isZero();
        for (List<String> changed : List.of(rows(2), rows(4).subList(1, 4), rows(4).reversed())) {
            Files.write(file, changed);
            assertThat(load().err()).contains("changed in its first 3 operations", "Nothing was sent");
        }
        Files.write(file, rows(4));
        assertThat(CommandRun.of("call", "--dir", dir, "--lines", file).err()).contains("Check --service");
        Path other = file.resolveSibling("other");
        ClusterFixture.create(other, 1);
        assertThat(CommandRun.of("call", "--dir", other, "--lines", file).err()).contains("a different cluster");
        Files.writeString(Path.of(file + ".progress", "progress.json"), "{}");
        assertThat(load().err()).contains("cannot read");
        assertThat(takeHistory()).isEqualTo(rows(3));
    }

    @Test
    void editDuringALoadStopsItBeforeTheNextRequest() throws IOException {
        List<String> rows = rows(501);
        rows.set(0, "{\"touch\":1}");
        Files.write(file, rows);
        CommandRun stopped = load();
        assertThat(stopped.exit()).isEqualTo(3);
        assertThat(stopped.out()).contains("500 of 501");
        assertThat(stopped.err()).contains("has changed during the load");
        assertThat(load().exit()).isZero();
        assertThat(takeHistory()).isEqualTo(rows);
    }

    @Test
    void requestInFlightIsNeitherRepeatedNorSkipped() throws IOException {
        List<String> rows = interruptLoad();
        Files.write(file, rows(5));
        assertThat(load().err()).contains("changed in its first 5 operations");
        rows.add("{\"n\":6}");
        Files.write(file, rows);
        assertThat(load("--client", 1).err()).contains("only client 0");
        assertThat(load().exit()).isZero();
        assertThat(takeHistory()).isEqualTo(rows);
    }

    @Test
    @Tag("long")
    void evictedOutcomeIsReportedAndNeverSentAgain() throws IOException {
        List<String> rows = interruptLoad();
        for (int i = 0; i <= cluster.parameters().sessionsPerClient(); i++) {
            ClusterFixture.run("call", "--dir", dir, "{}");
        }
        Files.writeString(file, "{\"n\":6}", StandardOpenOption.APPEND);
        for (CommandRun lost : List.of(load(), load())) {
            assertThat(lost.exit()).isEqualTo(3);
            assertThat(lost.err()).contains("lines 4 to 5", "can no longer report the outcome");
        }
        assertThat(takeHistory()).isEqualTo(rows);
    }

    @Test
    void bundlesShrinkToALimitOfTheService() throws IOException {
        bundleSizeMax = 40;
        Files.write(file, rows(600));
        assertThat(load().exit()).isZero();
        assertThat(EXECUTIONS).hasValueLessThan(4 * 40);
        assertThat(takeHistory()).isEqualTo(rows(600));
    }

    @Test
    void clusterWithoutBundlesExecutesNothingButTheLines() throws IOException {
        bundleSizeMax = 0;
        Files.write(file, rows(10));
        assertThat(load().exit()).isZero();
        assertThat(EXECUTIONS).hasValueLessThanOrEqualTo(4 * 10);
        assertThat(takeHistory()).isEqualTo(rows(10));
    }

    @Test
    void largeLinesAreSplitAmongRequests() throws IOException {
        int textMax = Payloads.bytesMax(Payloads.prefix("rows")) - "{\"t\":\"\"}".length();
        List<String> rows = Stream.of(100_000, 100_000, 100_000, textMax, 1, textMax + 1)
                .map(length -> "{\"t\":\"" + "x".repeat(length) + "\"}")
                .toList();
        Files.write(file, rows);
        assertThat(load().err()).contains("line 6: the operation has more than");
        Files.write(file, rows.subList(0, 5));
        assertThat(load().exit()).isZero();
        assertThat(takeHistory()).hasSize(5);
    }

    @Test
    void numbersAndTextArriveUnchangedFromAnyLayout() throws IOException {
        Files.writeString(file, "\uFEFF[{\n \"a\": [1.10, -0, 1E400]\n},\n{\"b\": {\"größe\": \"😀\\n\"}}]");
        assertThat(load().exit()).isZero();
        assertThat(takeHistory()).containsExactly("{\"a\":[1.10,-0,1E400]}", "{\"b\":{\"größe\":\"😀\\n\"}}");
    }

    @Test
    void invalidInputSendsNothing() throws IOException {
        for (String second : List.of("{\"n\":", "{n:2}", "2", "{\"n\":\"\\ud800\"}")) {
            Files.writeString(file, "{\"n\":1}\n" + second);
            CommandRun refused = load();
            assertThat(refused.exit()).isEqualTo(2);
            assertThat(refused.err()).startsWith("pbft: line 2: ");
        }
        Files.writeString(file, "\n");
        assertThat(load().err()).contains("has no operations");
        Files.write(file, rows(1));
        assertThat(load("--query").err()).contains("cannot be combined");
        assertThat(CommandRun.of("call", "--dir", dir, "--lines", "-").err()).contains("needs a regular file");
        try (var _ = DirectoryLock.acquireForCommand(Path.of(file + ".progress"), "")) {
            assertThat(load().err()).contains("a different process is loading");
        }
        assertThat(takeHistory()).isEmpty();
    }
}
