package io.pbft.cli.ledger;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.CommandRun;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.ledger.HeadFrames;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;

/** Generates the test vectors in {@code examples/ledger-vectors}. */
final class ProofVectors {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final int CONTENT_START = 13;

    private final Path directory;
    private final ArrayNode vectors = JSON.createArrayNode();
    private String genesis = "genesis.json";

    private ProofVectors(Path directory) {
        this.directory = directory;
    }

    static void write(Path directory) throws IOException {
        ProofVectors all = new ProofVectors(Files.createDirectories(directory));
        new ExampleLedger().genesis.write(directory.resolve(all.genesis));
        all.keys();
        all.entries();
        all.heads();
        all.eras();
        all.charter();
        List<String> lines = new ArrayList<>();
        all.vectors.forEach(vector -> lines.add(vector.toString()));
        Files.write(directory.resolve("vectors.jsonl"), lines);
    }

    /** Runs {@code pbft verify --json} on a vector. */
    static JsonNode verify(Path directory, JsonNode vector) throws IOException {
        List<Object> words = new ArrayList<>(List.of("verify", "--json", file(directory, vector, "proof")));
        words.addAll(List.of("--config", file(directory, vector, "genesis")));
        if (vector.has("head")) {
            words.addAll(List.of("--head", file(directory, vector, "head")));
        }
        return JSON.readTree(CommandRun.of(words.toArray()).out());
    }

    static Path file(Path directory, JsonNode vector, String field) {
        return directory.resolve(vector.get(field).asText());
    }

    /** Returns a ledger with five entries and a head at sequence number 10. */
    private static ExampleLedger start() {
        return fiveEntries().checkpoint(10);
    }

    private static ExampleLedger fiveEntries() {
        ExampleLedger ledger = new ExampleLedger().put("greeting", "hello").put("large", "x".repeat(300));
        for (int i = 0; i < 60; i++) {
            ledger.store.state().put(Bytes.utf8("key-" + i), Bytes.utf8("value-" + i));
        }
        ledger.store.state().put(Service.prefix("bank").concat(Bytes.utf8("alice")), Bytes.utf8("100"));
        return ledger.put("a", "1", "b", "2", "c", "3").put("empty", "").put("a", "4");
    }

    private static ExampleLedger extend(ExampleLedger ledger, String value) {
        for (int i = 0; i < 8; i++) {
            ledger.put("counter", value + i);
        }
        return ledger;
    }

    private void keys() throws IOException {
        ExampleLedger ledger = start();
        Bytes present = ledger.proveKey("greeting");
        valid("key-present", present);
        valid("key-absent", ledger.proveKey("missing"));
        valid("key-empty-value", ledger.proveKey("empty"));
        valid("key-large-value", ledger.proveKey("large"));
        valid("key-of-named-service", ledger.proveKey(Service.prefix("bank").concat(Bytes.utf8("alice"))));
        ExampleLedger small = new ExampleLedger().put("only", "1").checkpoint(10);
        valid("key-absent-beside-system-entry", small.proveKey(ExampleLedger.SYSTEM_KEY));
        ExampleLedger sparse = new ExampleLedger();
        for (int i = 0; i < 17; i++) {
            sparse.put("key-" + i, "1");
        }
        sparse.checkpoint(20);
        // An empty leaf, followed by an empty value and the depth 1, represents a missing child of the root.
        valid(
                "key-absent-child",
                IntStream.range(0, 100)
                        .mapToObj(i -> sparse.proveKey("missing-" + i))
                        .filter(proof -> proof.toHex().contains("000000020000" + "00000000" + "01"))
                        .findFirst()
                        .orElseThrow());

        invalid("key-changed-value", replace(present, "hello", "hullo"), "does not lead to the certified state");
        invalid(
                "key-changed-large-value",
                replace(ledger.proveKey("large"), "xxxx", "xxxy"),
                "does not match the leaf");
        invalid("key-path-of-other-key", replace(ledger.proveKey("greetinx"), "greetinx", "greeting"), "path");
        Bytes root = ledger.store.node(10, Bytes.EMPTY).orElseThrow().content();
        Bytes innerAsLeaf = proof(ledger.head, out -> {
            out.u8(3);
            List.of(Bytes.utf8("greeting"), root, Bytes.EMPTY).forEach(out::bytes);
            out.u8(0);
        });
        invalid("key-inner-node-as-leaf", innerAsLeaf, "ends at an inner node");
        invalid("key-padded-count", editContent(present, ProofVectors::padLastCount), "shortest form");
        invalid("content-trailing-byte", editContent(present, content -> content.concat(Bytes.fromHex("00"))), "");
        invalid("file-trailing-byte", present.concat(Bytes.fromHex("00")), "bytes follow");
        invalid("file-truncated", present.slice(0, present.size() - 4), "truncated");
        invalid("file-oversized", present.slice(0, 9).concat(Bytes.fromHex("7fffffff")), "more than");
    }

    private static Bytes padLastCount(Bytes content) {
        int count = content.size() - Digest.SIZE - 1;
        return content.slice(0, count)
                .concat(Bytes.wrap(new byte[] {(byte) (content.get(count) | 0x80), 0}))
                .concat(content.slice(count + 1, content.size()));
    }

    private void entries() throws IOException {
        ExampleLedger ledger = start();
        CheckpointCertificate five = ledger.head;
        CheckpointCertificate eight =
                ledger.put("a", "5").put("a", "6").put("a", "7").checkpoint(20).head;
        extend(ledger, "").put("a", "8").checkpoint(30);
        valid("inclusion", ledger.proveInclusion(3));
        valid("inclusion-last", ledger.proveInclusion(ledger.leaves.size() - 1));
        valid("consistency", ledger.proveConsistency(five));
        valid("consistency-power-of-two", ledger.proveConsistency(eight));
        valid("consistency-same-head", ledger.proveConsistency(ledger.head));
        valid("consistency-from-own-head", ledger.proveConsistency(five), five);

        Bytes first = ledger.proveInclusion(0);
        invalid("inclusion-changed-operation", replace(first, "hello", "hullo"), "operation does not match");
        Bytes hullo = replace(ledger.operations.get(0), "hello", "hullo");
        Bytes changedLeaf = replace(
                replace(first, "hello", "hullo"),
                Digest.of(ledger.operations.get(0)).toBytes(),
                Digest.of(hullo).toBytes());
        invalid("inclusion-changed-leaf", changedLeaf, "outcome is not in the entry");
        invalid("inclusion-other-size", withHead(first, ledger.head, eight), "a path has 5 hashes instead of 3");
        ExampleLedger fork = new ExampleLedger();
        for (int i = 0; i < 5; i++) {
            fork.put("greeting", "forged");
        }
        fork.checkpoint(10);
        invalid("inclusion-other-ledger", withHead(fork.proveInclusion(0), fork.head, five), "not in the ledger");
        invalid("consistency-fork", withHead(ledger.proveConsistency(five), five, fork.head), "does not extend");
        invalid("consistency-other-size", withHead(ledger.proveConsistency(five), five, eight), "does not follow");
        CheckpointCertificate omitting = start().checkpoint(five.seq() + 1).head;
        invalid(
                "consistency-omitted-batch",
                withHead(ledger.proveConsistency(five), five, omitting),
                "does not extend");
        invalid("consistency-before-own-head", ledger.proveConsistency(five), omitting, "neither of its heads");
        ExampleLedger otherState = fiveEntries();
        otherState.store.state().put(Bytes.utf8("greeting"), Bytes.utf8("forged"));
        invalid("consistency-other-state", ledger.proveConsistency(five), otherState.checkpoint(10).head, "your head");
        Bytes withoutEntry = proof(eight, out -> {
            out.u8(2);
            out.bytes(HeadFrames.encode(five));
            out.bool(false);
        });
        invalid("consistency-without-entry", withoutEntry, "does not extend");
        invalid("consistency-of-other-heads", ledger.proveConsistency(eight), five, "neither of its heads");
        Bytes reversed = proof(five, out -> {
            out.u8(2);
            out.bytes(HeadFrames.encode(eight));
            out.bool(false);
        });
        invalid("consistency-reversed", reversed, "wrong order");
    }

    private void heads() throws IOException {
        ExampleLedger ledger = start();
        CheckpointCertificate own = ledger.head;
        Bytes old = ledger.proveKey("greeting");
        valid(
                "head-newer-than-own",
                ledger.put("greeting", "bye").checkpoint(20).proveKey("greeting"),
                own);
        invalid("head-older-than-own", old, ledger.head, "older than your head");
        Bytes other = start().put("greeting", "forged").checkpoint(20).proveKey("greeting");
        invalid("head-contradicts-own", other, ledger.head, "contradicts your head");
        Bytes signature = Bytes.wrap(own.proof().get(2).signature().toByteArray());
        Bytes otherSignature = Bytes.wrap(own.proof().get(1).signature().toByteArray());
        invalid("head-bad-signature", replace(old, signature, otherSignature), "not certified");
        ledger.signers = List.of(0, 1);
        invalid("head-without-quorum", ledger.checkpoint(30).proveKey("greeting"), "not certified");
        ledger.signers = List.of(0, 1, 1);
        invalid("head-repeated-signer", ledger.checkpoint(40).proveKey("greeting"), "malformed");
    }

    private void eras() throws IOException {
        ExampleLedger ledger = start();
        CheckpointCertificate first = ledger.head;
        CheckpointCertificate boundary = ledger.addReplica(20, "administrator").head;
        CheckpointCertificate second = ledger.put("a", "5").checkpoint(30).head;
        Bytes proof = ledger.renewKey(40).put("a", "6").checkpoint(50).proveKey("a");
        valid("eras", proof, second);
        valid("eras-consistency", ledger.proveConsistency(first));
        Bytes withoutHistory = proof.slice(0, CONTENT_START + proof.getInt(9)).concat(Bytes.fromHex("00000000"));
        invalid("eras-omitted", withoutHistory, "do not lead from era 0 to era 2");

        // These branches are valid on their own. Only the verifier's own head reveals them.
        ExampleLedger branch = extend(start(), "forged").addReplica(20, "administrator");
        invalid("eras-other-chain", branch.checkpoint(60).proveKey("a"), second, "not certified");
        Bytes retired = extend(start(), "forged").checkpoint(60).proveKey("a");
        invalid("eras-retired-keys", retired, second, "from an era before 1");
        invalid("eras-beyond-boundary", retired, boundary, "continues beyond the boundary");
        invalid("eras-ended-before-own-head", proof, start().checkpoint(25).head, "beyond the end of its era");

        ExampleLedger minority = start();
        minority.signers = List.of(0, 1);
        minority.addReplica(20, "administrator").signers = List.of();
        invalid("eras-without-quorum", minority.checkpoint(30).proveKey("a"), "do not lead");
        Bytes unapproved = start().addReplica(20, "impostor").checkpoint(30).proveKey("a");
        invalid("eras-unapproved", unapproved, "do not lead").put("needsApprovalCheck", true);
    }

    private void charter() throws IOException {
        ExampleLedger ledger = ExampleLedger.withCharter();
        genesis = "charter-genesis.json";
        ledger.genesis.write(directory.resolve(genesis));
        ledger.adopt(10, new Action.SetParameter("ledger", 1));
        CheckpointCertificate first = ledger.put("greeting", "hello").checkpoint(20).head;
        ledger.adopt(
                30,
                new Action.SetReplicaKey(1, ExampleLedger.key("rotated")),
                new Action.SetRecovery(3_600, 0),
                new Action.SetRecoveryAgent(0, ExampleLedger.key("agent")));
        valid("charter", ledger.renewKey(40).put("a", "1").checkpoint(50).proveKey("greeting"), first);
        invalid("charter-other-cluster", start().proveKey("greeting"), "not certified");
    }

    private void valid(String name, Bytes proof) throws IOException {
        expectValid(add(name, proof));
    }

    private void valid(String name, Bytes proof, CheckpointCertificate ownHead) throws IOException {
        expectValid(addHead(add(name, proof), name, ownHead));
    }

    private void expectValid(ObjectNode vector) throws IOException {
        ObjectNode contents = (ObjectNode) verify(directory, vector);
        vector.put("valid", true).set("contents", contents.without("valid"));
    }

    private ObjectNode invalid(String name, Bytes proof, String reason) throws IOException {
        return add(name, proof).put("valid", false).put("reason", reason);
    }

    private void invalid(String name, Bytes proof, CheckpointCertificate ownHead, String reason) throws IOException {
        addHead(invalid(name, proof, reason), name, ownHead);
    }

    private ObjectNode add(String name, Bytes proof) throws IOException {
        Files.write(directory.resolve(name + ".proof"), proof.toByteArray());
        return vectors.addObject().put("proof", name + ".proof").put("genesis", genesis);
    }

    private ObjectNode addHead(ObjectNode vector, String name, CheckpointCertificate head) throws IOException {
        Files.write(directory.resolve(name + ".head"), HeadFrames.encode(head).toByteArray());
        return vector.put("head", name + ".head");
    }

    private static Bytes proof(CheckpointCertificate head, Consumer<WireWriter> rest) {
        WireWriter content = new WireWriter();
        content.bytes(HeadFrames.encode(head));
        rest.accept(content);
        WireWriter file = new WireWriter();
        file.raw(Bytes.utf8("PBFTPROF\1"));
        file.bytes(content.toBytes());
        file.u32(0);
        return file.toBytes();
    }

    private static Bytes editContent(Bytes proof, UnaryOperator<Bytes> edit) {
        int end = CONTENT_START + proof.getInt(9);
        WireWriter file = new WireWriter();
        file.raw(proof.slice(0, 9));
        file.bytes(edit.apply(proof.slice(CONTENT_START, end)));
        file.raw(proof.slice(end, proof.size()));
        return file.toBytes();
    }

    private static Bytes withHead(Bytes proof, CheckpointCertificate before, CheckpointCertificate after) {
        return replace(proof, HeadFrames.encode(before), HeadFrames.encode(after));
    }

    private static Bytes replace(Bytes proof, String before, String after) {
        return replace(proof, Bytes.utf8(before), Bytes.utf8(after));
    }

    private static Bytes replace(Bytes proof, Bytes before, Bytes after) {
        return Bytes.fromHex(proof.toHex().replaceFirst(before.toHex(), after.toHex()));
    }
}
