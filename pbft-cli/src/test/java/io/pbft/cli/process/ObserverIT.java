package io.pbft.cli.process;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.SoftAssertions.assertSoftly;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.cli.TestToken;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.service.Service;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.proof.LedgerProof;
import io.pbft.replica.ledger.proof.ProofFile;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.text.Json;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The replicas run in this process, with one service that the observers lack. Each observer has its own process. */
@Tag("long")
class ObserverIT {
    private static final String MARKUP = "<b id=injected>bold</b>";
    private static final String RIGHT_TO_LEFT = Character.toString(0x202e);

    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path temp;

    private Path dir;
    private Path genesisFile;
    private ClusterConfig genesis;
    private int client;

    /** A process of {@code pbft observer}. */
    private final class RunningObserver implements AutoCloseable {
        final int port = FreePorts.reserveOn("127.0.0.1", 1).get(0);
        final String url = "http://127.0.0.1:" + port;
        final PbftProcess process;

        RunningObserver(String name, Object... options) throws Exception {
            Stream<Object> common = Stream.of(
                    "observer", "--data", temp.resolve(name), "--genesis", genesisFile, "--http", "127.0.0.1:" + port);
            process =
                    PbftProcess.start(Stream.concat(common, Stream.of(options)).toArray());
            process.awaitErr(line -> line.contains("serves on"));
        }

        HttpRequest.Builder request(String path) {
            return TestToken.request(URI.create(url + path));
        }

        String get(String path) {
            return new String(send(request(path)).body(), StandardCharsets.UTF_8);
        }

        void awaitValue(String value) {
            Eventually.holds(
                    "the observer has " + value, () -> get("/key?hex=6b").contains(value));
        }

        LedgerProof verified(HttpRequest.Builder request) throws IOException {
            return ProofFile.verify(
                    genesis,
                    new Ed25519(),
                    new ByteArrayInputStream(send(request).body()),
                    Optional.empty());
        }

        @Override
        public void close() {
            process.close();
        }
    }

    private HttpResponse<byte[]> send(HttpRequest.Builder request) {
        return http.sendAsync(request.build(), HttpResponse.BodyHandlers.ofByteArray())
                .join();
    }

    private void startCluster(boolean ledger) throws IOException {
        dir = temp.resolve("cluster");
        genesis = new ClusterDirectory(dir)
                .create(new ClusterDirectory.Layout("127.0.0.1", FreePorts.reserveOn("127.0.0.1", 4), 1)
                        .withLedger(ledger));
        genesisFile = Files.copy(dir.resolve("cluster.json"), temp.resolve("genesis.json"));
        replicas.startFour(dir, () -> BuiltInServices.of(genesis).with("extra", new KvStateMachine()));
        client = Integer.parseInt(run("client", "add", "--dir", dir, "--observer"));
    }

    private RunningObserver observeVoters(String name, int id, Object... options) throws Exception {
        Stream<Object> identity = Stream.of("--client", id, "--key", dir.resolve("client-" + id + "/key.pem"));
        return new RunningObserver(
                name, Stream.concat(identity, Stream.of(options)).toArray());
    }

    private CommandRun replay(String location, Object... options) {
        Stream<Object> common = Stream.of("ledger", "replay", location, "--genesis", genesisFile, "--work-dir", temp);
        return TestToken.run(Stream.concat(common, Stream.of(options)).toArray());
    }

    @Test
    void observerFollowsErasCatchesUpAndStopsReadsAfterAMismatch() throws Exception {
        startCluster(true);
        try (RunningObserver first = observeVoters("first", client);
                RunningObserver refused = observeVoters("refused", 0)) {
            run("put", "--dir", dir, "k", "one");
            run("params", "set", "--dir", dir, "checkpointInterval=4", "window=16");
            writeAndCheckpoint("two");
            first.awaitValue("two");
            Eventually.holds("the replicas refuse", () -> refused.get("/status").contains("only to observers"));
            assertThat(send(refused.request("/head")).statusCode()).isEqualTo(404);
        }
        for (int id = 0; id < 4; id++) {
            replicas.awaitEra(1 + id);
            run("key", "rotate", "--dir", dir, "replica-" + id);
        }
        writeAndCheckpoint("three");
        try (RunningObserver second = observeVoters("second", client);
                RunningObserver first = new RunningObserver("first", "--from", second.url)) {
            first.awaitValue("three");
            assertThat(first.process.awaitErr(line -> line.contains("Replayed from")))
                    .doesNotContain("entry 0 ");
            LedgerProof.Key proof = (LedgerProof.Key) first.verified(first.request("/proof/key?hex=6b&disclose=true"));
            assertThat(proof.path().value()).contains(Bytes.utf8("three"));
            assertThat(HeadFrames.era(proof.head())).isEqualTo(5);
            CommandRun replay = replay(first.url);
            assertThat(replay.out()).as(replay.err()).contains("Reproduced the certified state root");
            Path absence = temp.resolve("absent.proof");
            TestToken.pass("ledger", "prove", first.url, "--key", "missing", "--out", absence, "--accept-risks");
            run("verify", "--config", genesisFile, absence);
            assertThat(Json.parse(first.get("/history?hex=6b")).findValuesAsText("valueText"))
                    .as("the changes before and after the restart")
                    .startsWith("\"three\"")
                    .endsWith("\"two\"", "\"one\"");
            checkBadRequests(first);

            try (PbftClient writer = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
                writer.call(Service.prefix("extra").concat(new KvOperation.Put(Bytes.utf8("k"), Bytes.EMPTY).encode()));
            }
            writeAndCheckpoint("four");
            first.awaitValue("differ from the certified ones");
            assertThat(send(first.request("/proof/key?hex=6b")).statusCode()).isEqualTo(503);
            long entries = Json.parse(first.get("/status")).at("/head/entries").asLong();
            writeAndCheckpoint("five");
            Eventually.holds(
                    "the observer keeps archiving",
                    () -> Json.parse(first.get("/status")).at("/head/entries").asLong() > entries);
            CommandRun mismatch = replay(first.url);
            assertThat(mismatch.exit()).isEqualTo(1);
            assertThat(mismatch.err()).contains("the outcomes of entry");
        }
    }

    /** Writes often enough to reach a checkpoint without the idle timer. */
    private void writeAndCheckpoint(String value) {
        try (PbftClient writer = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            for (int i = 0; i < 4; i++) {
                writer.call(new KvOperation.Put(Bytes.utf8("k"), Bytes.utf8(value)).encode());
            }
        }
    }

    private void checkBadRequests(RunningObserver observer) throws IOException {
        Map.of(
                        "/key?hex=zz",
                        400,
                        "/key",
                        400,
                        "/history?hex=6b&before=x",
                        400,
                        "/proof/key?hex=6b&fromEra=x",
                        400,
                        "/newest-era.json",
                        404,
                        "/receipt",
                        405)
                .forEach((path, status) -> assertThat(
                                send(observer.request(path)).statusCode())
                        .as(path)
                        .isEqualTo(status));
        assertThat(send(observer.request("/head").header("Range", "bytes=1-4")).body())
                .hasSize(4);
        assertThat(send(observer.request("/head").header("Range", "bytes=99999-"))
                        .statusCode())
                .isEqualTo(416);
        try (Socket socket = new Socket(InetAddress.getByName("127.0.0.1"), observer.port)) {
            socket.getOutputStream()
                    .write(Bytes.utf8("GET /head HTTP/1.1\r\nHost: other.invalid\r\n\r\n")
                            .toByteArray());
            assertThat(socket.getInputStream().readNBytes(12))
                    .asString(StandardCharsets.UTF_8)
                    .endsWith("403");
        }
    }

    @Test
    void ledgerThatBeganLaterReplaysFromABackupAndThePageShowsIt() throws Exception {
        startCluster(false);
        run("put", "--dir", dir, "early", MARKUP);
        run("params", "set", "--dir", dir, "ledger=1", "checkpointInterval=4", "window=16");
        replicas.awaitEra(1);
        writeAndCheckpoint("one");
        Path backup = temp.resolve("backup");
        run("backup", "--dir", dir, backup);
        Path receipt = temp.resolve("receipt");
        run("put", "--dir", dir, "--receipt", receipt, "other", "value");
        try (PbftClient writer = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            writer.call(new KvOperation.Put(Bytes.utf8("other"), Bytes.utf8(RIGHT_TO_LEFT + "eulav")).encode());
            writer.call(new KvOperation.Put(Bytes.utf8("größe"), Bytes.utf8("груз \\u{e4}")).encode());
        }
        writeAndCheckpoint("two");
        try (RunningObserver observer = observeVoters("observer", client, "--backup", backup)) {
            observer.awaitValue("two");
            assertThat(replay(observer.url).err()).contains("era 0 has no ledger", "--backup");
            CommandRun replay = replay(observer.url, "--backup", backup);
            assertThat(replay.out()).as(replay.err()).contains("Reproduced the certified state root");
            assertThat(observer.verified(
                            observer.request("/proof/inclusion").POST(HttpRequest.BodyPublishers.ofFile(receipt))))
                    .isInstanceOf(LedgerProof.Inclusion.class);
            try (Browser browser = new Browser(temp)) {
                checkPage(browser, observer, receipt);
                checkUnusualKeys(browser);
                checkTokens(browser);
            }
        }
    }

    /** Shows the question and the start of the file on the page, instead of a dialog and a download. */
    private static void checkProofDownload(Browser browser) {
        assertThat(browser.evaluate("""
                        (() => {
                          const result = document.getElementById('key-result');
                          window.confirm = question => !result.append(question);
                          const create = URL.createObjectURL;
                          URL.createObjectURL = blob => {
                            URL.createObjectURL = create;
                            blob.slice(0, 8).text().then(magic => result.append(magic));
                            return 'javascript:';
                          };
                          result.querySelector('a').click();
                          return result.querySelector('a').href;
                        })()""")).doesNotContain("disclose");
        browser.awaitText("key-result", "use a certified read");
        browser.awaitText("key-result", "PBFTPROF");
    }

    private void checkPage(Browser browser, RunningObserver observer, Path receipt) throws IOException {
        browser.open(observer.url);
        browser.awaitText("problems", "The token is missing or wrong");
        browser.open(observer.url + "/#token=" + TestToken.TEXT);
        browser.awaitText("head", "Ledger root");
        browser.awaitText("head", "Age of last entry");
        browser.awaitText("cluster", genesis.clusterId().toHex());
        assertThat(browser.evaluate("location.hash === ''")).isEqualTo(browser.evaluate("true"));
        browser.type("key", "missing");
        browser.click("find-key");
        browser.awaitText("key-result", "absent");
        browser.type("key", "early");
        browser.click("find-key");
        browser.awaitText("key-result", MARKUP);
        assertThat(browser.evaluate("document.getElementById('injected') === null"))
                .isEqualTo("true");
        browser.awaitText("key-result", "has no record of");
        browser.type("key", "other");
        browser.click("find-key");
        browser.awaitText("key-result", "New value");
        assertThat(browser.evaluate("document.querySelector('.change').textContent"))
                .contains("client 0", "202e")
                .doesNotContain(RIGHT_TO_LEFT);
        checkProofDownload(browser);
        browser.type("receipt", genesisFile.toString());
        browser.click("find-receipt");
        browser.awaitText("receipt-result", "not a receipt");
        browser.type("receipt", receipt.toString());
        browser.click("find-receipt");
        browser.awaitText("receipt-result", "The ledger includes this operation");
        String screenshot = System.getProperty("observer.screenshot");
        if (screenshot != null) {
            browser.saveScreenshot(Path.of(screenshot));
        }
    }

    private static void checkUnusualKeys(Browser browser) {
        browser.type("key", "größe");
        browser.click("find-key");
        browser.awaitText("key-result", "is present");
        String present = browser.evaluate("document.getElementById('key-result').innerText");

        browser.resize(500, 900);
        browser.type("key", "k".repeat(200));
        browser.click("find-key");
        browser.awaitText("key-result", "is absent");
        String overflow = browser.evaluate("(page => page.scrollWidth - page.clientWidth)(document.documentElement)");

        browser.type("service", "bnak");
        browser.click("find-key");
        browser.awaitText("key-result", "bnak");
        String unknown = browser.evaluate("document.getElementById('key-result').innerText");

        browser.evaluate("getSelection().selectAllChildren(document.querySelectorAll('#head dd')[3])");
        String root = browser.evaluate("String(getSelection())");
        String head = "document.getElementById('head').innerText";
        String before = browser.evaluate(head);
        Eventually.holds("the age changes", () -> !browser.evaluate(head).equals(before));

        assertSoftly(softly -> {
            softly.assertThat(present).contains("the key \"größe\"", "\"груз \\\\u{e4}\"");
            softly.assertThat(overflow).as("pixels outside the window").isEqualTo("0");
            softly.assertThat(unknown).contains("no service named \"bnak\"").doesNotContain("absent");
            softly.assertThat(browser.evaluate("String(getSelection())"))
                    .hasSize(64)
                    .isEqualTo(root);
        });
    }

    /** Opens an observer whose token has every permitted character and looks percent-encoded, and then stops it. */
    private void checkTokens(Browser browser) throws Exception {
        String token = IntStream.rangeClosed('!', '~')
                .mapToObj(Character::toString)
                .collect(Collectors.joining("", "%41", "%7F"));
        Path file = Files.writeString(temp.resolve("token"), token);
        try (RunningObserver observer = observeVoters("unusual", client, "--token-file", file)) {
            for (String text : List.of(token, URLEncoder.encode(token, StandardCharsets.UTF_8))) {
                browser.open("about:blank");
                browser.open(observer.url + "/#token=" + text);
                browser.awaitText("head", "just now");
            }
        }
        browser.awaitText("problems", "Cannot read the status");
        assertThat(browser.evaluate("document.getElementById('head').innerText"))
                .contains("Ledger root")
                .doesNotContain("just now");
    }
}
