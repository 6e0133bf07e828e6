package io.pbft.etcd.store;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Kv.Compare;
import io.pbft.etcd.api.Kv.CompareResult;
import io.pbft.etcd.api.Kv.CompareTarget;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RequestOp;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.EtcdLimits;
import io.pbft.etcd.codec.KeyChange;
import io.pbft.etcd.codec.KeyRange;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the branches of a transaction and checks the chosen operations, so that executing them cannot fail. As in
 * etcd, all comparisons and checks see the store before the transaction, including those of nested transactions. The
 * plan {@linkplain CommandBudget#prepayUnits pays} for the entries that it reads and the entries that the execution will add. Not
 * thread-safe.
 */
final class TxnPlan {
    /** The total size of the values that puts with {@code ignoreValue} copy. */
    private static final int COPIED_BYTES_MAX = EtcdLimits.REQUEST_BYTES_MAX;

    /** The work of a plan beyond which its deletes become a {@link LargeDelete}, if they can. */
    private static final int DELETE_UNITS_MAX = 10_000;

    /** The work of a delete up to which it is small, regardless of the rest of the transaction. */
    private static final int SMALL_DELETE_UNITS = 256;

    private final History history;
    private final Leases leases;
    private final StoreMetadata meta;
    private final CommandBudget budget;
    private final List<RequestOp> ops = new ArrayList<>();
    private final BitSet succeeded = new BitSet();
    private final Map<Long, Integer> addedWeightByLease = new TreeMap<>();
    private final TreeSet<Bytes> putKeys = new TreeSet<>();
    private final Map<Integer, Set<Bytes>> keysToDelete = new TreeMap<>();
    private final long initialWorkUnits;
    private int largeDeleteCount;
    private long paidWorkUnits;
    private int visitedKeyWeight;
    private long copiedBytes;
    private long addedBytes;

    /**
     * @throws EtcdException if the transaction must be rejected
     * @throws CallPostponedException if it must wait for a large delete
     */
    TxnPlan(Call.Txn txn, History history, Leases leases, StoreMetadata meta, CommandBudget budget) {
        this.history = history;
        this.leases = leases;
        this.meta = meta;
        this.budget = budget;
        this.initialWorkUnits = budget.workUnits();
        this.paidWorkUnits = initialWorkUnits;
        chooseBranch(txn.request());
        for (RequestOp op : ops) {
            if (op instanceof PutRequest put) {
                checkPut(put, txn.implicit());
            }
        }
        int lastRead = ops.size() - 1;
        while (lastRead > 0 && !readsPages(ops.get(lastRead))) {
            lastRead--;
        }
        for (int i = 0; i < ops.size(); i++) {
            RequestOp op = ops.get(i);
            if (op instanceof RangeRequest range) {
                // Outside a transaction, etcd reads the current revision if the requested one is negative.
                checkRevision(txn.implicit() ? Math.max(0, range.revision()) : range.revision());
            } else if (op instanceof DeleteRangeRequest delete) {
                // Front ends derive an operation's view from the number of changes before it, so no operation may read
                // pages after a large delete.
                planDelete(i, KeyRange.of(delete.key(), delete.rangeEnd()), i >= lastRead);
            }
        }
    }

    private static boolean readsPages(RequestOp op) {
        return switch (op) {
            case RangeRequest _ -> true;
            case PutRequest put -> put.prevKv();
            case DeleteRangeRequest delete -> delete.prevKv();
            case TxnRequest _ -> false;
        };
    }

    /** Returns the transaction and the chosen operations in execution order. */
    List<RequestOp> ops() {
        return ops;
    }

    /** Returns whether the comparisons of the transaction at this index of {@link #ops} succeeded. */
    boolean succeeded(int index) {
        return succeeded.get(index);
    }

    /**
     * Returns the keys that may exist in the range of the delete at this index of {@link #ops}, in order. Returns null
     * for a {@link LargeDelete}.
     */
    @Nullable
    Set<Bytes> keysToDelete(int index) {
        return keysToDelete.get(index);
    }

    /** Returns the bytes that the puts will count against the quota. */
    long addedBytes() {
        return addedBytes;
    }

    private void chooseBranch(TxnRequest txn) {
        boolean success = true;
        for (int i = 0; success && i < txn.compare().size(); i++) {
            success = evaluateCompare(txn.compare().get(i));
        }
        succeeded.set(ops.size(), success);
        ops.add(txn);
        for (RequestOp op : success ? txn.success() : txn.failure()) {
            if (op instanceof TxnRequest nested) {
                chooseBranch(nested);
            } else {
                ops.add(op);
            }
        }
    }

    private boolean evaluateCompare(Compare compare) {
        HeadIterator heads = history.heads(KeyRange.of(compare.key(), compare.rangeEnd()), History.LATEST_VIEW);
        KeyChange head = nextLive(heads);
        if (head == null) {
            // A missing key has the number 0 in all fields, but it has no value to compare.
            return compare.target() != CompareTarget.VALUE
                    && evaluateCompare(compare, KeyChange.tombstone(compare.key(), 0));
        }
        while (head != null && evaluateCompare(compare, head)) {
            head = nextLive(heads);
        }
        return head == null;
    }

    private boolean evaluateCompare(Compare compare, KeyChange head) {
        int order = switch (compare.target()) {
            case VERSION -> Long.compare(head.version(), compare.number());
            case CREATE -> Long.compare(head.createRevision(), compare.number());
            case MOD -> Long.compare(head.revision(), compare.number());
            case LEASE -> Long.compare(head.lease(), compare.number());
            case VALUE -> compareValue(compare, head);
        };
        return switch (compare.result()) {
            case EQUAL -> order == 0;
            case NOT_EQUAL -> order != 0;
            case GREATER -> order > 0;
            case LESS -> order < 0;
        };
    }

    private int compareValue(Compare compare, KeyChange head) {
        boolean equality = compare.result() == CompareResult.EQUAL || compare.result() == CompareResult.NOT_EQUAL;
        if (equality && head.valueSize() != compare.value().size()) {
            return 1;
        }
        Bytes value = history.value(head);
        payForReads();
        return value.compareTo(compare.value());
    }

    private void payForReads() {
        budget.prepayUnits(budget.workUnits() - paidWorkUnits);
        paidWorkUnits = budget.workUnits();
    }

    /** Returns the next existing key, and counts it against the transaction's limits. */
    private @Nullable KeyChange nextLive(HeadIterator heads) {
        KeyChange head;
        do {
            head = heads.next();
            payForReads();
        } while (head != null && head.isDelete());
        visitedKeyWeight += head == null ? 0 : RevisionWriter.keyWeight(head.key());
        require(visitedKeyWeight <= EtcdLimits.KEYS_MAX, EtcdError.TOO_MANY_KEYS);
        return head;
    }

    /** Finds the keys in a range that exist or that the transaction puts, unless there are too many. */
    private void planDelete(int index, KeyRange range, boolean noLaterReads) {
        boolean mayBeLarge = noLaterReads && mayBeLarge(range);
        long smallWorkMax = budget.workUnits() + SMALL_DELETE_UNITS;
        int keysBefore = visitedKeyWeight;
        int count = -1;
        Set<Bytes> found = new TreeSet<>();
        HeadIterator heads = history.heads(range, History.LATEST_VIEW);
        for (KeyChange head = nextLive(heads); head != null; head = nextLive(heads)) {
            found.add(head.key());
            if (mayBeLarge && budget.workUnits() > smallWorkMax) {
                count = count < 0 ? history.countLiveKeys(range) : count;
                if (budget.workUnits() - initialWorkUnits + count - found.size() > DELETE_UNITS_MAX) {
                    payForReads();
                    postponeIf(meta.largeDelete.isPending());
                    visitedKeyWeight = keysBefore;
                    largeDeleteCount++;
                    return;
                }
            }
        }
        for (Bytes key : putKeys.tailSet(range.from())) {
            if (!range.endsAfter(key)) {
                break;
            }
            budget.prepayUnits(RevisionWriter.keyWeight(key));
            found.add(key);
        }
        keysToDelete.put(index, found);
    }

    private boolean mayBeLarge(KeyRange range) {
        Bytes put = putKeys.ceiling(range.from());
        return history.isIndexed()
                && largeDeleteCount < LargeDelete.RANGES_MAX
                && (put == null || !range.endsAfter(put));
    }

    private static void postponeIf(boolean condition) {
        if (condition) {
            throw new CallPostponedException();
        }
    }

    private void checkPut(PutRequest put, boolean plain) {
        // Front ends check this too. Without it, a put could copy a value whose size the plan has not seen.
        require(putKeys.add(put.key()), EtcdError.DUPLICATE_KEY);
        postponeIf(history.isBeingDeleted(put.key()));
        boolean attaches = put.lease() != 0;
        if (plain && attaches) {
            leases.require(put.lease());
        }
        KeyChange current = attaches || put.ignoreValue() || put.ignoreLease() ? history.liveHead(put.key()) : null;
        require(current != null || !(put.ignoreValue() || put.ignoreLease()), EtcdError.KEY_NOT_FOUND);
        if (attaches) {
            int before = leases.require(put.lease()).keyWeight();
            int added = addedWeightByLease.merge(
                    put.lease(),
                    current != null && current.lease() == put.lease() ? 0 : RevisionWriter.keyWeight(put.key()),
                    Integer::sum);
            require(before + added <= EtcdLimits.KEYS_MAX, EtcdError.TOO_MANY_LEASE_KEYS);
        }
        int valueBytes = put.value().size();
        if (current != null && put.ignoreValue()) {
            valueBytes = current.valueSize();
            copiedBytes += valueBytes;
            require(copiedBytes <= COPIED_BYTES_MAX, EtcdError.REQUEST_TOO_LARGE);
            budget.prepayUnits(CommandBudget.unitsForEntry(valueBytes));
        }
        addedBytes += RevisionWriter.quotaBytes(put.key(), valueBytes);
    }

    private void checkRevision(long revision) {
        require(revision <= meta.revision, EtcdError.FUTURE_REVISION);
        require(revision == 0 || revision >= meta.compactRevision, EtcdError.COMPACTED);
    }

    private static void require(boolean condition, EtcdError error) {
        if (!condition) {
            throw new EtcdException(error);
        }
    }
}
