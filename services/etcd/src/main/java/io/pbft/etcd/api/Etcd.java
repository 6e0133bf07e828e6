package io.pbft.etcd.api;

import io.pbft.etcd.api.Kv.CompactionRequest;
import io.pbft.etcd.api.Kv.CompactionResponse;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.Kv.DeleteRangeResponse;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.PutResponse;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RangeResponse;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.api.Kv.TxnResponse;
import io.pbft.etcd.api.Lease.LeaseGrantRequest;
import io.pbft.etcd.api.Lease.LeaseGrantResponse;
import io.pbft.etcd.api.Lease.LeaseKeepAliveRequest;
import io.pbft.etcd.api.Lease.LeaseKeepAliveResponse;
import io.pbft.etcd.api.Lease.LeaseLeasesResponse;
import io.pbft.etcd.api.Lease.LeaseRevokeRequest;
import io.pbft.etcd.api.Lease.LeaseRevokeResponse;
import io.pbft.etcd.api.Lease.LeaseTimeToLiveRequest;
import io.pbft.etcd.api.Lease.LeaseTimeToLiveResponse;
import java.util.concurrent.CompletableFuture;

/**
 * etcd's KV, Watch and Lease services as asynchronous calls.
 *
 * <p>Implementations are thread-safe, and no method blocks or throws. They validate every request. A future fails with
 * an {@link EtcdException}. Futures and listeners are called on the front end's thread and must not block it. Calls
 * that overlap may take effect in any order.
 */
public interface Etcd {
    CompletableFuture<RangeResponse> range(RangeRequest request);

    CompletableFuture<PutResponse> put(PutRequest request);

    CompletableFuture<DeleteRangeResponse> deleteRange(DeleteRangeRequest request);

    CompletableFuture<TxnResponse> txn(TxnRequest request);

    CompletableFuture<CompactionResponse> compact(CompactionRequest request);

    CompletableFuture<LeaseGrantResponse> leaseGrant(LeaseGrantRequest request);

    CompletableFuture<LeaseRevokeResponse> leaseRevoke(LeaseRevokeRequest request);

    /**
     * Renews a lease once. Concurrent renewals are combined into one operation of the cluster.
     *
     * @param connection identifies the caller. If renewals have to wait, connections are served round-robin
     */
    CompletableFuture<LeaseKeepAliveResponse> leaseKeepAlive(LeaseKeepAliveRequest request, String connection);

    CompletableFuture<LeaseTimeToLiveResponse> leaseTimeToLive(LeaseTimeToLiveRequest request);

    CompletableFuture<LeaseLeasesResponse> leaseLeases();

    /** Reads the state of the store from the cluster, or returns the last known state if the cluster is silent. */
    CompletableFuture<Status> status();

    /** Opens a watch stream. */
    Watch.Stream watch(Watch.Listener listener);

    /** Returns a header with the highest revision that this front end has seen, without contacting the cluster. */
    ResponseHeader header();

    /** Returns whether the cluster has executed a heartbeat of this front end within the last two seconds. */
    boolean hasLeader();

    /**
     * Returns whether the cluster has executed no heartbeat for longer than it needs to replace faulty primaries. Unlike
     * the negation of {@link #hasLeader}, this is false during a view change and while the front end starts or stops.
     */
    boolean isLeaderLost();

    /** Registers an action that runs whenever {@link #isLeaderLost} changes to true. */
    void onLeaderLost(Runnable action);
}
