package io.pbft.etcd.codec;

import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RequestOp;
import io.pbft.etcd.api.Kv.SortOrder;
import io.pbft.etcd.api.Kv.SortTarget;
import io.pbft.etcd.api.Kv.TxnRequest;
import java.util.List;

/** Properties of requests on which the front end and the state machine must agree. */
public final class Requests {
    private Requests() {}

    /**
     * Returns how many keys to read in key order before sorting and filtering. This is one more than the limit, which
     * reveals whether more keys follow. A request that has a sort target but no sort order sorts only these keys, as in
     * etcd.
     */
    public static int keysToRead(RangeRequest range) {
        if (range.countOnly() || readsLastKeys(range)) {
            return 0;
        }
        boolean reordered = range.sortOrder() == SortOrder.DESCEND
                || (range.sortOrder() == SortOrder.ASCEND && range.sortTarget() != SortTarget.KEY);
        return reordered || !isLimited(range) || isFiltered(range) ? Integer.MAX_VALUE : (int) range.limit() + 1;
    }

    /** Returns whether a request needs only the last keys of its range. It counts the keys first, so that it can skip. */
    public static boolean readsLastKeys(RangeRequest range) {
        return range.sortOrder() == SortOrder.DESCEND
                && range.sortTarget() == SortTarget.KEY
                && isLimited(range)
                && !isFiltered(range)
                && !range.countOnly();
    }

    public static boolean isLimited(RangeRequest range) {
        return range.limit() > 0 && range.limit() < Integer.MAX_VALUE;
    }

    private static boolean isFiltered(RangeRequest range) {
        return range.minModRevision() != 0
                || range.maxModRevision() != 0
                || range.minCreateRevision() != 0
                || range.maxCreateRevision() != 0;
    }

    public static boolean needsValues(RangeRequest range) {
        return !range.keysOnly() || range.sortTarget() == SortTarget.VALUE;
    }

    /** Returns whether no branch of an operation writes. */
    public static boolean isReadOnly(RequestOp op) {
        if (op instanceof TxnRequest txn) {
            return isReadOnly(txn.success()) && isReadOnly(txn.failure());
        }
        return op instanceof RangeRequest;
    }

    private static boolean isReadOnly(List<RequestOp> ops) {
        for (RequestOp op : ops) {
            if (!isReadOnly(op)) {
                return false;
            }
        }
        return true;
    }

    /** Counts the comparisons and operations in all branches of a transaction. */
    public static int countOps(TxnRequest txn) {
        return txn.compare().size() + countOps(txn.success()) + countOps(txn.failure());
    }

    private static int countOps(List<RequestOp> ops) {
        int count = ops.size();
        for (RequestOp op : ops) {
            if (op instanceof TxnRequest nested) {
                count += countOps(nested);
            }
        }
        return count;
    }
}
