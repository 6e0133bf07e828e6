package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.cli.TestToken;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.HeadFile;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.location.HttpCredential;
import io.pbft.replica.ledger.location.LedgerLocation;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Audits a chartered cluster twice through an unreliable proxy, with pruning, a proactive recovery and a new observer in between.
 * The replicas run in this process. The observers and the audits have their own.
 */
@Tag("long")
class AuditInTwoSittingsIT {
    private static final List<String> FOUNDERS = List.of("acme", "birch", "cedar", "delta");
    private static final int CHECKPOINT_INTERVAL = 64;
    private static final int WRITERS = 4;
    private static final int RECOVERED = 3;

    private final List<Integer> ports = FreePorts.reserveOn("127.0.0.1", 6);

    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path temp;

    private Consortium orgs;
    private Path genesis;
    private Path observerKey;

    @Test
    @SuppressWarnings("try")
    void secondSittingChecksOnlyTheNewEntries() throws Exception {
        foundCluster();
        JsonNode first;
        try (PbftProcess observer = startObserver("first", ports.get(4));
                UnreliableProxy proxy = new UnreliableProxy("http://127.0.0.1:" + ports.get(4))) {
            long seq = write(LedgerLayout.SEGMENT_ENTRIES + CHECKPOINT_INTERVAL);
            awaitObserver("first", ports.get(4), seq);
            CommandRun anonymous = CommandRun.of("ledger", "verify", proxy.url(), "--genesis", genesis, "--json");
            assertThat(anonymous.exit()).isEqualTo(Exit.UNREACHABLE);
            assertThat(anonymous.err()).contains("HTTP status 401", "PBFT_LEDGER_CREDENTIALS_FILE");
            assertThat(Json.parse(anonymous.out()).path("verdict").asText()).isEqualTo("unverifiable");

            first = audit(proxy);
            assertThat(first.required("unchecked")).isEmpty();
            assertThat(first.path("operations").asInt()).isGreaterThan(LedgerLayout.SEGMENT_ENTRIES);
            for (int id = 0; id < FOUNDERS.size(); id++) {
                awaitReplica(id, seq);
                ClusterFixture.run(
                        "ledger", "prune", ledger(id), "--before", seq, "--copy", temp.resolve("first/ledger"));
            }
        }
        recover();
        try (PbftProcess observer = startObserver("second", ports.get(5));
                UnreliableProxy proxy = new UnreliableProxy("http://127.0.0.1:" + ports.get(5))) {
            long seq = write(40);
            awaitObserver("second", ports.get(5), seq);

            JsonNode second = audit(proxy);

            assertThat(second.path("seq").asLong()).isGreaterThanOrEqualTo(seq);
            assertThat(second.path("era").asLong()).isEqualTo(first.path("era").asLong() + 1);
            assertThat(second.path("checked"))
                    .hasToString("[{\"first\":" + first.path("entries") + ",\"last\":"
                            + (second.path("entries").asLong() - 1) + "}]");
            assertThat(proxy.reads).noneMatch(read -> read.startsWith("/bodies/0/0 ") || read.startsWith("/eras/0/1 "));
            JsonNode newcomer = Json.parse(
                    CommandRun.of("ledger", "verify", temp.resolve("second/ledger"), "--genesis", genesis, "--json")
                            .out());
            assertThat(newcomer.path("problems").findValuesAsText("cause")).containsExactly("pruned");
            assertThat(newcomer.path("unchecked")).hasToString("[{\"first\":0,\"last\":4095}]");

            awaitReplica(RECOVERED, seq);
            assertThat(ledger(RECOVERED).resolve("bodies/0/0")).doesNotExist();
        }
    }

    private void foundCluster() throws Exception {
        orgs = new Consortium(temp.resolve("organizations"));
        List<Path> approved =
                orgs.found(FOUNDERS, ports, "--threshold 3 --parameter ledger=1 --parameter batchOperationsMax=1");
        orgs.run("writer", "genesis install", approved);
        orgs.run("auditor", "genesis install", approved);
        genesis = Files.copy(orgs.dir("auditor").resolve("cluster.json"), temp.resolve("genesis.json"));
        StringBuilder enableRecovery = new StringBuilder("recover enable --accept-risks --period 1s");
        for (int id = 0; id < FOUNDERS.size(); id++) {
            enableRecovery.append(
                    " --agent=" + id + "=" + orgs.run(FOUNDERS.get(id), "recover init", agentOptions(id)));
        }
        orgs.shell("delta", "sha256sum '" + genesis + "' > agent/program.sha256");
        inParallel(FOUNDERS.size(), this::startReplica);
        pass("client add --accept-risks --public-key " + orgs.run("writer", "key generate"));
        orgs.run("writer", "key install client-0");
        pass("client add --observer --public-key " + orgs.run("auditor", "key generate"));
        orgs.run("auditor", "key install client-1");
        observerKey = orgs.dir("auditor").resolve("client-1/key.pem");
        pass(enableRecovery.toString());
    }

    private void pass(String command) throws Exception {
        Path proposal = orgs.propose("acme", command);
        orgs.run("birch", "config");
        orgs.run("cedar", "config");
        orgs.pass(proposal, "acme", "birch", "cedar");
    }

    private ReplicaServer startReplica(int id) {
        return replicas.start(
                orgs.dir(FOUNDERS.get(id)), id, BuiltInServices.of(ClusterConfig.read(genesis, new Ed25519())));
    }

    private List<Object> agentOptions(int id) {
        return List.of("--id", id, "--agent-dir", orgs.home(FOUNDERS.get(id)).resolve("agent"));
    }

    /** The test takes the place of the service manager that stops and starts the replica. */
    private void recover() throws Exception {
        replicas.stop(RECOVERED);
        orgs.run("delta", "recover run --once --give-up-seconds 300 --stop true --start true", agentOptions(RECOVERED));
        startReplica(RECOVERED);
    }

    private Path ledger(int id) {
        return ReplicaFolder.of(orgs.dir(FOUNDERS.get(id)), id).ledger();
    }

    private PbftProcess startObserver(String name, int port) throws Exception {
        PbftProcess observer = PbftProcess.start(
                "observer",
                "--data",
                temp.resolve(name),
                "--genesis",
                genesis,
                "--client",
                1,
                "--key",
                observerKey,
                "--http",
                "127.0.0.1:" + port);
        observer.awaitErr(line -> line.contains("serves on"));
        return observer;
    }

    /** Adds an entry for each write, and returns the last sequence number. Further writes then reach the next checkpoint. */
    private long write(int count) {
        long seq = Collections.max(inParallel(WRITERS, writer -> put(count / WRITERS)));
        put(CHECKPOINT_INTERVAL);
        return seq;
    }

    private static <T> List<T> inParallel(int count, IntFunction<T> work) {
        List<CompletableFuture<T>> started = IntStream.range(0, count)
                .mapToObj(i -> CompletableFuture.supplyAsync(() -> work.apply(i), task -> new Thread(task).start()))
                .toList();
        return started.stream().map(CompletableFuture::join).toList();
    }

    private long put(int count) {
        long seq = 0;
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(orgs.dir("writer"), 0)
                .withDeadline(Duration.ofSeconds(PbftProcess.TIMEOUT_SECONDS)))) {
            for (int i = 0; i < count; i++) {
                seq = client.call(new KvOperation.Put(Bytes.utf8("k"), Bytes.utf8("v" + i)).encode())
                        .seq();
            }
        }
        return seq;
    }

    private static void awaitHead(Path copy, long seq) {
        Path head = copy.resolve(LedgerLayout.HEAD);
        Eventually.holds(
                copy + " reaches " + seq,
                () -> Files.exists(head) && HeadFile.read(head).seq() >= seq);
    }

    private void awaitReplica(int id, long seq) {
        awaitHead(ledger(id), seq);
        Eventually.holds(
                "replica " + id + " has no gaps",
                () -> Optional.ofNullable(StatusResult.query(new ClusterDirectory(orgs.dir(FOUNDERS.get(id))), id)
                                .status())
                        .map(ReplicaStatus::ledger)
                        .filter(ledger -> !ledger.hasGaps())
                        .isPresent());
    }

    private void awaitObserver(String name, int port, long seq) {
        awaitHead(temp.resolve(name).resolve("ledger"), seq);
        LedgerSource observer =
                LedgerLocation.open("http://127.0.0.1:" + port, url -> () -> new HttpCredential.Bearer(TestToken.TEXT));
        Eventually.holds(
                "the " + name + " observer has no gaps",
                () -> Json.parse(observer.read("status", 0, 10_000).join().toUtf8())
                                .required("missingEntries")
                                .asLong()
                        == 0);
    }

    private JsonNode audit(UnreliableProxy proxy) throws Exception {
        Path credentials =
                Files.writeString(temp.resolve("credentials"), proxy.url() + " basic " + UnreliableProxy.LOGIN + "\n");
        try (PbftProcess process = PbftProcess.startAfter(
                "unset PBFT_LEDGER_CREDENTIALS; export PBFT_LEDGER_CREDENTIALS_FILE='" + credentials + "'",
                "ledger",
                "verify",
                proxy.url(),
                "--genesis",
                genesis,
                "--resume",
                temp.resolve("mine.head"),
                "--json")) {
            PbftProcess.Result result = process.result();
            assertThat(result.exit()).as(result.out() + result.err()).isZero();
            assertThat(proxy.failures).hasValueGreaterThan(1);
            return Json.parse(result.out());
        }
    }
}
