package io.pbft.etcd.store;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.KeyChange;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.etcd.codec.Result;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.frontend.SessionClock;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Grants, renews and expires leases. Deadlines refer to the {@link SessionClock}. That clock advances in steps, and its
 * next step may include time from before a renewal. Each deadline therefore includes one maximal step, so that a lease
 * may expire late but never early. Not thread-safe.
 */
final class Leases {
    /** The bytes that a lease counts against the quota. */
    static final int LEASE_BYTES = 96;

    /** The range of a time to live in seconds, as in etcd with its default election timeout. */
    private static final long TTL_MIN = 2;

    private static final long TTL_MAX = 9_000_000_000L;

    private static final int SCAN_ENTRIES = 256;

    /** A stored lease and the total {@link RevisionWriter#keyWeight} of its keys. */
    record Lease(long id, long ttl, long deadlineMillis, int keyWeight) {
        static Lease decode(long id, Bytes encoded) {
            WireReader in = new WireReader(encoded);
            return new Lease(id, in.i64("ttl"), in.i64("deadline"), in.u32("keys", Integer.MAX_VALUE));
        }

        void writeTo(State state) {
            WireWriter out = WireWriter.scratch();
            out.i64(ttl);
            out.i64(deadlineMillis);
            out.u32(keyWeight);
            state.put(Keys.lease(id), out.toBytes());
        }
    }

    private final StateView view;
    private final StoreMetadata meta;
    private final CommandBudget budget;
    private final History history;
    private final KeyCountIndex index;

    Leases(StateView view, StoreMetadata meta, CommandBudget budget, History history, KeyCountIndex index) {
        this.view = view;
        this.meta = meta;
        this.budget = budget;
        this.history = history;
        this.index = index;
    }

    @Nullable
    Lease find(long id) {
        return view.get(Keys.lease(id)).map(stored -> Lease.decode(id, stored)).orElse(null);
    }

    /** Returns a lease, or fails with etcd's error. */
    Lease require(long id) {
        Lease lease = find(id);
        if (lease == null) {
            throw new EtcdException(EtcdError.LEASE_NOT_FOUND);
        }
        return lease;
    }

    Result grant(State state, Call.GrantLease grant, Digest seed) {
        if (grant.ttl() > TTL_MAX) {
            throw new EtcdException(EtcdError.LEASE_TTL_TOO_LARGE);
        }
        if (grant.id() != 0 && find(grant.id()) != null) {
            throw new EtcdException(EtcdError.LEASE_EXISTS);
        }
        meta.usedBytes += LEASE_BYTES;
        return storeWithNewDeadline(
                state, grant.id() != 0 ? grant.id() : generateId(seed), Math.max(TTL_MIN, grant.ttl()), 0);
    }

    /** All operations of a batch have the same seed, so a counter distinguishes their IDs. */
    private long generateId(Digest seed) {
        long id;
        do {
            meta.generatedLeaseIdCount++;
            id = (seed.toBytes().getLong(0) + meta.generatedLeaseIdCount) & Long.MAX_VALUE;
        } while (id == 0 || find(id) != null);
        return id;
    }

    Result keepAlive(State state, long id) {
        Lease lease = find(id);
        if (lease == null) {
            return notFoundResult(id);
        }
        state.delete(Keys.leaseDeadline(lease.deadlineMillis(), id));
        return storeWithNewDeadline(state, id, lease.ttl(), lease.keyWeight());
    }

    private Result storeWithNewDeadline(State state, long id, long ttl, int keys) {
        long deadlineMillis = meta.clock.millis() + ttl * 1_000 + SessionClock.STEP_MILLIS_MAX;
        new Lease(id, ttl, deadlineMillis, keys).writeTo(state);
        state.put(Keys.leaseDeadline(deadlineMillis, id), Bytes.EMPTY);
        meta.nextExpiryMillis = Math.min(meta.nextExpiryMillis, deadlineMillis);
        return new Result.LeaseState(meta.revision, id, ttl, ttl, List.of(), false);
    }

    private Result notFoundResult(long id) {
        return new Result.LeaseState(meta.revision, id, -1, 0, List.of(), false);
    }

    /** Moves a key from one lease to another. The ID 0 means no lease. */
    void moveKey(State state, Bytes key, long from, long to) {
        if (from != to && from != 0) {
            state.delete(Keys.leaseKeysPrefix(from).concat(key));
            addKeyWeight(state, from, -RevisionWriter.keyWeight(key));
        }
        if (from != to && to != 0) {
            state.put(Keys.leaseKeysPrefix(to).concat(key), Bytes.EMPTY);
            addKeyWeight(state, to, RevisionWriter.keyWeight(key));
        }
    }

    private void addKeyWeight(State state, long id, int keys) {
        Lease lease = Objects.requireNonNull(find(id));
        new Lease(id, lease.ttl(), lease.deadlineMillis(), lease.keyWeight() + keys).writeTo(state);
    }

    /** Returns whether a {@link LargeDelete} has yet to detach keys from a lease, which cannot be revoked until then. */
    boolean hasPendingDeletes(long id) {
        for (KeyRange range : meta.largeDelete.pendingRanges) {
            Bytes key = attachedKeys(id, range.from()).next();
            if (key != null && range.endsAfter(key)) {
                return true;
            }
        }
        return false;
    }

    /** Deletes a lease, and all its keys in one revision. */
    void revoke(State state, long id) {
        Lease lease = require(id);
        RevisionWriter revision = new RevisionWriter(state, meta, this, index);
        History.Sequence<Bytes> keys = attachedKeys(id, Bytes.EMPTY);
        for (Bytes key = keys.next(); key != null; key = keys.next()) {
            KeyChange head = Objects.requireNonNull(history.liveHead(key));
            revision.delete(head);
        }
        revision.commit();
        state.delete(Keys.leaseDeadline(lease.deadlineMillis(), id));
        state.delete(Keys.lease(id));
        meta.usedBytes -= LEASE_BYTES;
    }

    private History.Sequence<Bytes> attachedKeys(long id, Bytes from) {
        Bytes prefix = Keys.leaseKeysPrefix(id);
        PrefixScanCursor cursor = new PrefixScanCursor(view, prefix, prefix.concat(from), SCAN_ENTRIES);
        return () -> {
            StateView.Entry entry = cursor.next();
            return entry == null
                    ? null
                    : entry.key().view(prefix.size(), entry.key().size());
        };
    }

    /** Revokes expired leases while the budget lasts, and returns the earliest deadline that remains. */
    long expire(State state) {
        // No deadline is earlier. A scan from the start would read all deadlines deleted since the last checkpoint.
        PrefixScanCursor deadlines = new PrefixScanCursor(
                view, Keys.LEASE_DEADLINES, Keys.leaseDeadline(meta.nextExpiryMillis, 0), SCAN_ENTRIES);
        for (StateView.Entry next = deadlines.next(); next != null; next = deadlines.next()) {
            long deadlineMillis = Keys.decodeNumber(next.key(), 0);
            if (deadlineMillis > meta.clock.millis()
                    || budget.isExhausted()
                    || meta.writeDebtBytes > CommandExecution.WRITE_DEBT_MAX) {
                return deadlineMillis;
            }
            long id = Keys.decodeNumber(next.key(), 1);
            if (hasPendingDeletes(id)) {
                return deadlineMillis;
            }
            revoke(state, id);
        }
        return Long.MAX_VALUE;
    }

    Result timeToLive(Call.TimeToLive call) {
        Lease lease = find(call.id());
        if (lease == null) {
            return notFoundResult(call.id());
        }
        if (call.withKeys() && hasPendingDeletes(lease.id())) {
            return new Result.RevisionNotReached();
        }
        List<Bytes> page = new ArrayList<>();
        History.Sequence<Bytes> keys = attachedKeys(lease.id(), call.fromKey());
        Bytes key = call.withKeys() ? keys.next() : null;
        while (key != null && !budget.isExhausted() && budget.reserveResultBytes(Integer.BYTES + key.size())) {
            page.add(key);
            key = keys.next();
        }
        // Some time has always passed since the renewal, so the remaining seconds round down, as in etcd.
        long leftMillis = lease.deadlineMillis() - SessionClock.STEP_MILLIS_MAX - meta.clock.millis() - 1;
        return new Result.LeaseState(
                meta.revision, lease.id(), Math.max(0, leftMillis / 1_000), lease.ttl(), page, key != null);
    }

    Result list(long from) {
        List<Result.LeaseDeadline> page = new ArrayList<>();
        PrefixScanCursor cursor = new PrefixScanCursor(view, Keys.LEASES, Keys.lease(from), SCAN_ENTRIES);
        StateView.Entry next = cursor.next();
        while (next != null && !budget.isExhausted() && budget.reserveResultBytes(2 * Long.BYTES)) {
            Lease lease = Lease.decode(Keys.decodeNumber(next.key(), 0), next.value());
            page.add(new Result.LeaseDeadline(lease.id(), lease.deadlineMillis()));
            next = cursor.next();
        }
        return new Result.LeaseList(meta.revision, page, next != null);
    }
}
