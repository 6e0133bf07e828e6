package io.pbft.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.pbft.client.Certificate;
import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.kv.KvClient;
import io.pbft.client.service.Answer;
import io.pbft.client.service.TypedClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Query;
import io.pbft.protocol.service.Service;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.TypedService;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs certified reads on real replicas. One backup is stopped, so every certificate needs all running replicas. */
@Tag("slow")
class CertifiedReadTest {
    public static final class Counter extends TypedService {
        public record Add() implements Command<Integer> {}

        public record Count() implements Query<Integer> {}

        public record Now() implements Query<Long> {}

        public record Search(int lookups) implements Query<Integer> {}

        public record Allocate(int bytes) implements Query<Integer> {}

        private static final Bytes KEY = Bytes.utf8("count");

        public Counter() {
            super("counter");
            onCommand(Add.class, (add, tx) -> {
                int next = tx.get(KEY).map(Counter::parse).orElse(0) + 1;
                tx.put(KEY, Bytes.utf8(Integer.toString(next)));
                return next;
            });
            onQuery(
                    Count.class,
                    (count, view) -> view.get(KEY).map(Counter::parse).orElse(0));
            onQuery(Now.class, (now, view) -> view.now().toEpochMilli());
            onQuery(Allocate.class, (allocate, view) -> new byte[allocate.bytes()].length);
            onQuery(Search.class, (search, view) -> {
                for (int i = 0; i < search.lookups(); i++) {
                    view.get(KEY);
                }
                return search.lookups();
            });
        }

        private static int parse(Bytes value) {
            return Integer.parseInt(value.toUtf8());
        }
    }

    private static final int RESTRICTED = 1;

    private static TestCluster cluster;
    private static TypedClient counter;

    @BeforeAll
    static void start() {
        cluster = TestCluster.ofJars(PinnedJar.ofClass("counter", 1, Counter.class))
                .withClients(2)
                .withRights(RESTRICTED, new Rights(true, List.of()).withOperations(List.of("counter/Now")))
                .start();
        counter = new TypedClient(cluster.client(), "counter");
        counter.call(new Counter.Add());
        cluster.stop(3);
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    private static <R> Answer<R> certify(Query<R> query) {
        Answer<R> answer = PbftClient.await(counter.read(query, ReadMode.CERTIFIED));
        assertValid(answer.certificate().orElseThrow(), Outcome.EXECUTED);
        return answer;
    }

    private static void assertValid(Certificate certificate, Outcome outcome) {
        assertThat(Certificate.decode(certificate.encode())
                        .verify(cluster.client().cluster())
                        .reason())
                .isEmpty();
        assertThat(certificate.outcome()).isEqualTo(outcome);
    }

    private static String certifiedFailure(CompletableFuture<?> read) {
        var failure = catchThrowableOfType(OperationFailedException.class, () -> PbftClient.await(read));
        assertValid(failure.certificate().orElseThrow(), Outcome.FAILED);
        return failure.getMessage();
    }

    @Test
    void answerReflectsTheLatestWriteAndOrdersNothing() {
        int count = counter.call(new Counter.Add());
        long nextNumber = cluster.client().report().join().next();

        Answer<Integer> answer = certify(new Counter.Count());

        assertThat(answer.value()).isEqualTo(count);
        assertThat(answer.receipt()).isEmpty();
        assertThat(cluster.client().report().join().next()).isEqualTo(nextNumber);
    }

    @Test
    void querySeesTheTimeThatTheClientChose() {
        long before = System.currentTimeMillis();
        Answer<Long> answer = certify(new Counter.Now());

        assertThat(answer.value())
                .isEqualTo(answer.certificate().orElseThrow().timeMillis())
                .isBetween(before, System.currentTimeMillis());
    }

    @Test
    void commandIsRejectedAndChangesNothing() {
        int count = certify(new Counter.Count()).value();
        Bytes command = Service.prefix("counter").concat(Bytes.utf8("{\"type\":\"Add\"}"));

        assertThat(certifiedFailure(cluster.client().read(command, ReadMode.CERTIFIED)))
                .startsWith("[NOT_A_QUERY]");
        assertThat(counter.call(new Counter.Count())).isEqualTo(count);
    }

    @Test
    void permissionsApplyAndTheCertificateNamesTheClient() {
        TypedClient restricted = new TypedClient(cluster.client(RESTRICTED), "counter");

        assertThat(restricted
                        .read(new Counter.Now(), ReadMode.CERTIFIED)
                        .join()
                        .certificate()
                        .orElseThrow()
                        .client())
                .isEqualTo(RESTRICTED);
        assertThat(certifiedFailure(restricted.read(new Counter.Count(), ReadMode.CERTIFIED)))
                .startsWith("[NOT_PERMITTED]");
    }

    @Test
    void manyLargeResultsArriveInFull() {
        KvClient kv = new KvClient(cluster.client());
        byte[] value = new byte[250_000];
        Arrays.fill(value, (byte) 7);
        kv.put(Bytes.utf8("large"), Bytes.wrap(value));

        var reads = IntStream.range(0, 20)
                .mapToObj(i -> kv.getAsync(Bytes.utf8("large"), ReadMode.CERTIFIED))
                .toList();

        for (var read : reads) {
            assertThat(read.join().value()).contains(Bytes.wrap(value));
            assertValid(read.join().certificate().orElseThrow(), Outcome.EXECUTED);
        }
    }

    /** Without the limit, four of these queries would make the primary ignore the client's reads for minutes. */
    @Test
    void floodOfExpensiveQueriesFailsAndLeavesTheClientServed() {
        var flood = IntStream.range(0, 24)
                .mapToObj(i -> counter.read(
                        i % 2 == 0 ? new Counter.Search(1_000_000) : new Counter.Allocate(1 << 30), ReadMode.CERTIFIED))
                .toList();

        flood.forEach(read -> assertThat(certifiedFailure(read)).contains("limit of 200000 steps"));
        assertThat(certify(new Counter.Search(900)).value()).isEqualTo(900);
        assertThat(counter.query(new Counter.Search(2_000))).isEqualTo(2_000);
    }

    @Test
    void idleClientFollowsAChangeOfEra() {
        long era = certify(new Counter.Count()).certificate().orElseThrow().era();
        try (AdminClient admin = AdminClient.fromDirectory(cluster.directory())) {
            ProtocolParameters parameters = cluster.config().parameters();
            admin.acceptingRisks()
                    .setParameters(parameters.toBuilder()
                            .sessionWindow(parameters.sessionWindow() / 2)
                            .build());
        }

        assertThat(certify(new Counter.Count()).certificate().orElseThrow().era())
                .isEqualTo(era + 1);
    }
}
