package io.pbft.etcd.wire;

import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Kv;
import io.pbft.etcd.codec.EtcdLimits;

/**
 * Rejects a message while it is being decoded, before its nesting can overflow the stack or its operations fill the heap. An
 * empty operation has two bytes, but needs about a hundred once decoded. Not thread-safe.
 */
final class DecodeLimits {
    /** Each nested transaction adds two levels, and etcd's limit of 128 operations also limits their nesting. */
    private static final int DEPTH_MAX = 2 * EtcdLimits.BRANCH_OPS_MAX + 2;

    private int operations;

    /** Counts a message that is about to be decoded. */
    void count(Class<?> type, int depth) {
        boolean isOperation = type == Kv.Compare.class || type == Kv.RequestOp.class;
        if (depth > DEPTH_MAX || (isOperation && ++operations > EtcdLimits.TXN_OPS_MAX)) {
            throw new EtcdException(EtcdError.TOO_MANY_OPS);
        }
    }
}
