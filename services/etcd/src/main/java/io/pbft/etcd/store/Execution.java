package io.pbft.etcd.store;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RequestOp;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.CallCodec;
import io.pbft.etcd.codec.Command;
import io.pbft.etcd.codec.EtcdLimits;
import io.pbft.etcd.codec.Item;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.etcd.codec.Position;
import io.pbft.etcd.codec.Requests;
import io.pbft.etcd.codec.Result;
import io.pbft.etcd.codec.ResultCodec;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.Operation;
import io.pbft.replica.frontend.SessionClock;
import io.pbft.replica.frontend.Upload;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The execution of one command. A call that fails with an etcd error has changed nothing. Not thread-safe. */
final class Execution {
    /**
     * A small command can write much more than its size, by deleting a range or copying a value. Replicas keep writes in
     * memory until the next checkpoint, so such bytes count as a debt that each sequence number reduces. Above this
     * debt, calls that change keys do not run, and the front end sends them again.
     */
    static final long DEBT_MAX = 4 << 20;

    private static final long DEBT_PER_SEQ = 512 << 10;

    private final Operation operation;
    private final State state;
    private final long quotaBytes;
    private final Meta meta;
    private final Budget budget;
    private final KeyIndex index;
    private final History history;
    private final Pages pages;
    private final Leases leases;
    private boolean cleans;

    /** @param units the work that the command may do regardless of its size */
    Execution(Operation operation, StateView view, Meta meta, long quotaBytes, int units) {
        this.operation = operation;
        this.budget = new Budget(units, operation.payloadView().size());
        this.state = new MeteredState(view, budget);
        this.quotaBytes = quotaBytes;
        this.meta = meta;
        this.index = new KeyIndex(state, meta);
        this.history = new History(state, meta, index);
        this.pages = new Pages(history, meta, budget);
        this.leases = new Leases(state, meta, budget, history, index);
    }

    /** @param cleans whether the command is a heartbeat that may expire leases and do other background work */
    Bytes run(Command command, boolean cleans) {
        this.cleans = cleans;
        long elapsed = Math.max(0, Math.min(Integer.MAX_VALUE, operation.seq() - meta.debtSeq));
        meta.debt = Math.max(0, meta.debt - elapsed * DEBT_PER_SEQ);
        meta.debtSeq = operation.seq();
        if (command instanceof Command.Batch batch) {
            return run(batch.calls(), operation.payloadView().size());
        }
        if (command instanceof Command.Part part) {
            upload(part.speaker()).add(part.index(), part.content());
            return run(List.of(new Call.Status()), 0);
        }
        Command.Whole whole = (Command.Whole) command;
        Bytes uploaded = whole.start().concat(upload(whole.speaker()).end(whole.parts()));
        if (!Digest.of(uploaded).equals(whole.digest())) {
            throw new IllegalArgumentException("the uploaded parts belong to a different request");
        }
        return run(List.of(CallCodec.decode(uploaded)), uploaded.size());
    }

    private Upload upload(long speaker) {
        if (!clock().isRegistered(speaker, operation.client())) {
            throw new IllegalStateException("this front end has not sent a recent heartbeat");
        }
        return new Upload(state, Keys.UPLOADS, speaker);
    }

    private SessionClock clock() {
        return new SessionClock(state, Keys.SPEAKERS, meta.clock);
    }

    private Bytes run(List<Call> calls, int commandBytes) {
        long debtBefore = meta.debt;
        WireWriter out = new WireWriter();
        for (Call call : calls) {
            boolean postponed = meta.debt > DEBT_MAX
                    && (call instanceof Call.Revoke || (call instanceof Call.Txn && !call.isReadOnly()));
            if (postponed || budget.isExhausted() || !budget.reserve(minimumSpace(call))) {
                break;
            }
            Result result;
            try {
                result = run(call);
            } catch (EtcdException e) {
                result = new Result.Failed(e.error());
            } catch (Postponed e) {
                break;
            }
            ResultCodec.write(out, result);
        }
        meta.debt = Math.max(debtBefore, meta.debt - 2L * commandBytes);
        index.flush();
        return out.toBytes();
    }

    /** Returns the space that a call's result needs if all its pages are empty or omitted. */
    private static int minimumSpace(Call call) {
        if (call instanceof Call.Txn txn) {
            return ResultCodec.RESULT_OVERHEAD_BYTES + ResultCodec.STEP_BYTES * Requests.countOps(txn.request());
        }
        if (call instanceof Call.Scan) {
            return Pages.OVERHEAD_BYTES;
        }
        return ResultCodec.RESULT_OVERHEAD_BYTES + (call instanceof Call.Value ? EtcdLimits.VALUE_PART_BYTES : 0);
    }

    private Result run(Call call) {
        if (call instanceof Call.Txn txn) {
            return transact(txn);
        } else if (call instanceof Call.Scan scan) {
            return pages.scan(scan);
        } else if (call instanceof Call.Value value) {
            return pages.value(value);
        } else if (call instanceof Call.Log log) {
            return pages.log(log);
        } else if (call instanceof Call.KeepAlive keepAlive) {
            return leases.keepAlive(state, keepAlive.id());
        } else if (call instanceof Call.TimeToLive timeToLive) {
            return leases.timeToLive(timeToLive);
        } else if (call instanceof Call.ListLeases list) {
            return leases.list(list.from());
        } else if (call instanceof Call.Grant grant) {
            requireSpace(Leases.LEASE_BYTES);
            return leases.grant(state, grant, operation.seed());
        } else if (call instanceof Call.Beat beat) {
            return beat(beat);
        } else if (call instanceof Call.Revoke revoke) {
            if (leases.hasDeletedKeys(revoke.id())) {
                throw new Postponed();
            }
            budget.pay(leases.require(revoke.id()).keys());
            leases.revoke(state, revoke.id());
        } else if (call instanceof Call.Compact compact) {
            new Compactor(state, meta, budget, history, index).compact(compact.revision());
        }
        return store(false);
    }

    private Result store(boolean backlog) {
        return new Result.Store(meta.revision, meta.compacted, meta.bytes, backlog);
    }

    /** Deletes are exempt from the quota, because they are the only way to free space. */
    private void requireSpace(long bytes) {
        if (bytes > 0 && meta.bytes + bytes > quotaBytes) {
            throw new EtcdException(EtcdError.NO_SPACE);
        }
    }

    private Result transact(Call.Txn txn) {
        TxnPlan plan = new TxnPlan(txn, history, leases, meta, budget);
        requireSpace(plan.addedBytes());
        long before = meta.revision;
        Revision revision = new Revision(state, meta, leases, index);
        List<Result.Step> steps = new ArrayList<>(plan.ops().size());
        for (RequestOp op : plan.ops()) {
            if (op instanceof RangeRequest range) {
                steps.add(range(range, revision));
            } else if (op instanceof PutRequest put) {
                steps.add(put(put, revision));
            } else if (op instanceof DeleteRangeRequest delete) {
                steps.add(delete(delete, plan.keysToDelete(steps.size()), revision));
            } else {
                steps.add(new Result.Step(plan.succeeded(steps.size()) ? 1 : 0, null));
            }
        }
        revision.commit();
        return new Result.Executed(before, steps);
    }

    private Result.Step range(RangeRequest range, Revision revision) {
        long view = range.revision() > 0 ? Position.after(range.revision()) : revision.position();
        KeyRange keys = KeyRange.of(range.key(), range.rangeEnd());
        return new Result.Step(0, pages.first(keys, view, Requests.keysToRead(range), Requests.needsValues(range)));
    }

    private Result.Step put(PutRequest put, Revision revision) {
        Result.Page previous = put.prevKv()
                ? pages.first(KeyRange.of(put.key(), Bytes.EMPTY), revision.position(), Integer.MAX_VALUE, true)
                : null;
        Item head = history.head(put.key());
        Bytes value = put.ignoreValue() && head != null ? history.value(head) : put.value();
        revision.put(put.key(), head, value, put.ignoreLease() && head != null ? head.lease() : put.lease());
        return new Result.Step(1, previous);
    }

    private Result.Step delete(DeleteRangeRequest delete, @Nullable Set<Bytes> keys, Revision revision) {
        KeyRange range = KeyRange.of(delete.key(), delete.rangeEnd());
        Result.Page previous =
                delete.prevKv() ? pages.first(range, revision.position(), Integer.MAX_VALUE, true) : null;
        if (keys == null) {
            int count = history.count(range);
            if (count > 0) {
                meta.largeDelete.add(range, count, revision);
            }
            return new Result.Step(count, previous);
        }
        int deleted = 0;
        for (Bytes key : keys) {
            Item head = history.live(key);
            if (head != null) {
                revision.delete(head);
                deleted++;
            }
        }
        return new Result.Step(deleted, previous);
    }

    private Result beat(Call.Beat beat) {
        SessionClock clock = clock();
        if (meta.clock.speakers() == SessionClock.SPEAKERS_MAX
                && !clock.isRegistered(beat.speaker(), operation.client())) {
            // Leases do not belong to speakers, so an evicted front end loses nothing but an upload in progress.
            clock.speakers().stream()
                    .max(Comparator.comparingLong(SessionClock.Idle::millis))
                    .ifPresent(idle -> evict(idle.speaker()));
        }
        clock.beat(beat.speaker(), beat.clockMillis(), operation.client(), operation.timeMillis());
        if (!cleans) {
            return store(false);
        }
        if (meta.clock.millis() >= meta.expiryMillis) {
            meta.expiryMillis = Math.min(evictIdle(clock), leases.expire(state));
        }
        meta.largeDelete.proceed(history, new Revision(state, meta, leases, index), meta, budget);
        boolean building = index.build(budget);
        boolean cleaning = meta.largeDelete.isPending() || new Compactor(state, meta, budget, history, index).clean();
        return store(building || cleaning || meta.clock.millis() >= meta.expiryMillis);
    }

    /** Evicts the front ends that have stopped, and returns the clock at which the next one may be due. */
    private long evictIdle(SessionClock clock) {
        long idleMax = 0;
        for (SessionClock.Idle idle : clock.speakers()) {
            if (idle.millis() >= SessionClock.EVICTION_MILLIS && !budget.isExhausted()) {
                evict(idle.speaker());
            } else {
                idleMax = Math.max(idleMax, idle.millis());
            }
        }
        return meta.clock.millis() + SessionClock.EVICTION_MILLIS - idleMax;
    }

    private void evict(long speaker) {
        clock().evict(speaker);
        new Upload(state, Keys.UPLOADS, speaker).discard();
    }
}
