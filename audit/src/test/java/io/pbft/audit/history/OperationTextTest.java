package io.pbft.audit.history;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.Signer;
import io.pbft.etcd.api.Kv;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.CallCodec;
import io.pbft.etcd.codec.Command;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Grant;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
import io.pbft.protocol.membership.JarChange;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.protocol.service.Traced;
import io.pbft.support.text.Literal;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.Write;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class OperationTextTest {
    private static final int SAMPLES = 15_000;
    private static final Signer ADMINISTRATOR = new Ed25519().signer(Digest.ZERO.toBytes());

    /** Separators, escapes and their spellings, and invisible, bidirectional and look-alike characters. */
    private static final List<Bytes> FRAGMENTS = Stream.concat(
                    Stream.of(
                                    "a",
                                    "\u0430",
                                    "\uff41",
                                    "\u00e4",
                                    "a\u0308",
                                    "\\u{e4}",
                                    " ",
                                    "\u00a0",
                                    "\\x20",
                                    "\"",
                                    "\u201d",
                                    "\" \"",
                                    "\\",
                                    "\\\"",
                                    "\n",
                                    "\\n",
                                    "\\x0a",
                                    "\033[2K",
                                    "\177",
                                    "\u0085",
                                    "\u200b",
                                    "\u202e",
                                    "\u2066",
                                    "\ufeff",
                                    "\ufffd",
                                    "\udb40\udc61",
                                    "; ",
                                    ")",
                                    ", ",
                                    "0xff",
                                    "{}",
                                    "[\"",
                                    "\"]",
                                    "(absent)",
                                    "put ",
                                    "\"; delete \"")
                            .map(Bytes::utf8),
                    Stream.of("ff", "c0a2", "eda080", "00").map(Bytes::fromHex))
            .toList();

    private final Random random = new Random(1);

    private <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    private Bytes data() {
        Bytes data = pick(FRAGMENTS);
        while (random.nextInt(3) == 0) {
            data = data.concat(pick(FRAGMENTS));
        }
        return random.nextInt(8) > 0 ? data : Bytes.utf8("[\"").concat(data).concat(Bytes.utf8("\"]"));
    }

    private Optional<Bytes> optionalData() {
        return pick(List.of(Optional.empty(), Optional.of(Bytes.EMPTY), Optional.of(data())));
    }

    private Bytes operation() {
        Bytes operation = switch (random.nextInt(13)) {
            case 0 -> new KvOperation.Put(data(), optionalData().orElse(Bytes.EMPTY)).encode();
            case 1 -> new KvOperation.Delete(data()).encode();
            case 2 -> new KvOperation.Get(data()).encode();
            case 3 -> new KvOperation.CompareAndSet(data(), optionalData(), data()).encode();
            case 4 -> new KvOperation.Scan(data(), optionalData().filter(key -> !key.isEmpty()), 1 + small()).encode();
            case 5 ->
                Bundle.of(Stream.generate(this::operation).limit(1 + small()).toList());
            case 6 -> new Traced(Map.of("trace", "" + small()), operation()).encode();
            case 7 -> Timer.SERVICE.encode(new Timer.Set(data().toUtf8(), Duration.ofMillis(small()), operation()));
            case 8 -> Service.prefix(pick(List.of("put", "etcd", "zookeeper"))).concat(operation());
            case 9 -> Service.prefix("etcd").concat(etcd());
            case 10 -> Service.prefix("zookeeper").concat(zookeeper());
            case 11 -> new KvOperation.Increment(data(), small()).encode();
            default -> data();
        };
        return mutate(operation);
    }

    private int small() {
        return random.nextInt(2);
    }

    /** Reaches malformed operations, and encodings that decode to the same value. */
    private Bytes mutate(Bytes operation) {
        byte[] changed = operation.toByteArray();
        if (random.nextInt(6) == 0) {
            changed[random.nextInt(changed.length)] ^= (byte) (1 << random.nextInt(8));
        }
        return Bytes.wrap(changed);
    }

    private Bytes etcd() {
        Kv.RequestOp request = pick(List.of(
                Kv.PutRequest.of(data(), optionalData().orElse(Bytes.EMPTY), small()),
                Kv.RangeRequest.of(data()),
                new Kv.DeleteRangeRequest(data(), Bytes.EMPTY, random.nextBoolean())));
        Kv.TxnRequest txn = new Kv.TxnRequest(List.of(), List.of(request), List.of());
        Bytes call = CallCodec.encode(new Call.Txn(txn, random.nextBoolean()));
        return Command.encodeBatch(List.of(CallCodec.pad(call, pick(List.of(0, 100, 101)))));
    }

    private Bytes zookeeper() {
        Write write = pick(List.of(
                new Write.Create(Write.CREATE, data().toUtf8(), optionalData(), Acl.OPEN, small(), -1),
                new Write.SetData(data().toUtf8(), optionalData(), small()),
                new Write.Delete(data().toUtf8(), small())));
        return new TreeRequest.Writes(small(), List.of(new TreeRequest.SessionWrite(1, 1, 0, List.of(), write)))
                .encode();
    }

    private static Bytes activation(String service, int toVersion) {
        ServiceChange change = new ServiceChange(service, 1, toVersion, 5);
        return change.approve(Digest.ZERO, List.of(ADMINISTRATOR)).encode();
    }

    private static List<String> sharedTexts(Supplier<Bytes> inputs, Function<Bytes, String> describe) {
        Map<String, Bytes> seen = new HashMap<>();
        List<String> shared = new ArrayList<>();
        Stream.generate(inputs).limit(SAMPLES).forEach(input -> {
            String text = describe.apply(input);
            if (!seen.computeIfAbsent(text, unused -> input).equals(input)) {
                shared.add(text);
            }
        });
        return shared;
    }

    /** Such text looks the same in every terminal and browser, so different strings also look different. */
    private static String plain(String text) {
        if (text.contains("  ") || text.chars().anyMatch(c -> c < ' ' || c > '~')) {
            throw new AssertionError("not printable ASCII with single spaces: " + text);
        }
        return text;
    }

    @Test
    void grantIsShownWithAllItsLimits() {
        Grant grant = new Grant("acme", List.of("bank"), new Rights(false, List.of(Bytes.utf8("a/"))), 7, 8, 9);
        assertThat(RecordText.COMPLETE.of(new Action.SetGrant(grant)))
                .contains("acme", "bank", "a/", "quotaBytes=7, clientsMax=8, changesMax=9");
    }

    @Test
    void differentValuesHaveDifferentLiterals() {
        assertThat(sharedTexts(() -> data().concat(data()), data -> plain(Literal.of(data))))
                .isEmpty();
    }

    @Test
    void differentOperationsHaveDifferentTexts() {
        assertThat(sharedTexts(this::operation, bytes -> plain(OperationText.operation(0, bytes))))
                .isEmpty();
    }

    @Test
    void differentAdministrativeOperationsHaveDifferentTexts() {
        Bytes activation = activation("bank", 2);
        assertThat(sharedTexts(
                        () -> mutate(activation),
                        bytes -> plain(OperationText.operation(Administrators.FIRST_ID, bytes))))
                .isEmpty();
    }

    @Test
    void generatorFindsTheAmbiguitiesOfUnescapedText() {
        assertThat(sharedTexts(this::operation, Bytes::toUtf8)).isNotEmpty();
    }

    @Test
    void literalsAreReadable() {
        assertThat(Stream.of("a b", "a  b", "a\" \"b\\", "{\"to\":\"Zo\u00eb\"}", "{} {}", "\u202e\n", "0xff", "")
                        .map(Literal::of))
                .containsExactly(
                        "\"a b\"",
                        "\"a \\x20b\"",
                        "\"a\\\" \\\"b\\\\\"",
                        "{\"to\":\"Zo\\u{eb}\"}",
                        "\"{} {}\"",
                        "\"\\u{202e}\\x0a\"",
                        "\"0xff\"",
                        "\"\"");
        assertThat(Literal.of(Bytes.fromHex("ff"))).isEqualTo("0xff");
    }

    @Test
    void longValuesAreNotShortenedAndDeepLayersAreShownAsData() {
        String value = "x".repeat(KvOperation.VALUE_BYTES_MAX - 1) + "y";
        assertThat(OperationText.operation(0, new KvOperation.Put(Bytes.utf8("k"), Bytes.utf8(value)).encode()))
                .isEqualTo("put \"k\" \"" + value + "\"");

        Bytes nested = Bytes.utf8("[".repeat(50_000) + "]".repeat(50_000));
        for (int i = 0; i < 2_000; i++) {
            nested = Bundle.of(List.of(nested));
        }
        assertThat(OperationText.operation(0, nested)).startsWith("bundle (".repeat(8) + "0xfe");
    }

    @Test
    void resultOfAnotherServiceIsNotReadAsAKeyValueResult() {
        Bytes swapped = new KvResult.Swapped(true).encode();
        Bytes cas = new KvOperation.CompareAndSet(Bytes.utf8("k"), Optional.empty(), Bytes.EMPTY).encode();

        assertThat(OperationText.result(0, cas, Outcome.EXECUTED, swapped)).isEqualTo("swapped");
        assertThat(OperationText.result(0, Service.prefix("bank").concat(cas), Outcome.EXECUTED, swapped))
                .isEqualTo("\"\\x04\\x01\"");
        assertThat(OperationText.operation(Administrators.FIRST_ID, cas)).doesNotContain("cas");
    }

    @Test
    void describesTheLifeOfAPinnedJar() {
        Digest first = Digest.of(Bytes.utf8("1"));
        Digest second = Digest.of(Bytes.utf8("2"));
        List<String> texts = Stream.of(
                        new Action.ChangeJar(new JarVersion("bank", 1, first), Digest.ZERO),
                        new Action.ChangeJar(new JarVersion("bank", 2, second), first),
                        new Action.ChangeJar(JarVersion.retired("bank", 2), second))
                .map(action -> new JarChange(action, 5).approve(Digest.ZERO, List.of(ADMINISTRATOR)))
                .map(change -> OperationText.operation(Administrators.FIRST_ID, change.encode()))
                .map(text -> text.substring(0, text.indexOf(" approved by [the key " + ADMINISTRATOR.publicKey())))
                .toList();

        assertThat(texts)
                .containsExactly(
                        "activate version 1 of the service \"bank\" with the jar " + first.toHex(),
                        "activate version 2 of the service \"bank\" with the jar " + second.toHex()
                                + ", in place of the jar " + first.toHex(),
                        "retire version 2 of the service \"bank\" with the jar " + second.toHex());
    }

    @Test
    void onlyAnActivationWithoutEffectIsHousekeeping() {
        assertThat(Stream.of(activation("bank", 0), activation("bank", 2), activation(KeyRenewal.PRUNING_SERVICE, 0))
                        .map(bytes -> AdminText.WITHOUT_CONTEXT.decode(bytes).housekeeping()))
                .containsExactly(true, false, false);
    }
}
