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
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.CallCodec;
import io.pbft.etcd.codec.Command;
import io.pbft.etcd.codec.EtcdLimits;
import io.pbft.etcd.codec.HistoryPosition;
import io.pbft.etcd.codec.KeyChange;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.etcd.codec.Requests;
import io.pbft.etcd.codec.Result;
import io.pbft.etcd.codec.ResultCodec;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.Operation;
import io.pbft.replica.frontend.SessionClock;
import io.pbft.replica.frontend.Upload;
import io.pbft.replica.limits.CallWork;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The execution of one command. A call that fails with an etcd error has changed nothing. Not thread-safe. */
final class CommandExecution {
    /**
     * A small command can write much more than its size, by deleting a range or copying a value. Replicas keep writes in
     * memory until the next checkpoint, so such bytes count as a debt that each sequence number reduces. Above this
     * debt, calls that change keys do not run, and the front end sends them again.
     */
    static final long WRITE_DEBT_MAX = 4 << 20;

    private static final long DEBT_REPAID_PER_SEQ = 512 << 10;

    private final Operation operation;
    private final State state;
    private final long quotaBytes;
    private final StoreMetadata meta;
    private final CommandBudget budget;
    private final KeyCountIndex index;
    private final History history;
    private final PageReader pages;
    private final Leases leases;
    private boolean runsCleanup;

    /** @param units the work that the command may do regardless of its size */
    CommandExecution(Operation operation, StateView view, StoreMetadata meta, long quotaBytes, int units) {
        this.operation = operation;
        this.budget = new CommandBudget(units, operation.payloadView().size());
        this.state = new MeteredState(view, budget);
        this.quotaBytes = quotaBytes;
        this.meta = meta;
        this.index = new KeyCountIndex(state, meta);
        this.history = new History(state, meta, index);
        this.pages = new PageReader(history, meta, budget);
        this.leases = new Leases(state, meta, budget, history, index);
    }

    /** @param cleans whether the command is a heartbeat that may expire leases and do other background work */
    Bytes run(Command command, boolean cleans) {
        this.runsCleanup = cleans;
        long elapsed = Math.max(0, Math.min(Integer.MAX_VALUE, operation.seq() - meta.writeDebtSeq));
        meta.writeDebtBytes = Math.max(0, meta.writeDebtBytes - elapsed * DEBT_REPAID_PER_SEQ);
        meta.writeDebtSeq = operation.seq();
        return switch (command) {
            case Command.Batch(List<Call> calls) ->
                run(calls, operation.payloadView().size());
            case Command.UploadPart(long frontEndId, int part, Bytes content) -> {
                uploadOf(frontEndId).add(part, content);
                yield run(List.of(new Call.Status()), 0);
            }
            case Command.FinishUpload(long frontEndId, Bytes prefix, int partCount, Digest digest) -> {
                Bytes uploaded = prefix.concat(uploadOf(frontEndId).assemble(partCount));
                if (!Digest.of(uploaded).equals(digest)) {
                    throw new IllegalArgumentException("the uploaded parts belong to a different request");
                }
                yield run(List.of(CallCodec.decode(uploaded)), uploaded.size());
            }
        };
    }

    private Upload uploadOf(long frontEndId) {
        if (!clock().isRegistered(frontEndId, operation.client())) {
            throw new IllegalStateException("this front end has not sent a recent heartbeat");
        }
        return new Upload(state, Keys.UPLOADS, frontEndId);
    }

    private SessionClock clock() {
        return new SessionClock(state, Keys.FRONT_ENDS, meta.clock);
    }

    private Bytes run(List<Call> calls, int commandBytes) {
        long debtBefore = meta.writeDebtBytes;
        WireWriter out = new WireWriter();
        for (Call call : calls) {
            boolean postponed = meta.writeDebtBytes > WRITE_DEBT_MAX
                    && (call instanceof Call.RevokeLease || (call instanceof Call.Txn && !call.isReadOnly()));
            if (postponed || budget.isExhausted() || !budget.reserveResultBytes(minResultBytes(call))) {
                break;
            }
            Result result;
            try {
                result = run(call);
            } catch (EtcdException e) {
                result = new Result.Failed(e.error());
            } catch (CallPostponedException e) {
                break;
            }
            ResultCodec.write(out, result);
        }
        meta.writeDebtBytes = Math.max(debtBefore, meta.writeDebtBytes - 2L * commandBytes);
        index.flush();
        CallWork.ofThisThread().addScanned(budget.workUnits());
        return out.toBytes();
    }

    /** Returns the space that a call's result needs if all its pages are empty or omitted. */
    private static int minResultBytes(Call call) {
        return switch (call) {
            case Call.Txn txn ->
                ResultCodec.RESULT_OVERHEAD_BYTES + ResultCodec.OP_RESULT_BYTES * Requests.countOps(txn.request());
            case Call.Scan _ -> PageReader.OVERHEAD_BYTES;
            case Call.ReadValue _ -> ResultCodec.RESULT_OVERHEAD_BYTES + EtcdLimits.VALUE_PART_BYTES;
            case Call.Write _, Call.Status _, Call.TimeToLive _, Call.ListLeases _, Call.ReadChanges _ ->
                ResultCodec.RESULT_OVERHEAD_BYTES;
        };
    }

    private Result run(Call call) {
        return switch (call) {
            case Call.Txn txn -> transact(txn);
            case Call.Status _ -> storeStatus(false);
            case Call.Scan scan -> pages.scan(scan);
            case Call.ReadValue value -> pages.readValuePart(value);
            case Call.ReadChanges log -> pages.readChanges(log);
            case Call.KeepAlive(long id) -> leases.keepAlive(state, id);
            case Call.TimeToLive timeToLive -> leases.timeToLive(timeToLive);
            case Call.ListLeases(long fromLeaseId) -> leases.list(fromLeaseId);
            case Call.GrantLease grant -> {
                requireQuota(Leases.LEASE_BYTES);
                yield leases.grant(state, grant, operation.seed());
            }
            case Call.Heartbeat beat -> heartbeat(beat);
            case Call.RevokeLease(long id) -> {
                if (leases.hasPendingDeletes(id)) {
                    throw new CallPostponedException();
                }
                budget.prepayUnits(leases.require(id).keyWeight());
                leases.revoke(state, id);
                yield storeStatus(false);
            }
            case Call.Compact(long revision) -> {
                new Compactor(state, meta, budget, history, index).compact(revision);
                yield storeStatus(false);
            }
        };
    }

    private Result storeStatus(boolean backlog) {
        return new Result.StoreStatus(meta.revision, meta.compactRevision, meta.usedBytes, backlog);
    }

    /** Deletes are exempt from the quota, because they are the only way to free space. */
    private void requireQuota(long bytes) {
        if (bytes > 0 && meta.usedBytes + bytes > quotaBytes) {
            throw new EtcdException(EtcdError.NO_SPACE);
        }
    }

    private Result transact(Call.Txn txn) {
        TxnPlan plan = new TxnPlan(txn, history, leases, meta, budget);
        requireQuota(plan.addedBytes());
        long before = meta.revision;
        RevisionWriter revision = new RevisionWriter(state, meta, leases, index);
        List<Result.OpResult> steps = new ArrayList<>(plan.ops().size());
        for (RequestOp op : plan.ops()) {
            steps.add(
                    switch (op) {
                        case RangeRequest range -> range(range, revision);
                        case PutRequest put -> put(put, revision);
                        case DeleteRangeRequest delete -> delete(delete, plan.keysToDelete(steps.size()), revision);
                        case TxnRequest _ -> new Result.OpResult(plan.succeeded(steps.size()) ? 1 : 0, null);
                    });
        }
        revision.commit();
        return new Result.TxnResult(before, steps);
    }

    private Result.OpResult range(RangeRequest range, RevisionWriter revision) {
        long view = range.revision() > 0 ? HistoryPosition.afterRevision(range.revision()) : revision.nextPosition();
        KeyRange keys = KeyRange.of(range.key(), range.rangeEnd());
        return new Result.OpResult(
                0, pages.firstPage(keys, view, Requests.keysToRead(range), Requests.needsValues(range)));
    }

    private Result.OpResult put(PutRequest put, RevisionWriter revision) {
        Result.Page previous = put.prevKv()
                ? pages.firstPage(KeyRange.of(put.key(), Bytes.EMPTY), revision.nextPosition(), Integer.MAX_VALUE, true)
                : null;
        KeyChange head = history.latestChange(put.key());
        Bytes value = put.ignoreValue() && head != null ? history.value(head) : put.value();
        revision.put(put.key(), head, value, put.ignoreLease() && head != null ? head.lease() : put.lease());
        return new Result.OpResult(1, previous);
    }

    private Result.OpResult delete(DeleteRangeRequest delete, @Nullable Set<Bytes> keys, RevisionWriter revision) {
        KeyRange range = KeyRange.of(delete.key(), delete.rangeEnd());
        Result.Page previous =
                delete.prevKv() ? pages.firstPage(range, revision.nextPosition(), Integer.MAX_VALUE, true) : null;
        if (keys == null) {
            int count = history.countLiveKeys(range);
            if (count > 0) {
                meta.largeDelete.add(range, count, revision);
            }
            return new Result.OpResult(count, previous);
        }
        int deleted = 0;
        for (Bytes key : keys) {
            KeyChange head = history.liveHead(key);
            if (head != null) {
                revision.delete(head);
                deleted++;
            }
        }
        return new Result.OpResult(deleted, previous);
    }

    private Result heartbeat(Call.Heartbeat beat) {
        SessionClock clock = clock();
        if (meta.clock.frontEndCount() == SessionClock.FRONT_ENDS_MAX
                && !clock.isRegistered(beat.frontEndId(), operation.client())) {
            // Leases do not belong to speakers, so an evicted front end loses nothing but an upload in progress.
            clock.frontEndIdleTimes().stream()
                    .max(Comparator.comparingLong(SessionClock.FrontEndIdleTime::idleMillis))
                    .ifPresent(idle -> evictFrontEnd(idle.frontEndId()));
        }
        clock.heartbeat(beat.frontEndId(), beat.clockMillis(), operation.client(), operation.timeMillis());
        if (!runsCleanup) {
            return storeStatus(false);
        }
        if (meta.clock.millis() >= meta.nextExpiryMillis) {
            meta.nextExpiryMillis = Math.min(evictIdleFrontEnds(clock), leases.expire(state));
        }
        meta.largeDelete.writeDeletes(history, new RevisionWriter(state, meta, leases, index), meta, budget);
        boolean building = index.indexRemainingKeys(budget);
        boolean cleaning =
                meta.largeDelete.isPending() || new Compactor(state, meta, budget, history, index).removeHistory();
        return storeStatus(building || cleaning || meta.clock.millis() >= meta.nextExpiryMillis);
    }

    /** Evicts the front ends that have stopped, and returns the clock at which the next one may be due. */
    private long evictIdleFrontEnds(SessionClock clock) {
        long idleMax = 0;
        for (SessionClock.FrontEndIdleTime idle : clock.frontEndIdleTimes()) {
            if (idle.idleMillis() >= SessionClock.EVICTION_MILLIS && !budget.isExhausted()) {
                evictFrontEnd(idle.frontEndId());
            } else {
                idleMax = Math.max(idleMax, idle.idleMillis());
            }
        }
        return meta.clock.millis() + SessionClock.EVICTION_MILLIS - idleMax;
    }

    private void evictFrontEnd(long frontEndId) {
        clock().evictFrontEnd(frontEndId);
        new Upload(state, Keys.UPLOADS, frontEndId).discard();
    }
}
