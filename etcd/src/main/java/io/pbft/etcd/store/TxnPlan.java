package io.pbft.etcd.store;

import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Kv.Compare;
import io.pbft.etcd.api.Kv.CompareTarget;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RequestOp;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.EtcdLimits;
import io.pbft.etcd.codec.Item;
import io.pbft.etcd.codec.KeyRange;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the branches of a transaction and checks the chosen operations, so that executing them cannot fail. As in
 * etcd, all comparisons and checks see the store before the transaction, including those of nested transactions. Not
 * thread-safe.
 */
final class TxnPlan {
    /** The work for one plan. It bounds ranges that consist mostly of deleted keys, and comparisons of large values. */
    private static final int WORK_MAX = 400_000;

    /** The total size of the values that puts with {@code ignoreValue} copy. */
    private static final int COPIED_BYTES_MAX = EtcdLimits.REQUEST_BYTES_MAX;

    private final History history;
    private final Leases leases;
    private final Meta meta;
    private final Budget budget;
    private final long workMax;
    private final List<RequestOp> ops = new ArrayList<>();
    private final BitSet succeeded = new BitSet();
    private final Map<Long, Integer> leaseKeys = new TreeMap<>();
    private int keys;
    private long copiedBytes;
    private long addedBytes;

    /** @throws EtcdException if the transaction must be rejected */
    TxnPlan(Call.Txn txn, History history, Leases leases, Meta meta, Budget budget) {
        this.history = history;
        this.leases = leases;
        this.meta = meta;
        this.budget = budget;
        this.workMax = budget.work() + WORK_MAX;
        choose(txn.request());
        for (RequestOp op : ops) {
            if (op instanceof PutRequest put) {
                checkPut(put, txn.plain());
            }
        }
        for (RequestOp op : ops) {
            if (op instanceof RangeRequest range) {
                // Outside a transaction, etcd reads the current revision if the requested one is negative.
                checkRevision(txn.plain() ? Math.max(0, range.revision()) : range.revision());
            } else if (op instanceof DeleteRangeRequest delete) {
                checkDelete(delete);
            }
        }
    }

    /** Returns the transaction and the chosen operations in execution order. */
    List<RequestOp> ops() {
        return ops;
    }

    /** Returns whether the comparisons of the transaction at this index of {@link #ops} succeeded. */
    boolean succeeded(int index) {
        return succeeded.get(index);
    }

    /** Returns the bytes that the puts will count against the quota. */
    long addedBytes() {
        return addedBytes;
    }

    private void choose(TxnRequest txn) {
        boolean success = true;
        for (int i = 0; success && i < txn.compare().size(); i++) {
            success = holds(txn.compare().get(i));
        }
        succeeded.set(ops.size(), success);
        ops.add(txn);
        for (RequestOp op : success ? txn.success() : txn.failure()) {
            if (op instanceof TxnRequest nested) {
                choose(nested);
            } else {
                ops.add(op);
            }
        }
    }

    private boolean holds(Compare compare) {
        History.Sequence<Item> heads = history.heads(KeyRange.of(compare.key(), compare.rangeEnd()));
        Item head = nextLive(heads);
        if (head == null) {
            // A missing key has the number 0 in all fields, but it has no value to compare.
            return compare.target() != CompareTarget.VALUE && holds(compare, Item.delete(compare.key(), 0));
        }
        while (head != null && holds(compare, head)) {
            head = nextLive(heads);
        }
        return head == null;
    }

    private boolean holds(Compare compare, Item head) {
        int order = switch (compare.target()) {
            case VERSION -> Long.compare(head.version(), compare.number());
            case CREATE -> Long.compare(head.createRevision(), compare.number());
            case MOD -> Long.compare(head.revision(), compare.number());
            case LEASE -> Long.compare(head.lease(), compare.number());
            case VALUE -> history.value(head).compareTo(compare.value());
        };
        return switch (compare.result()) {
            case EQUAL -> order == 0;
            case NOT_EQUAL -> order != 0;
            case GREATER -> order > 0;
            case LESS -> order < 0;
        };
    }

    /** Returns the next existing key, and counts it against the transaction's limits. */
    private @Nullable Item nextLive(History.Sequence<Item> heads) {
        Item head;
        do {
            head = heads.next();
            require(budget.work() <= workMax, EtcdError.TOO_MANY_KEYS);
        } while (head != null && head.isDelete());
        keys += head == null ? 0 : Revision.weight(head.key());
        require(keys <= EtcdLimits.KEYS_MAX, EtcdError.TOO_MANY_KEYS);
        return head;
    }

    private void checkDelete(DeleteRangeRequest delete) {
        History.Sequence<Item> heads = history.heads(KeyRange.of(delete.key(), delete.rangeEnd()));
        Item head;
        do {
            head = nextLive(heads);
        } while (head != null);
    }

    private void checkPut(PutRequest put, boolean plain) {
        boolean attaches = put.lease() != 0;
        if (plain && attaches) {
            leases.require(put.lease());
        }
        Item current = attaches || put.ignoreValue() || put.ignoreLease() ? history.live(put.key()) : null;
        require(current != null || !(put.ignoreValue() || put.ignoreLease()), EtcdError.KEY_NOT_FOUND);
        if (attaches) {
            int before = leases.require(put.lease()).keys();
            int added = leaseKeys.merge(
                    put.lease(),
                    current != null && current.lease() == put.lease() ? 0 : Revision.weight(put.key()),
                    Integer::sum);
            require(before + added <= EtcdLimits.KEYS_MAX, EtcdError.TOO_MANY_LEASE_KEYS);
        }
        int valueBytes = put.value().size();
        if (current != null && put.ignoreValue()) {
            valueBytes = current.size();
            copiedBytes += valueBytes;
            require(copiedBytes <= COPIED_BYTES_MAX, EtcdError.REQUEST_TOO_LARGE);
        }
        addedBytes += Revision.cost(put.key(), valueBytes);
    }

    private void checkRevision(long revision) {
        require(revision <= meta.revision, EtcdError.FUTURE_REVISION);
        require(revision == 0 || revision >= meta.compacted, EtcdError.COMPACTED);
    }

    private static void require(boolean condition, EtcdError error) {
        if (!condition) {
            throw new EtcdException(error);
        }
    }
}
