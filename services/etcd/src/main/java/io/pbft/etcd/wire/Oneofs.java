package io.pbft.etcd.wire;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Kv.Compare;
import io.pbft.etcd.api.Kv.CompareResult;
import io.pbft.etcd.api.Kv.CompareTarget;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.Kv.DeleteRangeResponse;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.PutResponse;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RangeResponse;
import io.pbft.etcd.api.Kv.RequestOp;
import io.pbft.etcd.api.Kv.ResponseOp;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.api.Kv.TxnResponse;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Maps the types that the API models differently from etcd's oneofs to records with one component per field. */
final class Oneofs {
    private static final Map<Class<?>, Adapter<?, ?>> ADAPTERS = Map.of(
            RequestOp.class, new Adapter<>(RequestOp.class, Request.class, Request::of, Request::operation),
            ResponseOp.class, new Adapter<>(ResponseOp.class, Response.class, Response::of, Response::operation),
            Compare.class, new Adapter<>(Compare.class, Condition.class, Condition::of, Condition::compare));

    private Oneofs() {}

    /** Converts between an API type and the record that has its layout on the wire. */
    record Adapter<T, L>(Class<T> type, Class<L> layout, Function<T, L> to, Function<L, T> from) {
        Object toLayout(Object message) {
            return to.apply(type.cast(message));
        }

        Object fromLayout(Object record) {
            return from.apply(layout.cast(record));
        }
    }

    static <T> Adapter<?, ?> adapter(Class<T> type) {
        return ADAPTERS.getOrDefault(type, new Adapter<>(type, type, Function.identity(), Function.identity()));
    }

    record Request(
            @Nullable RangeRequest requestRange,
            @Nullable PutRequest requestPut,
            @Nullable DeleteRangeRequest requestDeleteRange,
            @Nullable TxnRequest requestTxn) {
        static Request of(RequestOp operation) {
            return switch (operation) {
                case RangeRequest range -> new Request(range, null, null, null);
                case PutRequest put -> new Request(null, put, null, null);
                case DeleteRangeRequest delete -> new Request(null, null, delete, null);
                case TxnRequest txn -> new Request(null, null, null, txn);
            };
        }

        RequestOp operation() {
            return requireExactlyOne(requestRange, requestPut, requestDeleteRange, requestTxn);
        }
    }

    record Response(
            @Nullable RangeResponse responseRange,
            @Nullable PutResponse responsePut,
            @Nullable DeleteRangeResponse responseDeleteRange,
            @Nullable TxnResponse responseTxn) {
        static Response of(ResponseOp operation) {
            return switch (operation) {
                case RangeResponse range -> new Response(range, null, null, null);
                case PutResponse put -> new Response(null, put, null, null);
                case DeleteRangeResponse delete -> new Response(null, null, delete, null);
                case TxnResponse txn -> new Response(null, null, null, txn);
            };
        }

        ResponseOp operation() {
            return requireExactlyOne(responseRange, responsePut, responseDeleteRange, responseTxn);
        }
    }

    /** etcd's {@code Compare}. An operand that does not match the target is ignored. */
    record Condition(
            CompareResult result,
            CompareTarget target,
            Bytes key,
            long version,
            long createRevision,
            long modRevision,
            Bytes value,
            long lease,
            Bytes rangeEnd) {
        static Condition of(Compare compare) {
            CompareTarget target = compare.target();
            return new Condition(
                    compare.result(),
                    target,
                    compare.key(),
                    target == CompareTarget.VERSION ? compare.number() : 0,
                    target == CompareTarget.CREATE ? compare.number() : 0,
                    target == CompareTarget.MOD ? compare.number() : 0,
                    compare.value(),
                    target == CompareTarget.LEASE ? compare.number() : 0,
                    compare.rangeEnd());
        }

        Compare compare() {
            long number = switch (target) {
                case VERSION -> version;
                case CREATE -> createRevision;
                case MOD -> modRevision;
                case LEASE -> lease;
                case VALUE -> 0;
            };
            return new Compare(
                    result, target, key, number, target == CompareTarget.VALUE ? value : Bytes.EMPTY, rangeEnd);
        }
    }

    @SafeVarargs
    private static <T> T requireExactlyOne(@Nullable T... members) {
        T found = null;
        for (T member : members) {
            if (member != null) {
                if (found != null) {
                    throw new MalformedMessageException("an operation in a transaction contains several requests");
                }
                found = member;
            }
        }
        if (found == null) {
            // This is etcd's error for an empty operation.
            throw new EtcdException(EtcdError.KEY_NOT_FOUND);
        }
        return found;
    }
}
