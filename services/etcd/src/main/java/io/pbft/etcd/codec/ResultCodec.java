package io.pbft.etcd.codec;

import static io.pbft.etcd.codec.CallCodec.writeNumbers;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.protocol.Limits;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Encodes and decodes {@link Result results}. The result of a command is a sequence of them, without a count. */
public final class ResultCodec {
    /** The maximum size of a result or page without its keys, values, items and steps. */
    public static final int RESULT_OVERHEAD_BYTES = 48;

    /** The size of a step without its page. */
    public static final int OP_RESULT_BYTES = 5;

    /** The errors that the state machine returns. The index is the wire code, so only append to this list. */
    private static final List<EtcdError> ERRORS = List.of(
            EtcdError.KEY_NOT_FOUND,
            EtcdError.REQUEST_TOO_LARGE,
            EtcdError.COMPACTED,
            EtcdError.FUTURE_REVISION,
            EtcdError.NO_SPACE,
            EtcdError.LEASE_NOT_FOUND,
            EtcdError.LEASE_EXISTS,
            EtcdError.LEASE_TTL_TOO_LARGE,
            EtcdError.TOO_MANY_KEYS,
            EtcdError.TOO_MANY_LEASE_KEYS,
            EtcdError.DUPLICATE_KEY);

    private ResultCodec() {}

    public static void write(WireWriter out, Result result) {
        switch (result) {
            case Result.TxnResult executed -> {
                writeNumbers(out, 0, executed.baseRevision());
                writeList(out, executed.opResults(), step -> writeOpResult(out, step));
            }
            case Result.Failed(EtcdError error) -> {
                out.u8(1);
                out.u8(ERRORS.indexOf(error));
            }
            case Result.RevisionNotReached _ -> out.u8(2);
            case Result.Compacted(long compactRevision) -> writeNumbers(out, 3, compactRevision);
            case Result.StoreStatus store -> {
                writeNumbers(out, 4, store.revision(), store.compactRevision(), store.usedBytes());
                out.bool(store.hasBacklog());
            }
            case Result.Page page -> {
                out.u8(5);
                writePage(out, page);
            }
            case Result.ValuePart(Bytes content) -> {
                out.u8(6);
                out.bytes(content);
            }
            case Result.Changes changes -> {
                out.u8(7);
                writeList(out, changes.changes(), change -> writeChange(out, change));
                out.i64(changes.nextPosition());
            }
            case Result.LeaseState lease -> {
                writeNumbers(out, 8, lease.revision(), lease.id(), lease.ttl(), lease.grantedTtl());
                writeList(out, lease.keys(), out::bytes);
                out.bool(lease.hasMoreKeys());
            }
            case Result.LeaseList list -> {
                writeNumbers(out, 9, list.revision());
                writeList(out, list.leases(), lease -> {
                    out.i64(lease.id());
                    out.i64(lease.deadlineMillis());
                });
                out.bool(list.hasMoreLeases());
            }
        }
    }

    private static <T> void writeList(WireWriter out, List<T> list, Consumer<T> element) {
        out.u32(list.size());
        list.forEach(element);
    }

    private static void writeOpResult(WireWriter out, Result.OpResult step) {
        out.u32(step.changeCountOrSuccess());
        out.bool(step.page() != null);
        if (step.page() != null) {
            writePage(out, step.page());
        }
    }

    private static void writePage(WireWriter out, Result.Page page) {
        writeList(out, page.items(), item -> writeItem(out, item));
        out.u32(page.count());
        out.bytes(page.nextKey());
        out.i64(page.resumePosition());
    }

    private static void writeChange(WireWriter out, Result.Change change) {
        writeItem(out, change.item());
        out.bool(change.previous() != null);
        if (change.previous() != null) {
            writeItem(out, change.previous());
        }
    }

    private static void writeItem(WireWriter out, KeyChange item) {
        out.bytes(item.key());
        out.i64(item.position());
        out.i64(item.createRevision());
        out.i64(item.version());
        out.i64(item.lease());
        out.u32(item.valueSize());
        out.bytes(item.value());
    }

    /**
     * Decodes the result of a command.
     *
     * @throws io.pbft.protocol.MalformedMessage if the bytes are invalid
     */
    public static List<Result> decode(Bytes encoded) {
        WireReader in = new WireReader(encoded);
        List<Result> results = new ArrayList<>();
        while (in.remaining() > 0) {
            results.add(read(in));
        }
        return results;
    }

    private static Result read(WireReader in) {
        return switch (in.u8("result", 9)) {
            case 0 -> new Result.TxnResult(in.i64("revision"), readList(in, () -> readOpResult(in)));
            case 1 -> new Result.Failed(ERRORS.get(in.u8("error", ERRORS.size() - 1)));
            case 2 -> new Result.RevisionNotReached();
            case 3 -> new Result.Compacted(in.signedI64("compacted"));
            case 4 ->
                new Result.StoreStatus(
                        in.i64("revision"), in.signedI64("compacted"), in.i64("bytes"), in.bool("backlog"));
            case 5 -> readPage(in);
            case 6 -> new Result.ValuePart(in.bytes("content", EtcdLimits.VALUE_PART_BYTES));
            case 7 ->
                new Result.Changes(
                        readList(in, () -> new Result.Change(readItem(in), in.bool("previous") ? readItem(in) : null)),
                        in.i64("next"));
            case 8 ->
                new Result.LeaseState(
                        in.i64("revision"),
                        in.signedI64("id"),
                        in.signedI64("ttl"),
                        in.i64("granted"),
                        readList(in, () -> CallCodec.readKeyBound(in)),
                        in.bool("more"));
            default ->
                new Result.LeaseList(
                        in.i64("revision"),
                        readList(in, () -> new Result.LeaseDeadline(in.signedI64("id"), in.i64("deadline"))),
                        in.bool("more"));
        };
    }

    private static <T> List<T> readList(WireReader in, Supplier<T> element) {
        int count = in.elementCount("elements", Limits.RESULT_BYTES_MAX, 1);
        List<T> list = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            list.add(element.get());
        }
        return list;
    }

    private static Result.OpResult readOpResult(WireReader in) {
        return new Result.OpResult(in.u32("number", Integer.MAX_VALUE), in.bool("page") ? readPage(in) : null);
    }

    private static Result.Page readPage(WireReader in) {
        return new Result.Page(
                readList(in, () -> readItem(in)),
                in.u32("count", Integer.MAX_VALUE),
                CallCodec.readKeyBound(in),
                in.i64("resume"));
    }

    private static KeyChange readItem(WireReader in) {
        return new KeyChange(
                CallCodec.readKeyBound(in),
                in.i64("position"),
                in.i64("created"),
                in.i64("version"),
                in.signedI64("lease"),
                in.u32("size", EtcdLimits.REQUEST_BYTES_MAX),
                in.bytes("value", EtcdLimits.INLINE_BYTES_MAX));
    }
}
