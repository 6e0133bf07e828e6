package io.pbft.cli.observer;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.audit.observer.Lookups;
import io.pbft.audit.observer.Observer;
import io.pbft.audit.observer.ObserverEndpoint;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.cli.TestToken;
import io.pbft.cli.ledger.LedgerOptions;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.cli.service.TestJars;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.ledger.LedgerDirectory;
import io.pbft.replica.ledger.files.MemoryLedgerFiles;
import io.pbft.replica.ledger.replay.LedgerReplay;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.table.Index;
import io.pbft.replica.table.Table;
import io.pbft.support.Exit;
import io.pbft.support.jar.ServiceFiles;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Shows and proves the rows that a real cluster has written, without the encoding of their keys. */
@Tag("slow")
@Timeout(120)
public class TableAuditTest {
    private static final String ROW = "{\"id\":{\"bank\":\"we st\",\"number\":-7}}";

    @TempDir
    private Path dir;

    @TempDir
    private Path work;

    /** Stores the payment -7 for the bank that an operation names. */
    public static final class Payments implements ServiceProvider, StateMachine {
        record Id(String bank, long number) {}

        record Payment(Id id) {}

        private static final Table<Id, Payment> PAYMENTS =
                Table.of("payments", Payment.class, Id.class, Payment::id, Index.of("id", Id.class, Payment::id));

        @Override
        public String name() {
            return "bank";
        }

        @Override
        public StateMachine create() {
            return this;
        }

        @Override
        public Bytes apply(Operation operation, State state) {
            PAYMENTS.insert(state, new Payment(new Id(operation.payload().toUtf8(), -7)));
            return Bytes.EMPTY;
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            throw new UnsupportedOperationException();
        }
    }

    private static StateMachine machine(Path jar, ClusterConfig genesis) {
        return ServiceFiles.of(List.of(jar)).forReplay(BuiltInServices.of(genesis));
    }

    @Test
    void auditorShowsAndProvesARowByItsTableAndKey() throws Exception {
        ClusterConfig genesis = NewCluster.local(4)
                .withParameters(
                        ProtocolParameters.NEW_CLUSTER.toBuilder().ledger(1).build())
                .in(dir);
        Path jar = TestJars.of(work, Payments.class);
        Path ledger = dir.resolve("replica-0/ledger");
        MemoryLedgerFiles files = new MemoryLedgerFiles();
        LedgerDirectory copy = new LedgerDirectory(files);
        copy.putGenesis(Bytes.utf8(genesis.toJson()));
        LedgerReplay replay =
                new LedgerReplay(copy.source(), genesis, new Ed25519(), machine(jar, genesis), work.resolve("replay"));
        try (Replicas replicas = new Replicas();
                PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            for (int id = 0; id < 4; id++) {
                replicas.start(dir, id, machine(jar, genesis));
            }
            client.call(Service.prefix("bank").concat(Bytes.utf8("-we")));
            long last = client.call(Service.prefix("bank").concat(Bytes.utf8("we st")))
                    .seq();
            replicas.awaitExecuted(0, last);
            run("backup", "--dir", dir, "--id", 0, work.resolve("forces-a-checkpoint.backup"));
            try (Observer observer = new Observer(
                            genesis,
                            work,
                            copy,
                            replay,
                            List.of(LedgerOptions.open(ledger.toString())),
                            Optional.empty());
                    ObserverEndpoint endpoint = new ObserverEndpoint(
                            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                            TestToken.TOKEN,
                            observer,
                            files)) {
                assertThat(observer.start()).isNotDone();
                Eventually.holds(
                        "the observer has the write",
                        () -> observer.status().path("replayedSeq").asLong() >= last);
                checkDisclosureGuard("http://127.0.0.1:" + endpoint.port());
                checkProofs("http://127.0.0.1:" + endpoint.port());
                checkLookups(new Lookups(observer, copy.source()));
            }
        }

        assertThat(changes(ledger, jar, "--table=payments")).hasSize(2);
        assertThat(changes(ledger, jar, "--table=payments", "--key", "-we")).hasSize(1);
        assertThat(changes(ledger, jar, "--table=payments", "--key=[\"we st\",-7]"))
                .singleElement()
                .asString()
                .endsWith(ROW);
    }

    private List<String> changes(Path ledger, Path jar, Object... options) {
        Stream<Object> show = Stream.of(
                "ledger",
                "show",
                ledger,
                "--genesis",
                dir.resolve("cluster.json"),
                "--service",
                jar,
                "--work-dir",
                work);
        return run(Stream.concat(show, Stream.of(options)).toArray())
                .lines()
                .filter(line -> line.startsWith("    sets "))
                .toList();
    }

    private CommandRun prove(String url, String table, String key, String file) {
        String out = "--out=" + work.resolve(file);
        return TestToken.run(
                "ledger", "prove", url, "--service=bank", "--table", table, "--key", key, out, "--accept-risks");
    }

    /** Searches for an absent key that belongs in a leaf with other entries. */
    private static void checkDisclosureGuard(String url) throws IOException, InterruptedException {
        try (HttpClient http = HttpClient.newHttpClient()) {
            int key = 10;
            while (get(http, url + "/proof/key?hex=" + key).statusCode() == 200) {
                assertThat(++key).as("some proof is refused").isLessThan(100);
            }
            String route = url + "/proof/key?hex=" + key;
            for (String query : List.of("", "&disclose=false", "&disclose")) {
                HttpResponse<String> refusal = get(http, route + query);
                assertThat(refusal.statusCode()).isEqualTo(409);
                // The command of 0.10.0 cannot add the parameter, and prints the first 300 characters of a refusal.
                assertThat(refusal.body())
                        .contains("certified read", "disclose=true", "upgrade pbft ledger prove")
                        .hasSizeLessThanOrEqualTo(300);
            }
            assertThat(get(http, route + "&disclose=true").body()).startsWith("PBFTPROF");
        }
    }

    private static HttpResponse<String> get(HttpClient http, String url) throws IOException, InterruptedException {
        return http.send(TestToken.request(URI.create(url)).build(), BodyHandlers.ofString());
    }

    private void checkProofs(String url) {
        assertThat(prove(url, "payments", "[\"we st\",-7]", "present").exit()).isEqualTo(Exit.OK);
        assertThat(run("verify", "--config", dir.resolve("cluster.json"), work.resolve("present")))
                .contains("is present", ROW);
        assertThat(prove(url, "payments", "[\"we st\",7]", "absent").out())
                .contains("\"payments#we%20st#0000000000000000007#\" of the service bank is absent");
        assertThat(prove(url, "payments", "we st", "none").err()).contains("have the parts [text,integer]");
        assertThat(prove(url, "payment", "we st", "none").err()).contains("has no table payment");
        assertThat(work.resolve("none")).doesNotExist();
    }

    private static void checkLookups(Lookups lookups) throws InterruptedException {
        Map<String, String> query = Map.of(
                "service",
                "bank",
                "table",
                "payments",
                "hex",
                Bytes.utf8("[\"we st\",-7]").toHex());

        assertThat(lookups.key(query).toJson().get("value").asText()).isEqualTo(ROW);
        assertThat(lookups.history(query).findValuesAsText("valueText")).containsExactly(ROW);
        assertThatThrownBy(() -> lookups.key(Map.of("table", "payments", "hex", "37")))
                .isInstanceOf(ObserverEndpoint.RequestException.class)
                .hasMessageContaining("has no table payments");
    }
}
