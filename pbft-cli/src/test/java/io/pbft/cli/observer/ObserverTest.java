package io.pbft.cli.observer;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.audit.observer.Observer;
import io.pbft.audit.observer.ObserverEndpoint;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.TestToken;
import io.pbft.cli.ledger.ExampleLedger;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerDirectory;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.PruneMark;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.replica.ledger.files.LedgerFiles;
import io.pbft.replica.ledger.files.MemoryLedgerFiles;
import io.pbft.replica.ledger.proof.LedgerProver;
import io.pbft.replica.ledger.replay.LedgerReplay;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs an observer with its HTTP server on signed example ledgers. */
class ObserverTest {
    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final MemoryLedgerFiles sourceFiles = new MemoryLedgerFiles();
    private final ExampleLedger source = new ExampleLedger(sourceFiles);

    @TempDir
    private Path data;

    private final class Running implements AutoCloseable {
        private final LedgerFiles files = DiskLedgerFiles.unreadableForOthers(data.resolve("ledger"));
        private final LedgerDirectory directory = new LedgerDirectory(files);
        private final Observer observer;
        private final ObserverEndpoint endpoint;
        private final CompletableFuture<Void> ended;

        Running(LedgerSource... sources) throws IOException {
            ClusterConfig genesis = source.genesis;
            directory.putGenesis(Bytes.utf8(genesis.toJson()));
            LedgerReplay replay = new LedgerReplay(
                    directory.source(), genesis, new Ed25519(), new KvStateMachine(), data.resolve("replay"));
            observer = new Observer(genesis, data, directory, replay, List.of(sources), Optional.empty());
            endpoint = new ObserverEndpoint(
                    new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), TestToken.TOKEN, observer, files);
            ended = observer.start();
        }

        HttpResponse<String> send(String method, String path) {
            HttpRequest request = TestToken.request(URI.create("http://127.0.0.1:" + endpoint.port() + path))
                    .method(method, HttpRequest.BodyPublishers.noBody())
                    .build();
            return http.sendAsync(request, HttpResponse.BodyHandlers.ofString()).join();
        }

        JsonNode status() {
            assertThat(ended).isNotDone();
            return Json.parse(send("GET", "/status").body());
        }

        void awaitCopy() {
            Eventually.holds("the copy is complete", () -> {
                JsonNode status = status();
                return status.has("head") && status.get("missingEntries").asLong() == 0;
            });
        }

        void awaitForks(int count) {
            Eventually.holds(count + " forks", () -> status().get("forks").size() == count);
        }

        @Override
        public void close() {
            endpoint.close();
            observer.close();
            directory.close();
        }
    }

    @Test
    @Tag("slow")
    void forkIsReportedAcrossRestartsUntilItIsAcknowledged() throws IOException {
        LedgerSource ours =
                source.put("k", "1").put("k", "2").checkpoint(8).directory.source();
        ExampleLedger branch = new ExampleLedger().put("k", "other").checkpoint(4);
        AtomicInteger polls = new AtomicInteger();
        LedgerSource theirs = (file, offset, length) -> {
            polls.addAndGet(file.equals(LedgerLayout.HEAD) ? 1 : 0);
            return branch.directory.source().read(file, offset, length);
        };
        try (Running first = new Running(ours, theirs)) {
            first.awaitForks(1);
        }
        Path evidence = data.resolve("ledger/conflicts/8.theirs");
        try (Running withoutThatSource = new Running(ours)) {
            assertThat(withoutThatSource.send("GET", "/key?hex=6b").body()).contains("has forked", evidence.toString());
            assertThat(withoutThatSource.send("GET", "/metrics").body()).contains("pbft_observer_forks 1.0");
        }
        Path genesis = data.resolve("ledger/genesis.json");
        CommandRun blame = CommandRun.of(
                "ledger",
                "blame",
                evidence,
                data.resolve("ledger"),
                "--genesis",
                genesis,
                "--out",
                data.resolve("out"));
        assertThat(blame.out()).as(blame.err()).contains("has forked");

        try (Running running = new Running(ours, theirs)) {
            assertThat(CommandRun.of("ledger", "acknowledge", data).err()).contains("is not a ledger");
            assertThat(run("ledger", "acknowledge", data.resolve("ledger"))).contains(evidence.toString());
            running.awaitForks(0);
            int before = polls.get();
            Eventually.holds("two more polls", () -> polls.get() > before + 2);
            assertThat(running.status().get("forks")).isEmpty();
            assertThat(running.send("GET", "/metrics").body())
                    .contains("pbft_observer_forks 0.0", "pbft_observer_failing_sources 1.0")
                    .contains("pbft_observer_dropped_log_lines_total 0.0");

            branch.put("k", "more").checkpoint(6);
            running.awaitForks(1);
        }
        assertThat(HeadFrames.decode(Bytes.wrap(Files.readAllBytes(evidence))))
                .hasValueSatisfying(head -> assertThat(head.seq()).isEqualTo(4));
    }

    @Test
    void observerAnswersHeadAndKeepsItsFilesFromOtherUsers() throws IOException {
        try (Running running =
                new Running(source.put("k", "1").checkpoint(4).directory.source())) {
            running.awaitCopy();
            for (String path : List.of("/", "/head", "/index/0/0", "/status", "/metrics", "/pruned")) {
                HttpResponse<String> head = running.send("HEAD", path);
                assertThat(head.statusCode()).as(path).isEqualTo(path.equals("/pruned") ? 404 : 200);
                assertThat(head.body()).isEmpty();
            }
            assertThat(running.send("HEAD", "/head").headers().firstValueAsLong("Content-Length"))
                    .hasValue(Files.size(data.resolve("ledger/head")));
            assertThat(running.send("PUT", "/head").headers().firstValue("Allow"))
                    .contains("GET, HEAD");
            assertThat(running.status().get("clusterId").asText())
                    .isEqualTo(source.genesis.clusterId().toHex());
            assertThat(running.status().at("/head/timeMillis").asLong()).isEqualTo(1_700_000_001_000L);
        }
        try (Stream<Path> all = Files.walk(data)) {
            assertThat(all.filter(file -> file.startsWith(data.resolve("ledger")) || file.endsWith("data.mdb")))
                    .anyMatch(file -> file.endsWith("data.mdb"))
                    .allSatisfy(file -> assertThat(Files.getPosixFilePermissions(file))
                            .doesNotContain(PosixFilePermission.OTHERS_READ));
        }
    }

    @Test
    @Tag("slow")
    void observerAfterPruningProvesNewReceiptsAndNamesThePruning() throws IOException {
        int segment = LedgerLayout.SEGMENT_ENTRIES;
        for (int entry = 0; entry <= segment; entry++) {
            source.put("k", "v");
        }
        source.checkpoint(5_000);
        sourceFiles.replace("bodies/0/0", Bytes.EMPTY);
        sourceFiles.replace(LedgerLayout.PRUNED, new PruneMark(segment, segment).encode());

        try (Running running = new Running(source.directory.source())) {
            running.awaitCopy();

            assertThat(running.status().get("prunedEntries").asLong()).isEqualTo(segment);
            assertThat(running.send("GET", "/key?hex=6b").body()).contains("before entry 4096 were pruned", "--backup");
        }
        LedgerProver prover = new LedgerProver(LedgerSource.of(new DiskLedgerFiles(data.resolve("ledger"))));
        assertThatThrownBy(() -> source.inclusion(prover, 0)).hasMessageContaining("has pruned");
        assertThat(source.inclusion(prover, segment).entryPath().index()).isEqualTo(segment);

        // A copy that release 0.4.0 made after the pruning has only the last hash of that index.
        byte[] index = Files.readAllBytes(data.resolve("ledger/index/0/0"));
        byte[] lastHash = new byte[index.length];
        System.arraycopy(index, index.length - 32, lastHash, index.length - 32, 32);
        Files.write(data.resolve("ledger/index/0/0"), lastHash);
        assertThat(source.inclusion(prover, segment).entryPath().index()).isEqualTo(segment);
    }
}
