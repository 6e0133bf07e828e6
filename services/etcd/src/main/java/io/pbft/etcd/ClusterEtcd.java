package io.pbft.etcd;

import io.pbft.client.ClientConfig;
import io.pbft.etcd.api.Etcd;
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
import io.pbft.etcd.api.ResponseHeader;
import io.pbft.etcd.api.Status;
import io.pbft.etcd.api.Watch;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;

/**
 * etcd's API on a pbft cluster whose replicas host {@link io.pbft.etcd.store.EtcdMachine}. It accepts a result only if
 * at least f + 1 replicas agree on it. All reads are linearizable, including those that request only serializability.
 * Thread-safe.
 */
public final class ClusterEtcd implements Etcd, AutoCloseable {
    /**
     * The optional behavior of a front end.
     *
     * @param progressInterval how often an idle watcher receives progress, if it has requested notifications
     * @param autoCompactionRevisions the number of revisions that automatic compaction retains, or 0 for no such limit
     * @param autoCompactionAge the time span that automatic compaction retains, or zero for no such limit
     */
    public record Options(Duration progressInterval, long autoCompactionRevisions, Duration autoCompactionAge) {
        /** Progress every ten minutes and no automatic compaction, as in etcd. */
        public static final Options DEFAULT = new Options(Duration.ofMinutes(10), 0, Duration.ZERO);

        public Options {
            if (progressInterval.toMillis() <= 0 || autoCompactionRevisions < 0 || autoCompactionAge.isNegative()) {
                throw new IllegalArgumentException(
                        "The progress interval must be positive, and the compaction limits must not be negative");
            }
        }
    }

    private final Driver driver;

    private ClusterEtcd(Driver driver) {
        this.driver = driver;
    }

    /**
     * Connects to a cluster in the background. Requests may be made immediately.
     *
     * @param config the cluster and the identity to use in it; this client must have unrestricted permissions
     * @param loop a single-threaded executor that runs the front end and completes its futures. It must keep running
     *     until {@link #close} has returned
     */
    public static ClusterEtcd start(ClientConfig config, ScheduledExecutorService loop, Options options) {
        return start(config, loop, options, 0);
    }

    /** Starts a front end whose response headers have a member ID, or an ID derived from the client's if it is 0. */
    public static ClusterEtcd start(
            ClientConfig config, ScheduledExecutorService loop, Options options, long memberId) {
        return start(config, loop, options, memberId, Runtime.getRuntime().maxMemory());
    }

    /** Starts a front end that divides only {@code memoryBytes} of the heap, for an application that needs the rest. */
    public static ClusterEtcd start(
            ClientConfig config, ScheduledExecutorService loop, Options options, long memberId, long memoryBytes) {
        Driver driver = new Driver(config, loop, options, memberId, Driver.divide(memoryBytes));
        driver.start();
        return new ClusterEtcd(driver);
    }

    /** Returns the part of its memory that a front end leaves for the connections of a server. */
    public static long connectionBytes(long memoryBytes) {
        return Driver.divide(memoryBytes).connectionBytes();
    }

    /**
     * Returns a future that completes when the cluster has executed the first heartbeat. It fails with an {@link
     * io.pbft.etcd.api.EtcdException} if the cluster rejects that heartbeat, for example because the service is not
     * active. While the cluster is unreachable, it does not complete.
     */
    public CompletableFuture<Void> ready() {
        return driver.ready();
    }

    /** Returns a future for an internal error, such as a lack of memory, after which all requests fail. */
    public CompletableFuture<Throwable> crashCause() {
        return driver.crashCause();
    }

    /**
     * Applies backpressure to a server, which calls this method before it forwards a request of this size. If too many
     * requests are queued, the calling thread processes some of them, so it may complete futures and call listeners.
     * Callbacks and listeners must not call this method.
     */
    public void admit(int requestBytes) {
        driver.admit(requestBytes);
    }

    @Override
    public CompletableFuture<RangeResponse> range(RangeRequest request) {
        return driver.call((core, callback) -> core.range(request, callback));
    }

    @Override
    public CompletableFuture<PutResponse> put(PutRequest request) {
        return driver.call((core, callback) -> core.put(request, callback));
    }

    @Override
    public CompletableFuture<DeleteRangeResponse> deleteRange(DeleteRangeRequest request) {
        return driver.call((core, callback) -> core.deleteRange(request, callback));
    }

    @Override
    public CompletableFuture<TxnResponse> txn(TxnRequest request) {
        return driver.call((core, callback) -> core.txn(request, callback));
    }

    @Override
    public CompletableFuture<CompactionResponse> compact(CompactionRequest request) {
        return driver.call((core, callback) -> core.compact(request, callback));
    }

    @Override
    public CompletableFuture<LeaseGrantResponse> leaseGrant(LeaseGrantRequest request) {
        return driver.call((core, callback) -> core.leases().grant(request, callback));
    }

    @Override
    public CompletableFuture<LeaseRevokeResponse> leaseRevoke(LeaseRevokeRequest request) {
        return driver.call((core, callback) -> core.leases().revoke(request, callback));
    }

    @Override
    public CompletableFuture<LeaseKeepAliveResponse> leaseKeepAlive(LeaseKeepAliveRequest request, String connection) {
        return driver.call((core, callback) -> core.leases().keepAlive(request, connection, callback));
    }

    @Override
    public CompletableFuture<LeaseTimeToLiveResponse> leaseTimeToLive(LeaseTimeToLiveRequest request) {
        return driver.call((core, callback) -> core.leases().timeToLive(request, callback));
    }

    @Override
    public CompletableFuture<LeaseLeasesResponse> leaseLeases() {
        return driver.call((core, callback) -> core.leases().list(callback));
    }

    @Override
    public CompletableFuture<Status> status() {
        return driver.call((core, callback) -> core.status(callback));
    }

    @Override
    public Watch.Stream watch(Watch.Listener listener) {
        return driver.watch(listener);
    }

    @Override
    public ResponseHeader header() {
        return driver.header();
    }

    @Override
    public boolean hasLeader() {
        return driver.hasLeader();
    }

    @Override
    public boolean isLeaderLost() {
        return driver.isLeaderLost();
    }

    @Override
    public void onLeaderLost(Runnable action) {
        driver.onLeaderLost(action);
    }

    /**
     * Fails the outstanding requests and streams, and disconnects. Leases stay valid, so clients can renew them through
     * a different front end.
     */
    @Override
    public void close() {
        driver.close();
    }
}
