package io.pbft.cli.ledger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import io.pbft.audit.history.KeyLookup;
import io.pbft.audit.history.ProvenKey;
import io.pbft.checkpoint.tree.KeyPath;
import io.pbft.cli.CommandRun;
import io.pbft.client.Receipt;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.replica.ledger.proof.LedgerProof;
import io.pbft.replica.ledger.proof.ProofException;
import io.pbft.replica.ledger.replay.CertifiedState;
import io.pbft.replica.service.Services;
import io.pbft.support.Exit;
import io.pbft.zookeeper.tree.TreeMachine;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ProveCommandTest {
    @TempDir
    private Path temp;

    private Path copy;
    private Path genesis;
    private Path proof;
    private ExampleLedger ledger;

    /** The states from which the observer answers its next requests, before it uses the real one. */
    private final Queue<CertifiedState> otherStates = new ConcurrentLinkedQueue<>();

    @BeforeEach
    void createLedger() throws IOException {
        copy = Files.createDirectory(temp.resolve("copy"));
        genesis = temp.resolve("genesis.json");
        proof = temp.resolve("out.proof");
        ledger = new ExampleLedger(new DiskLedgerFiles(copy));
        ledger.genesis.write(genesis);
        ledger.store.state().put(Service.prefix("bank").concat(Bytes.utf8("alice")), Bytes.utf8("100"));
        ledger.put("a", "1").put("b", "2", "greeting", "hello").put("c", "3").checkpoint(10);
    }

    @AfterEach
    void closeLedger() {
        ledger.directory.close();
    }

    private Path receipt(ExampleLedger of, int operation) throws IOException {
        ReplyLeaf leaf = of.leaves.get(operation);
        Receipt receipt =
                new Receipt(of.genesis.clusterId(), leaf, of.operations.get(operation), ExampleLedger.DONE, List.of());
        return Files.write(temp.resolve("receipt"), receipt.encode().toByteArray());
    }

    private CommandRun prove(Object source, Object... options) {
        List<Object> words = new ArrayList<>(List.of("ledger", "prove", source, "--out", proof));
        words.addAll(List.of(options));
        return CommandRun.of(words.toArray());
    }

    private CommandRun verify(Path config) {
        return CommandRun.of("verify", "--config", config, proof);
    }

    @Test
    void provesAReceiptOfAnEarlierEraWithOnlyTheGenesis() throws IOException {
        ledger.addReplica(20, "administrator").renewKey(30).checkpoint(40);

        assertThat(prove(copy, "--receipt", receipt(ledger, 2)).exit()).isEqualTo(Exit.OK);

        assertThat(verify(genesis).out())
                .contains("The proof is valid.", "era 2", "Entry 1 records", "put \"greeting\" \"hello\"", "outdated");
    }

    @Test
    void proofWithoutEarlierErasNeedsTheLaterConfiguration() throws IOException {
        ledger.addReplica(20, "administrator").checkpoint(30).config.write(temp.resolve("later.json"));

        prove(copy, "--receipt", receipt(ledger, 0), "--from-era", 1);

        assertThat(verify(temp.resolve("later.json")).exit()).isEqualTo(Exit.OK);
        assertThat(verify(genesis).out()).contains("do not lead from era 0 to era 1");
    }

    @Test
    void provesConsistencyWithAHeadOrAnEarlierProof() throws IOException {
        Path head = Files.copy(copy.resolve("head"), temp.resolve("mine.head"));
        Path earlier =
                Files.write(temp.resolve("earlier.proof"), ledger.proveKey("a").toByteArray());
        ledger.put("d", "4").checkpoint(20);

        for (Path own : List.of(head, earlier)) {
            Files.deleteIfExists(proof);
            prove(copy, "--since", own);
            assertThat(CommandRun.of("verify", "--config", genesis, "--head", own, proof)
                            .out())
                    .contains("The proof is valid.", "Older head: era 0, sequence number 10, 3 entries")
                    .doesNotContain("outdated");
        }
    }

    /** Each proof checks its hashes when it is created, against roots that the frontier computed independently. */
    @Test
    void provesEveryPrefixAndEntryOfEverySize() {
        ExampleLedger growing = new ExampleLedger().checkpoint(1);
        List<CheckpointCertificate> heads = new ArrayList<>(List.of(growing.head));
        for (int size = 1; size <= 20; size++) {
            heads.add(growing.put("a", "1").checkpoint(2L * size + 1).head);
            heads.forEach(older -> growing.prover
                    .consistency(older)
                    .next()
                    .ifPresent(next -> assertThat(next.hashes()).hasSizeLessThanOrEqualTo(6)));
            for (int entry = 0; entry < size; entry++) {
                growing.proveInclusion(entry);
            }
        }
    }

    @Test
    void reportsWhyAProofCannotBeCreated() throws IOException {
        ExampleLedger other = new ExampleLedger().put("a", "forged").checkpoint(5);
        Path forked = Files.write(
                temp.resolve("forked"), HeadFrames.encode(other.head).toByteArray());
        ledger.put("not", "certified");

        assertFails(prove(copy, "--receipt", receipt(ledger, 4)), Exit.NEGATIVE_RESULT, "after the next checkpoint");
        assertFails(prove(copy, "--receipt", receipt(other, 0)), Exit.NEGATIVE_RESULT, "does not contain");
        assertFails(prove(copy, "--since", forked), Exit.NEGATIVE_RESULT, "does not extend");
        assertFails(prove(copy, "--since", genesis), Exit.USAGE, "is not a head");
        assertFails(prove(copy, "--receipt", genesis), Exit.USAGE, "not a receipt");
        assertFails(prove(copy, "--key", "a"), Exit.USAGE, "URL of an observer");
        assertFails(prove(copy, "--key", ""), Exit.USAGE, "size of --key");
        assertFails(prove(copy), Exit.USAGE, "exactly one of");
        assertFails(CommandRun.of("verify", "--config", genesis, "--head", forked, genesis), Exit.USAGE, "--head");
    }

    private void assertFails(CommandRun run, int exit, String reason) {
        assertThat(run.err()).contains(reason);
        assertThat(run.exit()).isEqualTo(exit);
        assertThat(proof).doesNotExist();
    }

    @Test
    void neverReplacesAFile() throws IOException {
        Files.writeString(proof, "precious");

        assertThat(prove(copy, "--receipt", receipt(ledger, 0)).err()).contains("already exists");
        assertThat(proof).hasContent("precious");
    }

    @Test
    void namesTheServiceOfAKeyFromAnObserver() throws IOException {
        proveWithObserver(key -> key, "--key", "alice", "--service", "bank");

        assertThat(verify(genesis).out()).contains("\"alice\" of the service bank is present", "Value: \"100\"");
    }

    @Test
    void proofThatDisclosesOtherEntriesIsARisk() throws IOException {
        CommandRun refused = runWithObserver(key -> key, "--key", "greeting");
        assertFails(refused, Exit.NEGATIVE_RESULT, "--accept-risks");
        assertThat(refused.err()).as("four keys and a system entry").contains("5 other entries", "certified read");

        proveWithObserver(key -> key, "--key", "greeting");
        assertThat(Files.readString(proof, StandardCharsets.ISO_8859_1)).contains("alice", "100");
    }

    @Test
    void rejectsAnObserversProofForADifferentKey() throws IOException {
        CommandRun run = proveWithObserver(key -> Bytes.utf8("missing"), "--key", "greeting");

        assertFails(run, Exit.NEGATIVE_RESULT, "not about this key");
    }

    @Test
    void refusesToProveAnAbsenceIfTheServiceWasForgotten() throws IOException {
        assertFails(proveWithObserver(key -> key, "--key", "alice"), Exit.USAGE, "present in \"bank\"");

        proveWithObserver(key -> key, "--key", "alice", "--service", "");
        assertThat(verify(genesis).out()).contains("\"alice\" is absent. This covers only the unnamed service");
    }

    @Test
    void rowIsProvedOnlyWithTheLayoutOfTheSameState() throws IOException {
        ledger.put("_table#t#", "text", "t#7#", "{}").checkpoint(20);
        ExampleLedger other = new ExampleLedger().put("_table#t#", "integer").checkpoint(5);
        CertifiedState forged = new CertifiedState(other.head, other.store);
        for (int i = 0; i < 100; i++) {
            otherStates.addAll(List.of(forged, new CertifiedState(ledger.head, ledger.store)));
        }
        Object[] options = {"--service", "", "--table", "t", "--key", "7"};
        assertFails(proveWithObserver(key -> key, options), Exit.NEGATIVE_RESULT, "for the same state");

        otherStates.clear();
        otherStates.add(forged);
        assertThat(proveWithObserver(key -> key, options).out()).contains("\"t#7#\" is present");
    }

    private FrontEndRequests frontEnds() {
        Services machine = Services.of(new KvStateMachine())
                .with("etcd", new EtcdMachine())
                .with("zookeeper", TreeMachine.version2());
        return new FrontEndRequests(operation -> machine.apply(Operation.of(operation), ledger.store.state()));
    }

    private String provenText(String service, String key) throws IOException {
        Files.deleteIfExists(proof);
        CommandRun run = proveWithObserver(asked -> asked, "--key", key, "--service", service);
        assertThat(run.exit()).as(run.err()).isEqualTo(Exit.OK);
        return verify(genesis).out();
    }

    @Test
    void provesKeysOfEtcdAndNodesOfZookeeper() throws IOException {
        String large = "x".repeat(210 << 10) + "y";
        FrontEndRequests requests = frontEnds();
        requests.put("salary", "1", 0);
        requests.put("salary", "9000", 0);
        requests.put("large", large, 0);
        requests.put("deleted", "1", 0);
        requests.delete("deleted", "");
        requests.openSession();
        requests.create("/small", "data", 0);
        requests.create("/large", large, 0);
        ledger.checkpoint(20);

        assertFails(proveWithObserver(key -> key, "--key", "salary"), Exit.USAGE, "present in \"etcd\"");
        assertThat(provenText("etcd", "salary"))
                .contains("\"salary\" of the service etcd is present", "Value: \"9000\"");
        assertThat(CommandRun.of("verify", "--config", genesis, proof, "--json").out())
                .contains(
                        "\"kind\":\"etcdKey\",\"keyHex\":\"73616c617279\",\"present\":true,\"valueHex\":\"39303030\"");
        assertThat(provenText("etcd", "large")).contains("Value: \"" + large + "\"");
        assertThat(provenText("etcd", "deleted")).contains("the key \"deleted\" of the service etcd is absent");
        assertThat(provenText("zookeeper", "/small")).contains("Value: \"data\"");
        assertThat(provenText("zookeeper", "/large")).contains("Value: \"" + large + "\"");
        assertThat(provenText("zookeeper", "/none")).contains("the key \"/none\" of the service zookeeper is absent");
    }

    @Test
    void keyInAnUnfinishedRangeDeleteIsAbsent() throws IOException {
        FrontEndRequests requests = frontEnds();
        for (int i = 0; i < 11_000; i++) {
            requests.put("k" + i, "v", 0);
        }
        requests.paddedBytes = 100_000;
        requests.delete("k", "l");
        ledger.checkpoint(20);

        assertThat(ledger.store.state().get(ProvenKey.storedKey("etcd", Bytes.utf8("k9"))))
                .hasValueSatisfying(
                        head -> assertThat(head.getLong(16)).as("version").isEqualTo(1));
        assertThat(provenText("etcd", "k9")).contains("is absent");
    }

    @Test
    void proofOfStoredEntriesCannotPassForAProofOfAnEtcdKey() throws IOException {
        frontEnds().put("salary", "9000", 0);
        CertifiedState older = new CertifiedState(ledger.checkpoint(20).head, ledger.store);
        LedgerProof.Key complete =
                KeyLookup.of(older, "etcd", Bytes.utf8("salary")).proof();

        Files.write(
                proof,
                ledger.proveKey(Service.prefix("etcd").concat(Bytes.utf8("salary")))
                        .toByteArray());
        assertThat(verify(genesis).out()).contains("internal entry \"salary\"", "proves nothing");
        for (KeyPath kept : complete.related()) {
            Files.write(proof, encode(new LedgerProof.Key(complete.head(), complete.path(), List.of(kept))));
            assertThat(verify(genesis).out()).contains("invalid: it lacks an entry");
        }
        CheckpointCertificate newer = ledger.put("other", "state").checkpoint(30).head;
        KeyPath current =
                new CertifiedState(newer, ledger.store).path(complete.path().key());
        assertThatThrownBy(() -> new LedgerProof.Key(newer, current, complete.related()))
                .isInstanceOf(ProofException.class);
    }

    @Test
    void verifyQuotesTheOperationAndTheValueOfAProof() throws IOException {
        ledger.put("a\" \"b", "\u202e\u0430").checkpoint(20);

        Files.write(proof, ledger.proveInclusion(4).toByteArray());
        assertThat(verify(genesis).out()).contains("put \"a\\\" \\\"b\" \"\\u{202e}\\u{430}\"");
        assertThat(provenText("", "a\" \"b")).contains("key \"a\\\" \\\"b\" is", "Value: \"\\u{202e}\\u{430}\"");
    }

    private byte[] encode(LedgerProof content) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ledger.prover.export(content, 0, _ -> {}).writeTo(out);
        return out.toByteArray();
    }

    private CommandRun proveWithObserver(UnaryOperator<Bytes> provenKey, Object... options) throws IOException {
        return runWithObserver(
                provenKey,
                Stream.concat(Stream.of(options), Stream.of("--accept-risks")).toArray());
    }

    private CommandRun runWithObserver(UnaryOperator<Bytes> provenKey, Object... options) throws IOException {
        HttpServer observer = HttpServer.create(new InetSocketAddress(InetAddress.getByName("127.0.0.1"), 0), 0);
        observer.createContext("/", exchange -> {
            String[] query = exchange.getRequestURI().getQuery().split("[=&]", -1);
            KeyLookup found = KeyLookup.of(
                    Optional.ofNullable(otherStates.poll()).orElse(new CertifiedState(ledger.head, ledger.store)),
                    query[3],
                    provenKey.apply(Bytes.fromHex(query[1])));
            byte[] response = exchange.getRequestURI().getPath().equals("/key")
                    ? Bytes.utf8(found.toJson().toString()).toByteArray()
                    : encode(found.proof());
            exchange.sendResponseHeaders(200, response.length);
            exchange.getResponseBody().write(response);
            exchange.close();
        });
        observer.start();
        try {
            return prove("http://127.0.0.1:" + observer.getAddress().getPort(), options);
        } finally {
            observer.stop(0);
        }
    }
}
