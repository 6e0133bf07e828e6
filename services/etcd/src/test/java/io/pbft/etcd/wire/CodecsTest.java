package io.pbft.etcd.wire;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.KeyValue;
import io.pbft.etcd.api.Kv.Compare;
import io.pbft.etcd.api.Kv.CompareResult;
import io.pbft.etcd.api.Kv.CompareTarget;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.api.Lease.LeaseTimeToLiveResponse;
import io.pbft.etcd.api.ResponseHeader;
import io.pbft.etcd.api.Watch.Event;
import io.pbft.etcd.api.Watch.EventType;
import io.pbft.etcd.api.Watch.FilterType;
import io.pbft.etcd.api.Watch.WatchCreateRequest;
import io.pbft.etcd.api.Watch.WatchResponse;
import io.pbft.etcd.codec.EtcdLimits;
import java.io.ByteArrayOutputStream;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CodecsTest {
    private static final Bytes A = Bytes.utf8("a");
    private static final Bytes B = Bytes.utf8("b");

    private static final TxnRequest TXN = new TxnRequest(
            List.of(new Compare(CompareResult.LESS, CompareTarget.MOD, A, 300, Bytes.EMPTY, B)),
            List.of(PutRequest.of(A, B, 7), new TxnRequest(List.of(), List.of(RangeRequest.of(A)), List.of())),
            List.of(new DeleteRangeRequest(A, B, true)));

    private static final String TXN_HEX = "0a0e080210021a016130ac0282040162" + "120a12080a01611201621807"
            + "1209220712050a030a0161" + "1a0a1a080a01611201621801";

    @Test
    void transactionUsesTheFieldNumbersOfEtcd() {
        assertThat(HexFormat.of().formatHex(Protobuf.encode(TXN, 0))).isEqualTo(TXN_HEX);
        assertThat(decode(TxnRequest.class, TXN_HEX)).isEqualTo(TXN);
    }

    @Test
    void watchResponseEncodesNegativeIdAndEvents() {
        Event event = new Event(EventType.DELETE, new KeyValue(A, 0, 5, 0, Bytes.EMPTY, 0), null);
        WatchResponse response =
                new WatchResponse(ResponseHeader.of(5), -1, false, false, 0, "", false, List.of(event));

        assertThat(HexFormat.of().formatHex(Protobuf.encode(response, 0)))
                .isEqualTo("0a021805" + "10ffffffffffffffffff01" + "5a09080112050a01611805");
        assertThat(json(response))
                .isEqualTo("{\"header\":{\"revision\":\"5\"},\"watch_id\":\"-1\","
                        + "\"events\":[{\"type\":\"DELETE\",\"kv\":{\"key\":\"YQ==\",\"mod_revision\":\"5\"}}]}");
    }

    @Test
    void leaseFieldsKeepTheirIrregularNames() {
        assertThat(json(new LeaseTimeToLiveResponse(ResponseHeader.of(0), 1, 2, 3, List.of(A))))
                .isEqualTo("{\"header\":{},\"ID\":\"1\",\"TTL\":\"2\",\"grantedTTL\":\"3\",\"keys\":[\"YQ==\"]}");
    }

    @ParameterizedTest
    @ValueSource(strings = {"2a020001", "28002801", "a006012800aa0601ff2801"})
    void repeatedEnumMayBePackedAndUnknownFieldsAreSkipped(String hex) {
        assertThat(decode(WatchCreateRequest.class, hex).filters())
                .containsExactly(FilterType.NOPUT, FilterType.NODELETE);
    }

    @Test
    void jsonAcceptsAllSpellingsThatClientsUse() {
        assertThat(parse(TxnRequest.class, json(TXN))).isEqualTo(TXN);
        assertThat(parse(TxnRequest.class, """
                        {"compare": [{"result": 2, "target": "MOD", "key": "YQ", "modRevision": 3e2, "version": 9,
                                      "range_end": "Yg==\\n"}],
                         "unknown": {"a": [1]}, "success": null}""").compare()).isEqualTo(TXN.compare());
        assertThat(parse(PutRequest.class, "{\"key\": \"-_8\"}").key()).isEqualTo(Bytes.fromHex("fbff"));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "[]",
                "{\"key\":",
                "{\"key\": \"!\"}",
                "{\"key\": 5}",
                "{\"limit\": 1.5}",
                "{\"limit\": \"9223372036854775808\"}",
                "{\"limit\": 1e999999999}",
                "{\"limit\": {}}",
                "{\"keys_only\": \"yes\"}",
                "{\"sort_order\": \"UP\"}",
                "{\"sort_order\": 3}"
            })
    void invalidJsonIsRejected(String json) {
        assertThatThrownBy(() -> parse(RangeRequest.class, json)).isInstanceOf(MalformedMessageException.class);
    }

    @Test
    void operationsAreCountedWhileTheyAreDecoded() {
        int max = EtcdLimits.TXN_OPS_MAX;
        assertThat(decode(TxnRequest.class, "0a00".repeat(max)).compare()).hasSize(max);
        // The input is truncated, which a decoder would notice only at its end.
        assertThatThrownBy(() -> decode(TxnRequest.class, "0a00".repeat(max) + "12020a00" + "0a"))
                .hasMessage(EtcdError.TOO_MANY_OPS.text());
        assertThatThrownBy(() -> parse(TxnRequest.class, "{\"compare\":[" + "{},".repeat(max + 1)))
                .hasMessage(EtcdError.TOO_MANY_OPS.text());
    }

    @Test
    void deepNestingIsRejectedWithEtcdsError() {
        TxnRequest txn = TXN;
        for (int i = 0; i < 150; i++) {
            txn = new TxnRequest(List.of(), List.of(txn), List.of());
        }
        byte[] deep = Protobuf.encode(txn, 0);

        assertThatThrownBy(() -> Protobuf.decode(TxnRequest.class, deep, 0, deep.length))
                .hasMessage(EtcdError.TOO_MANY_OPS.text());
        assertThatThrownBy(() -> parse(TxnRequest.class, "{\"success\":[{\"request_txn\":".repeat(100_000)))
                .hasMessage(EtcdError.TOO_MANY_OPS.text());
    }

    @Test
    void corruptInputFailsOnlyWithDeclaredErrors() {
        Random random = new Random(1);
        int rejected = 0;
        for (int i = 0; i < 5_000; i++) {
            byte[] bytes = i % 2 == 0 ? Protobuf.encode(TXN, 0) : json(TXN).getBytes(UTF_8);
            bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
            bytes = Arrays.copyOf(bytes, bytes.length - random.nextInt(2));
            try {
                if (i % 2 == 0) {
                    Protobuf.decode(TxnRequest.class, bytes, 0, bytes.length);
                } else {
                    new GatewayJson.Reader(bytes).next(TxnRequest.class);
                }
            } catch (MalformedMessageException | EtcdException expected) {
                rejected++;
            }
        }
        assertThat(rejected).isBetween(2_500, 4_999);
    }

    private static <T> T decode(Class<T> type, String hex) {
        byte[] bytes = HexFormat.of().parseHex(hex);
        return Protobuf.decode(type, bytes, 0, bytes.length);
    }

    private static <T> T parse(Class<T> type, String json) {
        return new GatewayJson.Reader(json.getBytes(UTF_8)).next(type);
    }

    private static String json(Object message) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        GatewayJson.write(message, out);
        return out.toString(UTF_8);
    }
}
