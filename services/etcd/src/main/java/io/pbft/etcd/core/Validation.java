package io.pbft.etcd.core;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Kv.Compare;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RequestOp;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.codec.EtcdLimits;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.etcd.codec.Requests;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** The checks that do not depend on the state. They run in etcd's order, so a request with two faults gets etcd's error. */
final class Validation {
    /** Estimates of the protobuf framing that etcd counts as part of a request and of each operation. */
    private static final int REQUEST_OVERHEAD_BYTES = 16;

    private static final int OP_OVERHEAD_BYTES = 6;

    private long requestBytes = REQUEST_OVERHEAD_BYTES;
    private boolean hasOversizedKey;

    private Validation() {}

    /**
     * Returns an estimate of the transaction's memory.
     *
     * @throws EtcdException if the transaction is invalid
     */
    static long check(TxnRequest txn) {
        Validation validation = new Validation();
        validation.checkTxn(txn, EtcdLimits.BRANCH_OPS_MAX);
        int ops = Requests.countOps(txn);
        require(ops <= EtcdLimits.TXN_OPS_MAX, EtcdError.TOO_MANY_OPS);
        if (ops > 1) {
            BranchWriteSet.of(txn.success());
            BranchWriteSet.of(txn.failure());
        }
        require(
                validation.requestBytes <= EtcdLimits.REQUEST_BYTES_MAX || Requests.isReadOnly(txn),
                EtcdError.REQUEST_TOO_LARGE);
        require(!validation.hasOversizedKey, EtcdError.KEY_TOO_LONG);
        return validation.requestBytes + (long) ops * ResponseMemory.ITEM_BYTES;
    }

    private void checkTxn(TxnRequest txn, int opsMax) {
        int ops = Math.max(
                txn.compare().size(),
                Math.max(txn.success().size(), txn.failure().size()));
        require(ops <= opsMax, EtcdError.TOO_MANY_OPS);
        for (Compare compare : txn.compare()) {
            checkKey(compare.key(), compare.rangeEnd().size() + compare.value().size());
        }
        txn.success().forEach(op -> checkOp(op, opsMax - ops));
        txn.failure().forEach(op -> checkOp(op, opsMax - ops));
    }

    private void checkOp(RequestOp op, int opsMax) {
        switch (op) {
            case RangeRequest range -> checkKey(range.key(), range.rangeEnd().size());
            case PutRequest put -> {
                checkKey(put.key(), put.value().size());
                require(!put.ignoreValue() || put.value().isEmpty(), EtcdError.VALUE_PROVIDED);
                require(!put.ignoreLease() || put.lease() == 0, EtcdError.LEASE_PROVIDED);
                hasOversizedKey |= put.key().size() > EtcdLimits.KEY_BYTES_MAX;
            }
            case DeleteRangeRequest delete ->
                checkKey(delete.key(), delete.rangeEnd().size());
            case TxnRequest nested -> checkTxn(nested, opsMax);
        }
    }

    private void checkKey(Bytes key, int otherBytes) {
        require(!key.isEmpty(), EtcdError.EMPTY_KEY);
        requestBytes += (long) OP_OVERHEAD_BYTES + key.size() + otherBytes;
    }

    private static void require(boolean condition, EtcdError error) {
        if (!condition) {
            throw new EtcdException(error);
        }
    }

    /**
     * The keys that one branch of a transaction may write. A branch must not put a key twice, or put a key that it
     * deletes. Like etcd, this check overlooks two conflicts: with a delete that has no upper bound, and with a delete
     * in a later nested transaction. The state machine executes such operations in order.
     */
    private static final class BranchWriteSet {
        private final Set<Bytes> puts = new TreeSet<>();

        /** The deleted intervals, by their start. They do not overlap. */
        private final TreeMap<Bytes, Bytes> deletes = new TreeMap<>();

        static BranchWriteSet of(List<RequestOp> ops) {
            BranchWriteSet writes = new BranchWriteSet();
            for (RequestOp op : ops) {
                if (op instanceof DeleteRangeRequest delete) {
                    Bytes end = delete.rangeEnd();
                    writes.delete(delete.key(), end.isEmpty() ? KeyRange.keyPlusZeroByte(delete.key()) : end);
                }
            }
            for (RequestOp op : ops) {
                if (op instanceof TxnRequest nested) {
                    writes.addAlternatives(of(nested.success()), of(nested.failure()));
                }
            }
            for (RequestOp op : ops) {
                if (op instanceof PutRequest put) {
                    writes.put(put.key());
                }
            }
            return writes;
        }

        /** Adds two branches. Only one of them runs, so they may write the same keys. */
        private void addAlternatives(BranchWriteSet success, BranchWriteSet failure) {
            success.puts.addAll(failure.puts);
            success.puts.forEach(this::put);
            success.deletes.forEach(this::delete);
            failure.deletes.forEach(this::delete);
        }

        private void put(Bytes key) {
            Map.Entry<Bytes, Bytes> interval = deletes.floorEntry(key);
            boolean deleted = interval != null && key.compareTo(interval.getValue()) < 0;
            require(!deleted && puts.add(key), EtcdError.DUPLICATE_KEY);
        }

        private void delete(Bytes from, Bytes to) {
            if (from.compareTo(to) >= 0) {
                return;
            }
            Bytes start = from;
            Bytes end = to;
            Map.Entry<Bytes, Bytes> other = deletes.floorEntry(end);
            while (other != null && other.getValue().compareTo(start) >= 0) {
                start = other.getKey().compareTo(start) < 0 ? other.getKey() : start;
                end = other.getValue().compareTo(end) > 0 ? other.getValue() : end;
                deletes.remove(other.getKey());
                other = deletes.floorEntry(end);
            }
            deletes.put(start, end);
        }
    }
}
