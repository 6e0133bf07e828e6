package io.pbft.etcd.rpc;

import static java.util.concurrent.CompletableFuture.completedFuture;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.Etcd;
import io.pbft.etcd.api.KeyValue;
import io.pbft.etcd.api.Kv.Compare;
import io.pbft.etcd.api.Kv.CompareResult;
import io.pbft.etcd.api.Kv.CompareTarget;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RangeResponse;
import io.pbft.etcd.api.Kv.RequestOp;
import io.pbft.etcd.api.Kv.SortOrder;
import io.pbft.etcd.api.Kv.SortTarget;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.api.Kv.TxnResponse;
import io.pbft.etcd.api.Lease.LeaseGrantRequest;
import io.pbft.etcd.api.Lease.LeaseGrantResponse;
import io.pbft.etcd.api.ResponseHeader;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * The queue behind a lock or an election. Each contender writes the key {@code NAME/LEASE}, and the key with the lowest
 * creation revision wins. etcd's client libraries use the same keys, so they can contend with callers of the server.
 */
final class WaitQueue {
    /** The time to live of the lease that etcd grants to a contender without one. */
    private static final long DEFAULT_TTL_SECONDS = 60;

    /** A contender's key, and the header of the latest response that showed it. */
    record Ticket(ResponseHeader header, KeyValue entry) {}

    private final Etcd etcd;
    private final Bytes prefix;
    private final Bytes prefixEnd;

    WaitQueue(Etcd etcd, Bytes name) {
        this.etcd = etcd;
        this.prefix = name.concat(Bytes.utf8("/"));
        this.prefixEnd = name.concat(Bytes.utf8("0"));
    }

    /**
     * Joins the queue, or resumes waiting if the lease is already in it, and completes when no earlier key is left. If
     * the call ends or fails while it waits, the contender leaves the queue.
     *
     * @param expired the error text for a contender whose key is deleted while it waits
     */
    CompletableFuture<Ticket> acquire(long lease, Bytes value, Call call, String expired) {
        CompletableFuture<Long> session = lease != 0
                ? completedFuture(lease)
                : etcd.leaseGrant(new LeaseGrantRequest(DEFAULT_TTL_SECONDS, 0)).thenApply(LeaseGrantResponse::id);
        return mapLeaseError(session.thenCompose(id -> join(id, value))
                .thenCompose(entry -> awaitTurn(entry, call, expired).whenComplete((ticket, failure) -> {
                    if (failure != null) {
                        // If this fails too, the key disappears with its lease.
                        leave(etcd, entry.key(), entry.createRevision());
                    }
                })));
    }

    private CompletableFuture<KeyValue> join(long lease, Bytes value) {
        Bytes key = prefix.concat(Bytes.utf8(Long.toString(lease, 16)));
        Compare unchanged = new Compare(CompareResult.EQUAL, CompareTarget.VALUE, key, 0, value, Bytes.EMPTY);
        RangeRequest read = RangeRequest.of(key);
        TxnRequest join =
                new TxnRequest(List.of(unchanged), List.of(read), List.of(PutRequest.of(key, value, lease), read));
        return etcd.txn(join)
                .thenApply(joined -> kvs(joined, joined.responses().size() - 1).get(0));
    }

    /** Watches only the immediate predecessor, so that a release wakes one contender. */
    private CompletableFuture<Ticket> awaitTurn(KeyValue entry, Call call, String expired) {
        CompletableFuture<Ticket> turn = new CompletableFuture<>();
        checkTurn(entry, call, expired, turn);
        return turn;
    }

    private void checkTurn(KeyValue entry, Call call, String expired, CompletableFuture<Ticket> turn) {
        RangeRequest predecessor = rangeByCreateRevision(SortOrder.DESCEND, 0, entry.createRevision() - 1);
        runIfKeyExists(etcd, entry.key(), entry.createRevision(), predecessor)
                .thenCompose(state -> {
                    if (!state.succeeded()) {
                        throw new RpcException(GrpcStatusCode.UNKNOWN, expired);
                    } else if (kvs(state, 0).isEmpty()) {
                        return completedFuture(turn.complete(new Ticket(state.header(), entry)));
                    }
                    Bytes key = kvs(state, 0).get(0).key();
                    return ChangeWaiter.await(
                                    etcd, call, key, Bytes.EMPTY, state.header().revision())
                            .thenApply(revision -> false);
                })
                .whenComplete((acquired, failure) -> {
                    if (failure != null) {
                        turn.completeExceptionally(failure);
                    } else if (!acquired) {
                        checkTurn(entry, call, expired, turn);
                    }
                });
    }

    /** Reads the first key in the queue at a revision, or at the current revision if it is 0. */
    CompletableFuture<RangeResponse> readFirstContender(long revision) {
        return etcd.range(rangeByCreateRevision(SortOrder.ASCEND, revision, 0));
    }

    /** Waits for the first change in the queue after a revision. See {@link ChangeWaiter#await}. */
    CompletableFuture<Long> awaitNextChange(Call call, long after) {
        return ChangeWaiter.await(etcd, call, prefix, prefixEnd, after);
    }

    /** Deletes a contender's key, unless it has been deleted and created again. */
    static CompletableFuture<TxnResponse> leave(Etcd etcd, Bytes key, long createRevision) {
        return runIfKeyExists(etcd, key, createRevision, new DeleteRangeRequest(key, Bytes.EMPTY, false));
    }

    static CompletableFuture<TxnResponse> runIfKeyExists(Etcd etcd, Bytes key, long createRevision, RequestOp then) {
        Compare present = Compare.of(key, CompareTarget.CREATE, CompareResult.EQUAL, createRevision);
        return etcd.txn(new TxnRequest(List.of(present), List.of(then), List.of()));
    }

    /** etcd's Lock and Election services report a missing lease with the code {@code UNKNOWN}. */
    static <T> CompletableFuture<T> mapLeaseError(CompletableFuture<T> result) {
        return result.exceptionally(failure -> {
            RpcException status = RpcException.of(failure);
            throw status.code() == GrpcStatusCode.NOT_FOUND
                    ? new RpcException(GrpcStatusCode.UNKNOWN, status.text())
                    : status;
        });
    }

    private RangeRequest rangeByCreateRevision(SortOrder order, long revision, long createdAtMost) {
        return new RangeRequest(
                prefix, prefixEnd, 1, revision, order, SortTarget.CREATE, false, false, false, 0, 0, 0, createdAtMost);
    }

    private static List<KeyValue> kvs(TxnResponse response, int index) {
        return ((RangeResponse) response.responses().get(index)).kvs();
    }
}
