package io.pbft.cli.ledger;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.client.Certificate;
import io.pbft.client.Receipt;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Signature;
import io.pbft.gateway.Answer;
import io.pbft.gateway.Payloads;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Link;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.proof.EraHistory;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.protocol.proof.EraProofChain.ProofResponse;
import io.pbft.protocol.service.Service;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.support.text.Json;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;

/** Generates the test vectors that every verifier of receipts and certificates must judge alike. */
public final class AnswerVectors {
    static final long NOW_MILLIS = 1_700_000_600_000L;

    private static final long AGE_MILLIS_MAX = 60_000;
    private static final String VALID = "";
    private static final String BAD_SIGNATURE = "signature of replica";
    private static final String STAYS_IN_ERA_1 = "configuration is from era 1";

    private final ObjectNode document = Json.object().put("nowMillis", NOW_MILLIS);
    private final ObjectNode trusts = document.putObject("trusts");
    private final ArrayNode vectors = document.putArray("vectors");

    /** Era 1 adds a replica, and eras 2 and 3 renew the key of replica 0. */
    private final List<ClusterConfig> eras = new ArrayList<>();

    /** The link at index N leads from era N to era N + 1. */
    private final List<Link> links = new ArrayList<>();

    private boolean isCertificate;

    private AnswerVectors() {
        ExampleLedger ledger = new ExampleLedger();
        eras.add(ledger.config);
        for (int era = 1; era <= 3; era++) {
            links.add(lastLink(era == 1 ? ledger.addReplica(100, "administrator") : ledger.renewKey(100L * era)));
            eras.add(ledger.config);
        }
        eras.forEach(config -> trust("era-" + config.era().number(), config));
    }

    /** Returns the content of {@code vectors.json}, with one vector in each line. */
    public static String generate() {
        AnswerVectors all = new AnswerVectors();
        for (boolean isCertificate : List.of(false, true)) {
            all.isCertificate = isCertificate;
            all.forgedFields();
            all.signers();
            all.ed25519();
            all.questions();
            all.times();
            all.chains();
            all.forgedChains();
        }
        all.certificateEras();
        return all.document.toString().replace("{\"name\":", "\n{\"name\":") + "\n";
    }

    /** Returns the genesis of the vectors that start from the trust file {@code era-0}. */
    public static ClusterConfig genesis() {
        return new ExampleLedger().genesis;
    }

    /** Returns a gateway's answer with a correctly signed failure of the usual request. */
    public static ObjectNode failure(boolean isCertificate, String outcome, String code) {
        ExampleAnswer proof = new ExampleAnswer(isCertificate, genesis());
        String error = "[" + code + "] as requested";
        proof.outcome = Outcome.FAILED;
        proof.result = Bytes.utf8(error);
        ObjectNode answer =
                Json.object().put("outcome", outcome).put("error", error).put("code", code);
        if (!isCertificate) {
            answer.put("seq", proof.seqOrEra);
        }
        return answer.put("timeMillis", proof.timeMillis)
                .put(isCertificate ? "certificate" : "receipt", base64(proof.encode()));
    }

    private void forgedFields() {
        add("correct", VALID, _ -> {});
        ExampleAnswer correct = new ExampleAnswer(isCertificate, eras.getFirst());
        int result = 146 + correct.operation.size();
        int trees = result + 4 + correct.result.size();
        record Field(String name, int offset, String reason) {}
        for (Field field : List.of(
                new Field("magic", 7, "does not begin"),
                new Field("version", 8, "version"),
                new Field("cluster", 9, "belongs to cluster"),
                new Field("client", 44, BAD_SIGNATURE),
                new Field("epoch-or-nonce", 45, BAD_SIGNATURE),
                new Field("number-or-nonce", 60, BAD_SIGNATURE),
                new Field("seq-or-era", 68, isCertificate ? "era" : BAD_SIGNATURE),
                new Field("time", 76, BAD_SIGNATURE),
                new Field("operation-digest", 77, "operation's bytes"),
                new Field("outcome", 109, BAD_SIGNATURE),
                new Field("result-digest", 110, "result's bytes"),
                new Field("operation-size", 142, "operation size"),
                new Field("operation", result - 1, "operation's bytes"),
                new Field("result-size", result, "result size"),
                new Field("result", trees - 3, "result's bytes"),
                new Field("tree-count", trees, "ends early"),
                new Field("leaf-count", trees + 4, "no tree of"),
                new Field("leaf-index", trees + 8, "index"),
                new Field("path-length", trees + 9, "signatures"),
                new Field("path", trees + 10, BAD_SIGNATURE),
                new Field("signature-count", trees + 42, "ends early"),
                new Field("replica", trees + 43, "no replica 4"),
                new Field("view", trees + 51, BAD_SIGNATURE),
                new Field("signature-r", trees + 52, BAD_SIGNATURE),
                new Field("signature-s", trees + 84, BAD_SIGNATURE))) {
            addEncoding("forged-" + field.name, field.reason, flip(correct.encode(), field.offset));
        }
        Bytes bytes = correct.encode();
        addEncoding("truncated", "ends early", bytes.slice(0, bytes.size() - 1));
        addEncoding("trailing-byte", "bytes follow", bytes.concat(Bytes.fromHex("00")));
        correct.result = Bytes.utf8("{\"balance\":1}");
        Bytes other = correct.encode();
        addEncoding(
                "forged-result-with-its-digest",
                BAD_SIGNATURE,
                other.slice(0, result + 4 + correct.result.size()).concat(bytes.slice(trees, bytes.size())));
        addEncoding(
                "other-kind-in-this-field", "does not begin", new ExampleAnswer(!isCertificate, eras.get(0)).encode());
        add("signed-as-the-other-kind", BAD_SIGNATURE, answer -> answer.signsReads = !isCertificate);
    }

    private void signers() {
        List<Integer> tooFew = isCertificate ? List.of(0, 1) : List.of(0);
        List<Integer> repeated = isCertificate ? List.of(0, 1, 1) : List.of(1, 1);
        add("all-signers", VALID, answer -> answer.signers = List.of(3, 0, 2, 1));
        add("separate-trees", VALID, answer -> answer.hasSeparateTrees = true);
        add("no-signers", "0 signatures", answer -> answer.signers = List.of());
        add("too-few-signers", "are needed", answer -> answer.signers = tooFew);
        add("repeated-signer", "listed twice", answer -> answer.signers = repeated);
        add("repeated-signer-in-separate-trees", "listed twice", answer -> {
            answer.signers = repeated;
            answer.hasSeparateTrees = true;
        });
        add("additional-unknown-signer", "no replica 9", answer -> answer.signers = List.of(0, 1, 2, 9));
        add("additional-bad-signature", BAD_SIGNATURE, answer -> {
            answer.signers = List.of(0, 2, 3, 1);
            answer.secondSigner = ExampleLedger.signerOf(ExampleLedger.key("stranger"))::sign;
        });
    }

    private void ed25519() {
        BigInteger p = EdgeSignatures.P;
        edge("r-of-mixed-order", VALID, EdgeSignatures::withMixedOrderR);
        edge("r-of-order-8", VALID, EdgeSignatures.withSmallOrderR(EdgeSignatures.ORDER_8));
        smallOrderR("r-neutral", VALID, BigInteger.ONE);
        smallOrderR("r-of-order-2", VALID, p.subtract(BigInteger.ONE));
        smallOrderR("r-of-order-4", VALID, BigInteger.ZERO);
        smallOrderR("r-neutral-with-unreduced-y", BAD_SIGNATURE, p.add(BigInteger.ONE));
        smallOrderR("r-of-order-4-with-unreduced-y", BAD_SIGNATURE, p);
        smallOrderR("r-neutral-with-negative-zero", BAD_SIGNATURE, BigInteger.ONE.setBit(255));
        smallOrderR("r-not-on-the-curve", BAD_SIGNATURE, BigInteger.TWO);
        edge("s-unreduced", BAD_SIGNATURE, EdgeSignatures::withUnreducedS);
        edgeKey(
                "key-of-mixed-order",
                EdgeSignatures.plusOrderTwo(EdgeSignatures.KEY),
                EdgeSignatures::forMixedOrderKey);
        edgeKey("key-of-order-8", EdgeSignatures.ORDER_8, EdgeSignatures::forSmallOrderKey);
        edgeKey("key-neutral", EdgeSignatures.encode(BigInteger.ONE), EdgeSignatures::forSmallOrderKey);
    }

    private void smallOrderR(String name, String reason, BigInteger r) {
        edge(name, reason, EdgeSignatures.withSmallOrderR(EdgeSignatures.encode(r)));
    }

    private void edge(String name, String reason, Function<byte[], Signature> signer) {
        add("ed25519-" + name, reason, answer -> answer.secondSigner = signer);
    }

    private void edgeKey(String name, Bytes key, Function<byte[], Signature> signer) {
        edge(name, BAD_SIGNATURE, signer);
        trust(name, eras.getFirst());
        ((ObjectNode) trusts.get(name).get("replicas").get(1)).put("publicKey", key.toHex());
        last().put("trust", name).put("trustAfter", name);
    }

    private void questions() {
        add("other-request", "different request", _ -> {});
        last().put("request", ExampleAnswer.REQUEST + "\n");
        add("other-service", "different service", _ -> {});
        last().put("service", "ban");
        add("unnamed-service-expected", "different service", _ -> {});
        last().put("service", "");
        add("unnamed-service", VALID, answer -> answer.operation = Service.withoutPrefix(answer.operation));
        last().put("service", "");
        add("administrator", "different service", answer -> answer.client = Administrators.FIRST_ID);
        add("expected-client", VALID, _ -> {});
        last().put("client", ExampleAnswer.CLIENT);
        add("other-client", "different client", _ -> {});
        last().put("client", 0);
        add("binary-result", VALID, answer -> answer.result = Bytes.fromHex("00ff"));
        add("empty-result", VALID, answer -> answer.result = Bytes.EMPTY);
        Consumer<ExampleAnswer> failure = answer -> {
            answer.outcome = Outcome.FAILED;
            answer.result = Bytes.utf8("[NO_ACCOUNT] there is no such account");
        };
        add("failed", "outcome is FAILED", failure);
        add("failed-as-expected", VALID, failure);
        last().put("outcome", "failed");
        add("executed-but-failure-expected", "outcome is EXECUTED", _ -> {});
        last().put("outcome", "failed");
        for (Outcome outcome : Outcome.values()) {
            if (outcome != Outcome.EXECUTED && outcome != Outcome.FAILED) {
                add("outcome-" + outcome.code(), outcome.name(), answer -> answer.outcome = outcome);
            }
        }
    }

    private void times() {
        long ahead = isCertificate ? 10_000 : AGE_MILLIS_MAX;
        add("oldest-time", VALID, answer -> answer.timeMillis = NOW_MILLIS - AGE_MILLIS_MAX);
        add("too-old", "--max-age", answer -> answer.timeMillis = NOW_MILLIS - AGE_MILLIS_MAX - 1);
        add("latest-time", VALID, answer -> answer.timeMillis = NOW_MILLIS + ahead);
        String future = isCertificate ? "in the future" : "--max-age";
        add("future-time", future, answer -> answer.timeMillis = NOW_MILLIS + ahead + 1);
        add("highest-time", future, answer -> answer.timeMillis = Long.MAX_VALUE);
        add("lowest-time", "--max-age", answer -> answer.timeMillis = Long.MIN_VALUE);
    }

    private void chains() {
        chain("three-transitions", VALID, 0, 3, 3, history(links));
        chain("transitions-in-pages", VALID, 0, 3, 3, history(links.subList(0, 1), links.subList(1, 3)));
        chain("unframed-page", VALID, 0, 3, 3, EraProofChain.encode(new ProofResponse(links, List.of())));
        chain("known-transitions-are-skipped", VALID, 2, 3, 3, history(links));
        chain("no-transition-needed", VALID, 3, 3, 3, history());
        chain("earlier-era", "era 3 has started", 3, 2, 3, history());
        chain("earlier-era-with-its-transitions", "era 3 has started", 3, 1, 3, history(links.subList(0, 1)));
        chain("era-that-its-own-transitions-end", "era 3 has started", 0, 2, 3, history(links));
        chain("earlier-era-with-unchanged-keys", "era 1 has started", 1, 0, 1, history());
        chain("no-transitions", "from era 3", 0, 3, 0, history());
        chain("first-page-only", "from era 3", 0, 3, 2, history(links.subList(0, 2)));
        chain("first-transition-missing", "from era 3", 0, 3, 0, history(links.subList(1, 3)));
        chain("middle-transition-missing", "from era 3", 0, 3, 1, history(List.of(links.get(0), links.get(2))));
        if (!isCertificate) {
            add("earlier-era-with-later-seq", "era 3 has started", answer -> answer.seqOrEra = 301);
            last().put("trust", "era-3").put("trustAfter", "era-3");
        }
        for (long era : List.of(3L, 1_000L)) {
            ExampleAnswer retired = new ExampleAnswer(isCertificate, eras.get(2));
            retired.view = era << 40;
            retired.seqOrEra = era;
            addEncoding("retired-key-claims-era-" + era, era == 3 ? BAD_SIGNATURE : "from era 1000", retired.encode());
            last().put("trust", "era-3").put("trustAfter", "era-3");
        }

        ExampleLedger charter = ExampleLedger.withCharter();
        trust("charter-0", charter.config);
        Link proposal = lastLink(charter.adopt(
                100, new Action.SetRecovery(3_600, 0), new Action.SetRecoveryAgent(0, ExampleLedger.key("agent"))));
        Link renewal = lastLink(charter.renewKey(200));
        trust("charter-2", charter.config);
        addEncoding("charter-without-ledger", VALID, new ExampleAnswer(isCertificate, charter.config).encode());
        travel("charter-0", "charter-2", history(List.of(proposal, renewal)));
        addEncoding("other-cluster", "belongs to cluster", new ExampleAnswer(isCertificate, charter.genesis).encode());
    }

    /** Each forgery replaces the transition to era 2, so the verifier must stop in era 1. */
    private void forgedChains() {
        Link genuine = links.get(1);
        CheckpointCertificate boundary = genuine.border();
        forgedSigners("transition-without-quorum", STAYS_IN_ERA_1, List.of(0, 1, 2));
        forgedSigners("transition-with-repeated-signer", "corrupt", List.of(0, 1, 2, 2));
        ExampleLedger branch =
                new ExampleLedger().addReplica(100, "administrator").renewKey(150);
        forgedLink(
                "transition-with-other-plan",
                STAYS_IN_ERA_1,
                new Link(lastLink(branch).plan(), boundary),
                branch.config);
        ExampleLedger otherChain =
                new ExampleLedger().addReplica(90, "administrator").renewKey(200);
        forgedLink("transition-of-other-chain", STAYS_IN_ERA_1, lastLink(otherChain), otherChain.config);
        ExampleLedger early = new ExampleLedger().addReplica(100, "administrator");
        early.announceBoundary(150, 200, genuine.plan().plan().digest());
        forgedLink("transition-before-the-boundary", STAYS_IN_ERA_1, new Link(genuine.plan(), early.head), eras.get(2));
        Bytes page = EraProofChain.encode(new ProofResponse(links.subList(0, 2), List.of()));
        chain("transition-with-bad-signature", "from era 2", 0, 2, 1, flip(page, page.size() - 20));
        Bytes framed = history(links);
        chain("transitions-with-bad-digest", "corrupt", 0, 3, 0, flip(framed, framed.size() - 20));
    }

    private void forgedSigners(String name, String reason, List<Integer> signers) {
        CheckpointCertificate boundary = links.get(1).border();
        forgedLink(
                name,
                reason,
                new Link(
                        links.get(1).plan(),
                        new CheckpointCertificate(
                                boundary.seq(),
                                boundary.state(),
                                signers.stream().map(boundary.proof()::get).toList())),
                eras.get(2));
    }

    private void forgedLink(String name, String reason, Link link, ClusterConfig signing) {
        addEncoding(name, reason, new ExampleAnswer(isCertificate, signing).encode());
        travel("era-1", "era-1", history(List.of(link)));
    }

    private void certificateEras() {
        add("view-outside-its-era", "outside its era", answer -> answer.view = 1L << 40);
        chain("later-era-with-unchanged-keys", "from era 1", 0, 1, 0, history());
        ExampleAnswer three = new ExampleAnswer(true, eras.get(1));
        three.signers = List.of(0, 1, 2);
        addEncoding("three-of-five-signers", "4 are needed", three.encode());
        travel("era-0", "era-1", history(links.subList(0, 1)));
    }

    private void chain(String name, String reason, int trusted, int signing, int reached, Bytes history) {
        addEncoding(name, reason, new ExampleAnswer(isCertificate, eras.get(signing)).encode());
        travel("era-" + trusted, "era-" + reached, history);
    }

    private void travel(String trust, String trustAfter, Bytes history) {
        last().put("trust", trust).put("trustAfter", trustAfter);
        last().withObjectProperty("answer").put("eras", base64(history));
    }

    private void add(String name, String reason, Consumer<ExampleAnswer> change) {
        ExampleAnswer answer = new ExampleAnswer(isCertificate, eras.getFirst());
        change.accept(answer);
        addEncoding(name, reason, answer.encode());
    }

    /** The answer's other fields agree with the encoding, so that they are never the reason for a rejection. */
    private void addEncoding(String name, String reason, Bytes encoding) {
        String kind = isCertificate ? "certificate" : "receipt";
        ObjectNode vector = vectors.addObject().put("name", kind + "-" + name).put("valid", reason.isEmpty());
        ObjectNode answer;
        try {
            Answer signed =
                    isCertificate ? Answer.of(Certificate.decode(encoding)) : Answer.of(Receipt.decode(encoding));
            answer = signed.toJson(Payloads.Style.HEX);
        } catch (Receipt.MalformedReceipt _) {
            answer = Json.object().put("outcome", "executed");
        }
        if (reason.isEmpty()) {
            Bytes result = isCertificate
                    ? Certificate.decode(encoding).result()
                    : Receipt.decode(encoding).result();
            vector.put("resultHex", result.toHex());
        } else {
            vector.put("reason", reason);
        }
        vector.put("trust", "era-0").put("trustAfter", "era-0");
        vector.put("service", ExampleAnswer.SERVICE).put("request", ExampleAnswer.REQUEST);
        vector.put("maxAgeMillis", AGE_MILLIS_MAX).set("answer", answer.put(kind, base64(encoding)));
    }

    private ObjectNode last() {
        return (ObjectNode) vectors.get(vectors.size() - 1);
    }

    private void trust(String name, ClusterConfig config) {
        ObjectNode file =
                trusts.putObject(name).put("clusterId", config.clusterId().toHex());
        file.putObject("era")
                .put("number", config.era().number())
                .put("id", config.era().id().toHex())
                .put("base", config.era().base().seq());
        ArrayNode replicas = file.putArray("replicas");
        config.replicas()
                .forEach(replica -> replicas.addObject()
                        .put("id", replica.id())
                        .put("publicKey", replica.publicKey().encoded().toHex()));
    }

    private static Link lastLink(ExampleLedger ledger) {
        return LedgerReader.await(new LedgerReader(ledger.directory.source())
                        .era(ledger.config.era().number()))
                .proofs()
                .getFirst();
    }

    @SafeVarargs
    private static Bytes history(List<Link>... pages) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            for (List<Link> page : pages) {
                EraHistory.write(out, new ProofResponse(page, List.of()));
            }
            EraHistory.writeEnd(out);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return Bytes.wrap(bytes.toByteArray());
    }

    private static Bytes flip(Bytes bytes, int offset) {
        byte[] changed = bytes.toByteArray();
        changed[offset] ^= 4;
        return Bytes.wrap(changed);
    }

    private static String base64(Bytes bytes) {
        return Base64.getEncoder().encodeToString(bytes.toByteArray());
    }
}
