package io.pbft.etcd.codec;

import static io.pbft.etcd.codec.CallCodec.readKeyBound;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.Kv.Compare;
import io.pbft.etcd.api.Kv.CompareResult;
import io.pbft.etcd.api.Kv.CompareTarget;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RequestOp;
import io.pbft.etcd.api.Kv.SortOrder;
import io.pbft.etcd.api.Kv.SortTarget;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;

/**
 * Encodes and decodes transactions. The front end sorts and filters ranges, so a decoded range retains only its {@link
 * Requests#keysToRead} and {@link Requests#needsValues}.
 */
final class TxnCodec {
    private static final List<CompareResult> COMPARE_RESULTS = List.of(CompareResult.values());
    private static final List<CompareTarget> COMPARE_TARGETS = List.of(CompareTarget.values());

    private final WireReader in;
    private int opsLeft = EtcdLimits.TXN_OPS_MAX;

    private TxnCodec(WireReader in) {
        this.in = in;
    }

    static void write(WireWriter out, TxnRequest txn) {
        out.u8(txn.compare().size());
        for (Compare compare : txn.compare()) {
            out.u8(COMPARE_RESULTS.indexOf(compare.result()));
            out.u8(COMPARE_TARGETS.indexOf(compare.target()));
            out.bytes(KeyRange.truncateBound(compare.key()));
            out.i64(compare.number());
            out.bytes(compare.value());
            out.bytes(KeyRange.truncateBound(compare.rangeEnd()));
        }
        out.u8(txn.success().size());
        txn.success().forEach(op -> writeOp(out, op));
        out.u8(txn.failure().size());
        txn.failure().forEach(op -> writeOp(out, op));
    }

    private static void writeOp(WireWriter out, RequestOp op) {
        switch (op) {
            case RangeRequest range -> {
                out.u8(0);
                out.bytes(KeyRange.truncateBound(range.key()));
                out.bytes(KeyRange.truncateBound(range.rangeEnd()));
                out.i64(range.revision());
                out.u32(Requests.keysToRead(range));
                out.bool(Requests.needsValues(range));
            }
            case PutRequest put -> {
                out.u8(1);
                out.bytes(put.key());
                out.bytes(put.value());
                out.i64(put.lease());
                out.bool(put.prevKv());
                out.bool(put.ignoreValue());
                out.bool(put.ignoreLease());
            }
            case DeleteRangeRequest delete -> {
                out.u8(2);
                out.bytes(KeyRange.truncateBound(delete.key()));
                out.bytes(KeyRange.truncateBound(delete.rangeEnd()));
                out.bool(delete.prevKv());
            }
            case TxnRequest nested -> {
                out.u8(3);
                write(out, nested);
            }
        }
    }

    static TxnRequest read(WireReader in) {
        return new TxnCodec(in).readTxn(EtcdLimits.BRANCH_OPS_MAX);
    }

    /** Each level of nesting lowers {@code opsMax}, which bounds the depth of the recursion. */
    private TxnRequest readTxn(int opsMax) {
        int count = readOpCount(opsMax);
        List<Compare> compares = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            compares.add(new Compare(
                    COMPARE_RESULTS.get(in.u8("result", COMPARE_RESULTS.size() - 1)),
                    COMPARE_TARGETS.get(in.u8("target", COMPARE_TARGETS.size() - 1)),
                    readKeyBound(in),
                    in.signedI64("number"),
                    in.bytes("value", Integer.MAX_VALUE),
                    readKeyBound(in)));
        }
        return new TxnRequest(compares, readOps(opsMax), readOps(opsMax));
    }

    private int readOpCount(int max) {
        int count = in.u8("ops", Math.min(max, opsLeft));
        opsLeft -= count;
        return count;
    }

    private List<RequestOp> readOps(int opsMax) {
        int count = readOpCount(opsMax);
        List<RequestOp> ops = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            ops.add(
                    switch (in.u8("op", 3)) {
                        case 0 -> readRange();
                        case 1 -> readPut();
                        case 2 -> new DeleteRangeRequest(readKeyBound(in), readKeyBound(in), in.bool("prevKv"));
                        default -> readTxn(opsMax - count);
                    });
        }
        return ops;
    }

    private RangeRequest readRange() {
        Bytes key = readKeyBound(in);
        Bytes end = readKeyBound(in);
        long revision = in.signedI64("revision");
        int keys = in.u32("keys", Integer.MAX_VALUE);
        boolean keysOnly = !in.bool("values");
        return new RangeRequest(
                key, end, keys - 1L, revision, SortOrder.NONE, SortTarget.KEY, false, keysOnly, keys == 0, 0, 0, 0, 0);
    }

    private PutRequest readPut() {
        Bytes key = in.bytes("key", EtcdLimits.KEY_BYTES_MAX);
        if (key.isEmpty()) {
            throw in.malformed(MalformedMessage.Reason.OUT_OF_RANGE, "key", "at least 1 byte", 0);
        }
        return new PutRequest(
                key,
                in.bytes("value", EtcdLimits.REQUEST_BYTES_MAX),
                in.signedI64("lease"),
                in.bool("prevKv"),
                in.bool("ignoreValue"),
                in.bool("ignoreLease"));
    }
}
