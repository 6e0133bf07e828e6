package io.pbft.cli.gateway;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.client.ClientConfig;
import io.pbft.client.OperationFailedException;
import io.pbft.client.OperationLog;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.client.Reply;
import io.pbft.client.admin.AdminClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.gateway.Answer;
import io.pbft.gateway.KeyInheritance;
import io.pbft.gateway.KeyedOperations;
import io.pbft.gateway.SegmentLog;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.message.client.LogBinding;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.service.Services;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs several logs of one client against real replicas. Each test of the shared cluster has its own clients. */
@Tag("slow")
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class LogBindingTest {
    private static final Duration PATIENT = Duration.ofSeconds(60);
    private static final Replicas REPLICAS = new Replicas();

    @TempDir
    private static Path dir;

    @TempDir
    private Path root;

    private final List<KeyedOperations> running = new ArrayList<>();

    @BeforeAll
    static void startCluster() {
        NewCluster.local(4)
                .withClients(9)
                .withParameters(ProtocolParameters.builder().ledger(1).build())
                .in(dir);
        start(REPLICAS, dir);
        increment(client(0), "first");
    }

    private static void start(Replicas replicas, Path cluster) {
        replicas.startFour(cluster, () -> Services.of(new KvStateMachine()));
    }

    @AfterAll
    static void stopCluster() {
        REPLICAS.close();
    }

    @AfterEach
    void stopGateways() {
        running.forEach(KeyedOperations::close);
        running.clear();
    }

    private static ClientConfig client(int id) {
        return ClientConfig.fromDirectory(dir, id).withDeadline(PATIENT);
    }

    private KeyedOperations open(ClientConfig client, String name, Optional<String> replaced, LongSupplier clock)
            throws IOException {
        KeyInheritance inheritance = new KeyInheritance(Optional.empty(), root, Optional.empty(), replaced);
        running.add(new KeyedOperations(
                client.withCloseTimeout(Duration.ofMillis(1)),
                inheritance,
                Files.createDirectories(root.resolve(name)),
                PATIENT,
                100,
                clock));
        return running.getLast();
    }

    private KeyedOperations open(ClientConfig client, String name) throws IOException {
        return open(client, name, Optional.empty(), () -> 0);
    }

    private KeyedOperations takeOver(ClientConfig client, String name, LogBinding replaced) throws IOException {
        KeyedOperations gateway = open(client, name, Optional.of(replaced.name()), () -> 0);
        Eventually.holds("the log takes over", () -> !binding(gateway.client()).equals(replaced));
        return gateway;
    }

    private static Bytes increment(String counter) {
        return new KvOperation.Increment(Bytes.utf8(counter), 1).encode();
    }

    /** Increments a counter as {@code pbft call} would, and returns its new value. */
    private static long increment(ClientConfig config, String counter) {
        try (PbftClient client = PbftClient.connect(config)) {
            return ((KvResult.Incremented)
                            KvResult.decode(client.call(increment(counter)).result()))
                    .value();
        }
    }

    private static Answer.Kind send(KeyedOperations gateway, String key) {
        return gateway.submit(List.of(key), increment(key)).join().kind();
    }

    private static LogBinding binding(PbftClient client) {
        return client.readWithoutOrdering(LogBinding.QUERY, PATIENT)
                .handle((reply, _) -> reply == null
                        ? LogBinding.NONE
                        : LogBinding.decode(reply.result()).orElseThrow())
                .join();
    }

    private static LogBinding awaitBinding(KeyedOperations gateway) {
        Eventually.holds("the log is bound", () -> !binding(gateway.client()).equals(LogBinding.NONE));
        return binding(gateway.client());
    }

    private static void assertRefused(KeyedOperations gateway, LogBinding bound) {
        assertThatThrownBy(gateway.failure()::join).hasMessageEndingWith("--replace-log " + bound.name());
    }

    @Test
    void secondLogIsRefusedUnlessItNamesTheCurrentBinding() throws IOException {
        KeyedOperations first = open(client(0), "first");
        assertThat(send(first, "order")).isEqualTo(Answer.Kind.EXECUTED);
        LogBinding original = binding(first.client());
        CommandRun refused = CommandRun.of(
                "gateway",
                "--dir",
                dir,
                "--client=0",
                "--listen",
                "127.0.0.1:" + ClusterFixture.reserveFourPorts(),
                "--replace-log",
                "typo");
        assertThat(refused.exit()).isEqualTo(2);
        assertThat(refused.err()).contains("--replace-log " + original.name());
        assertThat(increment(client(0), "order")).isEqualTo(2);

        KeyedOperations second = takeOver(client(0), "second", original);
        assertThat(send(second, "new")).isEqualTo(Answer.Kind.EXECUTED);
        LogBinding replacing = binding(second.client());
        assertRefused(first, replacing);
        stopGateways();
        assertThat(send(open(client(0), "second", Optional.of(original.name()), () -> 0), "restarted"))
                .isEqualTo(Answer.Kind.EXECUTED);
        stopGateways();

        // The option stays forgotten while the first log returns.
        KeyedOperations returned = takeOver(client(0), "first", replacing);
        assertRefused(open(client(0), "second", Optional.of(original.name()), () -> 0), binding(returned.client()));
        assertThat(send(returned, "order")).isEqualTo(Answer.Kind.EXECUTED);
        assertThat(increment(client(0), "order")).isEqualTo(3);

        String[] shown = {""};
        Eventually.holds("the ledger has the takeovers", () -> {
            shown[0] = CommandRun.of(
                            "ledger",
                            "show",
                            dir.resolve("replica-0/ledger"),
                            "--genesis",
                            dir.resolve("cluster.json"),
                            "--client=0",
                            "--replay")
                    .out();
            return shown[0].contains("EXECUTED (3)");
        });
        assertThat(shown[0]).contains("bind the sender's log instead of " + replacing.name());
        run("ledger", "replay", dir.resolve("replica-0/ledger"), "--genesis", dir.resolve("cluster.json"));
    }

    /** A log that never checks its binding, and can delay a request after it was signed. */
    private static final class BlindLog implements OperationLog, OperationLog.Entry {
        private final long id;
        private final CompletableFuture<Request> signed = new CompletableFuture<>();
        private final CompletableFuture<Throwable> failure = new CompletableFuture<>();
        private volatile CompletableFuture<Void> durable = CompletableFuture.completedFuture(null);

        BlindLog(long id) {
            this.id = id;
        }

        @Override
        public CompletableFuture<?> sync() {
            return durable;
        }

        @Override
        public long id() {
            return id;
        }

        @Override
        public void numbered(Request request, long number) {
            signed.complete(request);
        }

        @Override
        public void completed(Reply reply, Throwable error) {
            failure.complete(error);
        }
    }

    @Test
    void replicasRefuseDelayedAndNewRequestsOfAReplacedLogButNotALogWithoutAnId() throws IOException {
        BlindLog log = new BlindLog(7);
        try (PbftClient replaced = PbftClient.connectLogged(client(1), log);
                PbftClient lines = PbftClient.connectLogged(client(1), new BlindLog(LogBinding.NO_LOG))) {
            replaced.call(increment("delayed"));
            log.durable = new CompletableFuture<>();
            replaced.submitLogged(increment("delayed"), log);
            log.signed.join();
            KeyedOperations gateway = takeOver(client(1), "new", new LogBinding(7, 1));
            log.durable.complete(null);

            assertThat(log.failure.join()).hasMessageContaining("[WRONG_LOG]");
            assertThat(Answer.send(replaced, increment("delayed"), true).join().kind())
                    .isEqualTo(Answer.Kind.REJECTED);
            assertThat(lines.call(increment("delayed")).result()).isEqualTo(new KvResult.Incremented(2).encode());
            assertThatThrownBy(() -> lines.call(binding(lines).encode())).hasMessageContaining("[WRONG_LOG]");
            assertThat(send(gateway, "undisturbed")).isEqualTo(Answer.Kind.EXECUTED);
        }
    }

    @Test
    void unansweredRequestOfAReplacedLogIsNeverExecutedAndReleasesItsKey() throws IOException {
        AtomicBoolean armed = new AtomicBoolean();
        // The log reads its clock after each sync, so the request is durable but never sent.
        KeyedOperations crashing = open(client(2), "crashed", Optional.empty(), () -> {
            if (Thread.currentThread().getName().startsWith("gateway-sync") && armed.getAndSet(false)) {
                throw new IllegalStateException("simulated crash");
            }
            return 0;
        });
        LogBinding original = awaitBinding(crashing);
        armed.set(true);
        var unused = crashing.submit(List.of("unanswered"), increment("unanswered"));
        Eventually.holds("the request is durable", () -> !armed.get());
        stopGateways();

        LogBinding replacing = binding(takeOver(client(2), "new", original).client());
        assertRefused(open(client(2), "crashed"), replacing);
        stopGateways();
        KeyedOperations returned = takeOver(client(2), "crashed", replacing);
        assertThat(increment(client(2), "unanswered")).isEqualTo(1);
        assertThat(send(returned, "unanswered")).isEqualTo(Answer.Kind.EXECUTED);
        assertThat(increment(client(2), "unanswered")).isEqualTo(3);
    }

    /** Writes a log as release 0.10.0 does: without an ID, and with an unanswered request whose number names no log. */
    private void writeOldLog(ClientConfig client, String key) throws IOException {
        WireWriter record = new WireWriter();
        record.u8(1);
        LongStream.of(System.currentTimeMillis() << 20, 1, 1, -1, 1).forEach(record::i64);
        record.bytes(increment(key));
        record.i64(1);
        record.digest(Digest.of(Bytes.utf8(key)));
        record.digest(Digest.of(increment(key)));
        record.i64(1);
        Digest owner = KeyInheritance.owner(client.cluster().clusterId(), client.clientId());
        Path directory = Files.createDirectory(root.resolve(key));
        try (SegmentLog log = new SegmentLog(directory, () -> owner, PATIENT, () -> 0, (_, _) -> {})) {
            log.append(record.toBytes());
            log.sync().join();
        }
    }

    @Test
    void oldLogResendsItsUnansweredRequestUnlessADifferentLogIsBound() throws IOException {
        writeOldLog(client(8), "upgraded");
        KeyedOperations upgraded = open(client(8), "upgraded");
        assertThat(send(upgraded, "upgraded")).isEqualTo(Answer.Kind.EXECUTED);
        assertThat(increment(client(8), "upgraded")).isEqualTo(2);

        writeOldLog(client(8), "late");
        LogBinding bound = awaitBinding(upgraded);
        assertRefused(open(client(8), "late"), bound);
        assertThat(increment(client(8), "late")).isEqualTo(1);
    }

    @Test
    void restrictedClientsBindAndReadOnlyClientsDoNot() throws IOException {
        try (AdminClient admin = AdminClient.fromDirectory(dir)) {
            admin.setRights(3, new Rights(false, List.of(Bytes.utf8("a/"))));
            admin.setRights(4, Rights.ALL.withOperations(List.of("bank/Transfer")));
            admin.acceptingRisks().setQuota(5, 1);
            admin.setRights(6, new Rights(true, List.of()));
        }
        for (int id = 3; id <= 5; id++) {
            KeyedOperations restricted = open(client(id), "first-" + id);
            LogBinding bound = awaitBinding(restricted);
            assertThat(send(restricted, "denied")).isEqualTo(Answer.Kind.FAILED);
            assertRefused(open(client(id), "second-" + id), bound);
        }
        for (String name : List.of("reader", "second-reader")) {
            Bytes get = new KvOperation.Get(Bytes.utf8("first")).encode();
            assertThat(open(client(6), name).submit(List.of("get"), get).join().kind())
                    .isEqualTo(Answer.Kind.EXECUTED);
        }
        assertThat(running.getLast().client().readWithoutOrdering(LogBinding.QUERY, PATIENT))
                .as("no service receives the check of a read-only client")
                .succeedsWithin(PATIENT)
                .extracting(Reply::result)
                .isEqualTo(Bytes.EMPTY);
    }

    @Test
    void certifiedReadOfABindingFailsWithACertificate() {
        try (PbftClient client = PbftClient.connect(client(0).withDeadline(Duration.ofSeconds(15)))) {
            assertThatThrownBy(() -> client.query(LogBinding.QUERY, ReadMode.CERTIFIED))
                    .isInstanceOfSatisfying(
                            OperationFailedException.class,
                            failure -> assertThat(failure.certificate()).isPresent());
        }
    }

    @Test
    void bindingSurvivesARotationOfTheKeyButNotTheLossOfTheKeys() throws IOException {
        LogBinding bound = awaitBinding(open(client(7), "log"));
        stopGateways();
        Bytes key = Digest.of(Bytes.utf8("rotated")).toBytes();
        PublicKey publicKey = new Ed25519().signer(key).publicKey();
        try (AdminClient admin = AdminClient.fromDirectory(dir)) {
            admin.rotateClientKey(7, publicKey);
        }
        ClusterConfig old = client(0).cluster();
        List<ClusterConfig.ClientInfo> clients = new ArrayList<>(old.clients());
        clients.set(7, new ClusterConfig.ClientInfo(7, publicKey));
        ClusterConfig cluster = new ClusterConfig(
                old.clusterId(), old.replicas(), clients, old.parameters(), old.administrators(), old.era());
        ClientConfig rotated = ClientConfig.of(cluster, 7, key).withDeadline(PATIENT);
        assertThat(send(open(rotated, "log"), "rotated")).isEqualTo(Answer.Kind.EXECUTED);
        stopGateways();

        Files.delete(root.resolve("log/" + "0".repeat(18) + ".keys"));
        assertRefused(open(rotated, "log"), bound);
        stopGateways();
        Files.writeString(root.resolve("log/log-id"), "\0\0");
        assertThatThrownBy(() -> open(rotated, "log")).hasMessageContaining("log-id is corrupt. Delete it");
    }

    @Test
    void logThatStartsWithoutTheClusterBindsOnceTheLevelRisesAndStaysBound(@TempDir Path old) throws IOException {
        ClusterFixture.create(old, 1);
        ClusterFixture.lowerGeneration(old, 7);
        ClientConfig client = ClientConfig.fromDirectory(old, 0).withDeadline(PATIENT);
        open(client, "abandoned");
        stopGateways();
        KeyedOperations gateway = open(client, "log");
        try (Replicas replicas = new Replicas()) {
            start(replicas, old);
            assertThat(send(gateway, "order")).isEqualTo(Answer.Kind.EXECUTED);
            assertThat(send(open(client, "second"), "order"))
                    .as("level 7 keeps its results")
                    .isEqualTo(Answer.Kind.EXECUTED);
            running.removeLast().close();
            assertThat(binding(gateway.client())).isEqualTo(LogBinding.NONE);

            try (AdminClient admin = AdminClient.fromDirectory(old)) {
                admin.acceptingRisks().activateService(FeatureLevel.SERVICE, 8);
            }
            LogBinding bound = awaitBinding(gateway);
            replicas.stopAll();
            KeyedOperations wrong = open(client, "abandoned");
            var unused = wrong.submit(List.of("order"), increment("order"));
            start(replicas, old);
            assertRefused(wrong, bound);
            assertThat(send(gateway, "later")).isEqualTo(Answer.Kind.EXECUTED);
            assertThat(increment(client, "order")).isEqualTo(3);
        }
    }
}
