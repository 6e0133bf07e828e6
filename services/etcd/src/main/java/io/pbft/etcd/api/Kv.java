package io.pbft.etcd.api;

import io.pbft.crypto.Bytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The messages of etcd's KV service.
 *
 * <p>A key range includes {@code key} and excludes {@code rangeEnd}. An empty {@code rangeEnd} selects only {@code
 * key}, and a single zero byte selects all keys from {@code key} onwards.
 */
public final class Kv {
    private Kv() {}

    /** An operation in a transaction. */
    public sealed interface RequestOp {}

    /** The response to an operation in a transaction. */
    public sealed interface ResponseOp {}

    public enum SortOrder {
        NONE,
        ASCEND,
        DESCEND
    }

    public enum SortTarget {
        KEY,
        VERSION,
        CREATE,
        MOD,
        VALUE
    }

    /** Reads a range of keys. A limit, revision or revision bound of 0 means that there is none. */
    public record RangeRequest(
            Bytes key,
            Bytes rangeEnd,
            long limit,
            long revision,
            SortOrder sortOrder,
            SortTarget sortTarget,
            boolean serializable,
            boolean keysOnly,
            boolean countOnly,
            long minModRevision,
            long maxModRevision,
            long minCreateRevision,
            long maxCreateRevision)
            implements RequestOp {
        /** Returns a request for the current value of one key. */
        public static RangeRequest of(Bytes key) {
            return of(key, Bytes.EMPTY, 0, 0);
        }

        /** Returns a request for a range in key order, without filters. */
        public static RangeRequest of(Bytes key, Bytes rangeEnd, long limit, long revision) {
            return new RangeRequest(
                    key, rangeEnd, limit, revision, SortOrder.NONE, SortTarget.KEY, false, false, false, 0, 0, 0, 0);
        }
    }

    /** The keys of a range. The count covers the whole range, regardless of the limit and the filters. */
    public record RangeResponse(ResponseHeader header, List<KeyValue> kvs, boolean more, long count)
            implements ResponseOp {}

    public record PutRequest(
            Bytes key, Bytes value, long lease, boolean prevKv, boolean ignoreValue, boolean ignoreLease)
            implements RequestOp {
        /** Returns a put without options. A lease of 0 means that there is none. */
        public static PutRequest of(Bytes key, Bytes value, long lease) {
            return new PutRequest(key, value, lease, false, false, false);
        }
    }

    public record PutResponse(
            ResponseHeader header, @Nullable KeyValue prevKv) implements ResponseOp {}

    public record DeleteRangeRequest(Bytes key, Bytes rangeEnd, boolean prevKv) implements RequestOp {}

    public record DeleteRangeResponse(ResponseHeader header, long deleted, List<KeyValue> prevKvs)
            implements ResponseOp {}

    public enum CompareResult {
        EQUAL,
        GREATER,
        LESS,
        NOT_EQUAL
    }

    public enum CompareTarget {
        VERSION,
        CREATE,
        MOD,
        VALUE,
        LEASE
    }

    /**
     * A condition that every key in a range must satisfy. Two components replace etcd's {@code target_union}.
     *
     * @param number the operand for all targets except {@code VALUE}; 0 if the union's member does not match the target
     * @param value the operand for the target {@code VALUE}
     */
    public record Compare(
            CompareResult result, CompareTarget target, Bytes key, long number, Bytes value, Bytes rangeEnd) {
        /** Returns a comparison of one key's version, revision or lease with a number. */
        public static Compare of(Bytes key, CompareTarget target, CompareResult result, long number) {
            return new Compare(result, target, key, number, Bytes.EMPTY, Bytes.EMPTY);
        }
    }

    public record TxnRequest(List<Compare> compare, List<RequestOp> success, List<RequestOp> failure)
            implements RequestOp {}

    public record TxnResponse(ResponseHeader header, boolean succeeded, List<ResponseOp> responses)
            implements ResponseOp {}

    public record CompactionRequest(long revision, boolean physical) {}

    public record CompactionResponse(ResponseHeader header) {}
}
