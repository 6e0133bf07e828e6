package io.pbft.etcd.codec;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * Encodes and decodes {@link Call calls}. The first byte identifies the kind of call. {@link Call.Scan#skipCount} is encoded
 * as four bytes of padding, which release 0.3.0 ignores, so a front end need not know the version of the service.
 */
public final class CallCodec {
    private static final int PADDING_TAG = 12;
    private static final int PADDING_HEADER_BYTES = 1 + Integer.BYTES;

    private CallCodec() {}

    /**
     * Lengthens an encoded call to {@code size} bytes without changing its meaning, because a larger command may do more
     * work. Returns the call itself if it is too long for that.
     */
    public static Bytes pad(Bytes call, int size) {
        int zeros = size - PADDING_HEADER_BYTES - call.size();
        if (zeros < 0) {
            return call;
        }
        WireWriter out = new WireWriter();
        out.u8(PADDING_TAG);
        out.bytes(Bytes.wrap(new byte[zeros]));
        out.raw(call);
        return out.toBytes();
    }

    public static Bytes encode(Call call) {
        WireWriter out = WireWriter.scratch();
        switch (call) {
            case Call.Txn txn -> {
                out.u8(0);
                TxnCodec.write(out, txn.request());
                out.bool(txn.implicit());
            }
            case Call.Compact(long revision) -> writeNumbers(out, 1, revision);
            case Call.GrantLease(long id, long ttl) -> writeNumbers(out, 2, id, ttl);
            case Call.RevokeLease(long id) -> writeNumbers(out, 3, id);
            case Call.KeepAlive(long id) -> writeNumbers(out, 4, id);
            case Call.Heartbeat(long frontEndId, long clockMillis) -> writeNumbers(out, 5, frontEndId, clockMillis);
            case Call.Status _ -> out.u8(6);
            case Call.TimeToLive(long id, boolean withKeys, Bytes fromKey) -> {
                writeNumbers(out, 7, id);
                out.bool(withKeys);
                out.bytes(fromKey);
            }
            case Call.ListLeases(long fromLeaseId) -> writeNumbers(out, 8, fromLeaseId);
            case Call.Scan scan -> {
                if (scan.skipCount() > 0) {
                    out.u8(PADDING_TAG);
                    out.u32(Integer.BYTES);
                    out.u32(scan.skipCount());
                }
                writeRange(out, 9, scan.range());
                out.i64(scan.viewPosition());
                out.i64(scan.resumePosition());
                out.u32(scan.limit());
                out.bool(scan.withValues());
            }
            case Call.ReadValue value -> {
                writeNumbers(out, 10, value.viewPosition(), value.position());
                out.u8(value.partIndex());
            }
            case Call.ReadChanges log -> {
                writeRange(out, 11, log.range());
                out.i64(log.fromPosition());
                out.i64(log.lastRevision());
                out.bool(log.withPrevious());
            }
        }
        return out.toBytes();
    }

    static void writeNumbers(WireWriter out, int kind, long... numbers) {
        out.u8(kind);
        for (long number : numbers) {
            out.i64(number);
        }
    }

    private static void writeRange(WireWriter out, int kind, KeyRange range) {
        out.u8(kind);
        out.bytes(range.from());
        out.bytes(range.to());
    }

    /**
     * Decodes one call from untrusted bytes.
     *
     * @throws io.pbft.protocol.MalformedMessage if the bytes are invalid
     */
    public static Call decode(Bytes encoded) {
        WireReader in = WireReader.ofViews(encoded);
        Call call = read(in);
        in.requireEnd();
        return call;
    }

    static Call read(WireReader in) {
        int kind = in.u8("call", PADDING_TAG);
        int skip = 0;
        while (kind == PADDING_TAG) {
            Bytes padding = in.bytes("padding", EtcdLimits.COMMAND_BYTES_MAX);
            skip = padding.size() == Integer.BYTES
                    ? Math.max(0, padding.asReadOnlyBuffer().getInt())
                    : 0;
            kind = in.u8("call", PADDING_TAG);
        }
        return switch (kind) {
            case 0 -> new Call.Txn(TxnCodec.read(in), in.bool("plain"));
            case 1 -> new Call.Compact(in.signedI64("revision"));
            case 2 -> new Call.GrantLease(in.signedI64("id"), in.signedI64("ttl"));
            case 3 -> new Call.RevokeLease(in.signedI64("id"));
            case 4 -> new Call.KeepAlive(in.signedI64("id"));
            case 5 -> new Call.Heartbeat(in.i64("speaker"), in.signedI64("clock"));
            case 6 -> new Call.Status();
            case 7 -> new Call.TimeToLive(in.signedI64("id"), in.bool("keys"), readKeyBound(in));
            case 8 -> new Call.ListLeases(in.signedI64("from"));
            case 9 ->
                new Call.Scan(
                        new KeyRange(readKeyBound(in), readKeyBound(in)),
                        in.i64("view"),
                        in.i64("resume"),
                        in.u32("take", Integer.MAX_VALUE),
                        in.bool("values"),
                        skip);
            case 10 -> new Call.ReadValue(in.i64("view"), in.i64("position"), in.u8("part", 0xFF));
            default ->
                new Call.ReadChanges(
                        new KeyRange(readKeyBound(in), readKeyBound(in)),
                        in.i64("from"),
                        in.i64("last"),
                        in.bool("previous"));
        };
    }

    static Bytes readKeyBound(WireReader in) {
        return in.bytes("bound", KeyRange.BOUND_BYTES_MAX);
    }
}
