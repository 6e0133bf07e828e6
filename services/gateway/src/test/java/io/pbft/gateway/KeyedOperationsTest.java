package io.pbft.gateway;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.client.ClientConfig;
import io.pbft.client.OperationLog;
import io.pbft.client.PbftClient;
import io.pbft.client.Reply;
import io.pbft.crypto.Bytes;
import io.pbft.gateway.testing.Caller;
import io.pbft.gateway.testing.SharedLog;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.server.NewCluster;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks that an operation with an idempotency key executes once. */
class KeyedOperationsTest extends GatewayFixture {
    private static final KeyInheritance FIRST_CLUSTER =
            new KeyInheritance(Optional.empty(), Path.of("no-client"), Optional.empty(), Optional.empty());

    private static KeyedOperations openKeys(
            ClientConfig config, Path directory, Duration retention, int keysMax, LongSupplier clock) {
        return new KeyedOperations(config, FIRST_CLUSTER, SharedLog.in(directory, config), retention, keysMax, clock);
    }

    @Test
    void quotedAndBareKeyAreTheSameKey() throws IOException {
        // Release 0.5.0 stored each form as it arrived, and may have executed both.
        try (KeyedOperations keys = openKeys(client(), data, PATIENT, 10, System::currentTimeMillis)) {
            keys.submit(List.of("\"old\""), counted("101")).join();
            keys.submit(List.of("\"both\""), counted("102")).join();
            keys.submit(List.of("both"), counted("102")).join();
        }
        start(client().withDeadline(PATIENT), PATIENT);
        assertThat(post("count/operations", "102", KEY, "\"both\"")).contains("\"result\":1,");
        assertThat(post("count/operations", "102", KEY, "both")).contains("\"result\":2,");
        String longest = "k".repeat(255);
        int body = 101;
        for (List<String> forms : List.of(
                List.of("old", "\"old\""),
                List.of("\"a\"", "a"),
                List.of("a\"b\\", "\"a\\\"b\\\\\""),
                List.of("\"\\\"a\\\"\""),
                List.of("\"" + longest + "\"", longest))) {
            for (String form : forms) {
                assertThat(post("count/operations", "" + body, KEY, form))
                        .as(form)
                        .contains("\"result\":1,");
            }
            body += 2;
        }
    }

    @Test
    void concurrentAndLaterRetriesReturnTheFirstOutcome() throws IOException {
        start(PATIENT);
        List<CompletableFuture<HttpResponse<String>>> retries = IntStream.range(0, 20)
                .mapToObj(i -> Caller.post(gateway.port(), "count/operations", "\"retried\"", KEY, "a"))
                .toList();
        String first = post("count/operations", "\"retried\"", KEY, "a");
        assertThat(retries)
                .allSatisfy(retry -> assertThat("200 " + retry.join().body()).isEqualTo(first + "\n"));
        String failure = post("echo/operations", "false", KEY, "b");

        start(PATIENT);
        assertThat(post("count/operations", "\"retried\"", KEY, "a")).isEqualTo(first);
        assertThat(post("echo/operations", "false", KEY, "b")).isEqualTo(failure);
        assertThat(post("count/operations", "\"other\"", KEY, "a")).startsWith("409 ");
        assertThat(post("echo/operations", "\"retried\"", KEY, "a")).startsWith("409 ");
        assertThat(post("count/operations?receipt=yes", "\"retried\"", KEY, "a"))
                .startsWith("400 {\"outcome\":\"rejected\"")
                .contains("may have executed");
        assertThat(count("\"retried\"")).isEqualTo("1");
    }

    /** Starts a gateway and sends an operation that waits at the gate. */
    private void timeOut(String body) throws IOException {
        start(IMPATIENT);
        await("the gateway connects", () -> post("echo/operations", "1").startsWith("200 "));
        SERVICES.gate = new CompletableFuture<>();
        assertThat(post("count/operations", body, KEY, body)).startsWith("504 {\"outcome\":\"unknown\"");
    }

    @Test
    void operationThatTimedOutExecutesOnceWithAndWithoutARestart() throws IOException {
        timeOut("\"slow\"");
        assertThat(post("count/operations", "\"different\"", KEY, "\"slow\"")).startsWith("409 ");
        SERVICES.gate.complete(null);
        await(
                "the retry succeeds",
                () -> post("count/operations", "\"slow\"", KEY, "\"slow\"").contains("\"result\":1,"));

        timeOut("\"restarted\"");
        stop();
        SERVICES.gate.complete(null);
        start(PATIENT);
        assertThat(post("count/operations", "\"restarted\"", KEY, "\"restarted\""))
                .contains("\"result\":1,");
        assertThat(List.of(count("\"slow\""), count("\"restarted\""))).containsOnly("1");
    }

    @Test
    void outcomeInAnEvictedSessionIsReportedAsUnknownAndNotExecutedAgain() throws IOException {
        timeOut("\"evicted\"");
        stop();
        SERVICES.gate.complete(null);
        for (int i = 0; i <= client().cluster().parameters().sessionsPerClient(); i++) {
            try (PbftClient other = PbftClient.connect(client())) {
                other.call(Payloads.prefix("echo").concat(Bytes.utf8("1")));
            }
        }
        for (int restart = 0; restart < 2; restart++) {
            start(PATIENT);
            assertThat(post("count/operations", "\"evicted\"", KEY, "\"evicted\""))
                    .startsWith("502 {\"outcome\":\"unknown\"");
        }
        assertThat(count("\"evicted\"")).isEqualTo("1");
    }

    @ParameterizedTest
    @CsvSource({"SUSPENDED_BY_REPAIR, 503", "INDEX_BUILDING, 422", "WRONG_LOG, 504"})
    void temporaryRejectionReleasesItsKey(String code, int status) {
        String name = '"' + code + '"';
        try (KeyedOperations keys = openKeys(client(), data, PATIENT, 10, () -> 0)) {
            Answer answer = keys.submit(List.of(name), counted(name)).join();
            assertThat(answer.kind().status).isEqualTo(status);
            assertThat(answer.code()).contains(code);
            keys.client().call(counted("end " + code));
        }
        assertRetriesExecuteOnce(data, List.of(name));
    }

    @Test
    void operationThatWasNeverSentIsRejectedAndReleasesItsKey(@TempDir Path stopped) throws IOException {
        NewCluster.local(4).in(stopped);
        ClientConfig config = ClientConfig.fromDirectory(stopped, 0).withDeadline(Duration.ofMillis(20));
        // Over HTTP, a pause of the JVM could end the request before the deadline is noticed.
        try (KeyedOperations keys = openKeys(config, data, PATIENT, 10, () -> 0)) {
            assertThat(keys.submit(List.of("a"), counted("1")).join().kind()).isEqualTo(Answer.Kind.REJECTED);
            assertThat(keys.submit(List.of("a"), counted("2")).join().kind()).isEqualTo(Answer.Kind.REJECTED);
        }
    }

    @Test
    void fullStoreRefusesNewKeysUntilOldOnesExpire() {
        AtomicLong clock = new AtomicLong(1_800_000_000_000L);
        Bytes operation = Payloads.prefix("count").concat(Bytes.utf8("\"expiring\""));
        try (KeyedOperations keys = openKeys(client(), data, Duration.ofMinutes(8), 2, clock::get)) {
            Answer first = keys.submit(List.of("a"), operation).join();
            clock.addAndGet(Duration.ofMinutes(2).toMillis());
            Answer second = keys.submit(List.of("b"), operation).join();
            assertThatThrownBy(() -> keys.submit(List.of("c"), operation)).hasMessageContaining("limit of 2");
            assertThat(keys.submit(List.of("a"), operation).join()).isEqualTo(first);

            clock.addAndGet(Duration.ofMinutes(9).toMillis());
            assertThat(keys.submit(List.of("c"), operation).join().kind()).isEqualTo(Answer.Kind.EXECUTED);
            assertThat(second.reply().orElseThrow().result()).isEqualTo(Bytes.utf8("2"));
        }
    }

    private static Bytes counted(String name) {
        return Payloads.prefix("count").concat(Bytes.utf8(name));
    }

    private static void assertRetriesExecuteOnce(Path directory, List<String> names) {
        try (KeyedOperations keys = openKeys(client(), directory, PATIENT, 10, () -> 0)) {
            for (String name : names) {
                Answer answer = keys.submit(List.of(name), counted(name)).join();
                assertThat(answer.kind()).as(name).isEqualTo(Answer.Kind.EXECUTED);
                assertThat(keys.client()
                                .call(counted("[" + name + "]"))
                                .result()
                                .toUtf8())
                        .as("executions of " + name)
                        .isEqualTo("1");
            }
        }
    }

    /** The log reads the clock before each record and after each sync, so a failing clock ends all writes like a crash. */
    @Test
    void operationsOfOneRequestExecuteOnceAfterACrashAtAnyWrite() throws IOException {
        ClientConfig config = client().withCloseTimeout(Duration.ofMillis(1));
        for (int writes = 0; writes <= 4; writes++) {
            Path directory = Files.createDirectory(data.resolve("crash-" + writes));
            List<String> names = List.of("first-" + writes, "second-" + writes, "third-" + writes);
            AtomicLong remaining = new AtomicLong(Long.MAX_VALUE);
            CompletableFuture<Void> crashed = new CompletableFuture<>();
            LongSupplier clock = () -> {
                if (remaining.getAndDecrement() <= 0) {
                    crashed.complete(null);
                    throw new IllegalStateException("simulated crash");
                }
                return 0;
            };
            try (KeyedOperations keys = openKeys(config, directory, PATIENT, 10, clock)) {
                remaining.set(writes);
                // The operations share a request, because they wait for the connection.
                List<CompletableFuture<Answer>> answers = names.stream()
                        .map(name -> keys.submit(List.of(name), counted(name)))
                        .toList();
                CompletableFuture.anyOf(crashed, answers.get(2)).join();
            }
            assertRetriesExecuteOnce(directory, names);
        }
    }

    @Test
    void internalErrorOfTheClientStopsTheGatewayAndLosesNoOutcome() {
        OperationLog.Entry defective = new OperationLog.Entry() {
            @Override
            public void numbered(Request request, long number) {
                throw new IllegalStateException("simulated defect");
            }

            @Override
            public void completed(Reply reply, Throwable failure) {}
        };
        ClientConfig config = client();
        CompletableFuture<Void> failure;
        try (KeyedOperations keys = openKeys(config, data, PATIENT, 10, () -> 0)) {
            failure = keys.failure();
            keys.client().call(counted("[stopped]"));
            SERVICES.gate = new CompletableFuture<>();
            CompletableFuture<Answer> answer = keys.submit(List.of("stopped"), counted("stopped"));
            while (keys.client().status().join().outstanding() == 0) {
                Thread.onSpinWait();
            }
            keys.client().submitLogged(counted("defective"), defective);
            assertThat(answer.join().kind()).isEqualTo(Answer.Kind.TIMED_OUT);
        } finally {
            SERVICES.gate.complete(null);
        }
        assertThat(failure).isCompletedExceptionally();
        assertThatThrownBy(failure::join).hasRootCauseMessage("simulated defect");
        assertRetriesExecuteOnce(data, List.of("stopped"));
    }

    @Test
    void queryWithAReceiptHonorsItsKeyBecauseItIsOrdered() throws IOException {
        start(PATIENT);
        String first = post("count/queries?receipt=true", "\"misrouted\"", KEY, "a");
        assertThat(post("count/queries?receipt=true", "\"misrouted\"", KEY, "a"))
                .isEqualTo(first);
        assertThat(count("\"misrouted\"")).isEqualTo("1");
    }

    @Test
    void keyedQueryIsNotRejectedWhileTheClusterStalls() throws IOException {
        String typed = "{\"type\":\"Find\"}";
        start(PATIENT);
        String first = post("echo/queries?receipt=true", typed, KEY, "a");
        timeOut("\"stalls\"");
        try {
            assertThat(post("echo/queries?receipt=true", typed, KEY, "a")).isEqualTo(first);
            assertThat(post("echo/queries?receipt=true", typed, KEY, "b")).startsWith("504 ");
        } finally {
            SERVICES.gate.complete(null);
        }
    }
}
