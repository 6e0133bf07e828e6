package io.pbft.etcd.core;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Kv.CompactionRequest;
import io.pbft.etcd.api.Kv.CompactionResponse;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.Kv.DeleteRangeResponse;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.PutResponse;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RangeResponse;
import io.pbft.etcd.api.Kv.RequestOp;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.api.Kv.TxnResponse;
import io.pbft.etcd.api.ResponseHeader;
import io.pbft.etcd.api.Status;
import io.pbft.etcd.api.Watch;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.Result;
import io.pbft.protocol.ProtocolParameters;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The etcd front end without its threads, sockets and clock. In each round, the driver calls {@link #tick}, passes all
 * waiting requests and replies, and then calls {@link #flush}. The requests of one round share commands. The driver
 * must run a round at least every few tens of milliseconds. Not thread-safe.
 */
public final class FrontEnd {
    /**
     * The configuration of a front end.
     *
     * @param frontEndId a random non-negative number that identifies this run of the front end
     * @param progressIntervalMillis the interval of periodic progress notifications
     * @param retainedRevisions the revisions that automatic compaction retains, or 0
     * @param retainedMillis the time span that automatic compaction retains, or 0
     * @param responseMemoryBytes the memory for all responses that are being assembled
     * @param eventBufferBytes the memory for recent events
     * @param watchWindowBytes the unacknowledged responses of one watch stream
     * @param watchBytes the memory for watchers and for the waiting requests of watch streams
     * @param callBytes the memory for the requests that wait for the cluster
     */
    public record Settings(
            long clusterId,
            long memberId,
            long frontEndId,
            long progressIntervalMillis,
            long retainedRevisions,
            long retainedMillis,
            long responseMemoryBytes,
            long eventBufferBytes,
            long watchWindowBytes,
            long watchBytes,
            long callBytes) {}

    private final CallDispatcher dispatcher;
    private final ResponseHeaders headers;
    private final Transaction.Context context;
    private final Heartbeats heartbeats;
    private final AutoCompaction autoCompaction;
    private final StatusCalls statusCalls;
    private final LeaseCalls leases;
    private final Watches watches;

    public FrontEnd(Settings settings, Effects effects) {
        ResponseMemory memory = new ResponseMemory(settings.responseMemoryBytes());
        dispatcher = new CallDispatcher(effects, settings.frontEndId(), settings.callBytes());
        headers = new ResponseHeaders(settings.clusterId(), settings.memberId());
        context = new Transaction.Context(dispatcher, headers, new RangeCountCache(), memory);
        heartbeats = new Heartbeats(dispatcher, headers);
        autoCompaction = new AutoCompaction(dispatcher, settings.retainedRevisions(), settings.retainedMillis());
        statusCalls = new StatusCalls(dispatcher, headers, heartbeats);
        leases = new LeaseCalls(dispatcher, headers, memory);
        watches = new Watches(dispatcher, headers, memory, settings);
    }

    /** Starts a round at the given time of a monotonic clock. */
    public void tick(long nowMillis) {
        dispatcher.setTime(nowMillis);
        heartbeats.tick();
        statusCalls.tick();
        watches.tick();
        if (heartbeats.isRegistered()) {
            autoCompaction.tick(
                    headers.latestRevision(), heartbeats.lastStatus().compactRevision());
        }
    }

    /** Ends a round, and sends the commands and watch responses that are due. */
    public void flush() {
        watches.flush();
        if (dispatcher.hasWrites()) {
            heartbeats.onWrite();
        }
        dispatcher.flush(heartbeats.mayUpload());
    }

    /** Returns a time at which the driver must tick and flush, unless it has passed. It may precede the next regular tick. */
    public long flushDeadlineMillis() {
        return dispatcher.writeDelayEndMillis();
    }

    /** Receives the result of a command. An empty result means that the cluster did not execute the command. */
    public void onResponse(long id, Bytes result) {
        dispatcher.onResponse(id, result);
    }

    /** Reports that a command has failed or that its outcome is unknown. */
    public void onFailure(long id, EtcdException error) {
        dispatcher.onFailure(id, error);
    }

    /** Receives a notification that the cluster has committed a revision. Notifications may be lost. */
    public void onCommitted(long revision) {
        headers.observeRevision(revision);
    }

    /** Sets whether the driver receives notifications. Without them, the front end polls while it has watchers. */
    public void setSubscribed(boolean enabled) {
        watches.setSubscribed(enabled);
    }

    /** Fails all requests and streams. The front end must not be used afterwards. */
    public void stop() {
        EtcdException stopped = new EtcdException(EtcdError.STOPPED);
        try {
            watches.failAll(stopped);
        } finally {
            dispatcher.failAll(stopped);
        }
    }

    public void range(RangeRequest request, Callback<RangeResponse> callback) {
        runImplicitTxn(request, RangeResponse.class, callback);
    }

    public void put(PutRequest request, Callback<PutResponse> callback) {
        runImplicitTxn(request, PutResponse.class, callback);
    }

    public void deleteRange(DeleteRangeRequest request, Callback<DeleteRangeResponse> callback) {
        runImplicitTxn(request, DeleteRangeResponse.class, callback);
    }

    private <T> void runImplicitTxn(RequestOp op, Class<T> type, Callback<T> callback) {
        Transaction.run(
                context,
                new Call.Txn(new TxnRequest(List.of(), List.of(op), List.of()), true),
                callback.forStep(
                        txn -> callback.succeed(type.cast(txn.responses().get(0)))));
    }

    public void txn(TxnRequest request, Callback<TxnResponse> callback) {
        Transaction.run(context, new Call.Txn(request, false), callback);
    }

    /** Compacts the history. The space becomes available a few seconds later, even for a physical compaction. */
    public void compact(CompactionRequest request, Callback<CompactionResponse> callback) {
        dispatcher.call(new Call.Compact(request.revision()), callback.forStep(result -> {
            Result.StoreStatus store = (Result.StoreStatus) result;
            callback.succeed(new CompactionResponse(headers.forRevision(store.revision())));
        }));
    }

    public void status(Callback<Status> callback) {
        statusCalls.read(callback);
    }

    public LeaseCalls leases() {
        return leases;
    }

    /** Opens a watch stream. Like the front end itself, the returned stream may only be used within a round. */
    public Watch.Stream watch(Watch.Listener listener) {
        return watches.openStream(listener);
    }

    /** Returns a header with the highest revision that is known to be committed. */
    public ResponseHeader header() {
        return headers.forRevision(headers.latestRevision());
    }

    /** Returns whether the cluster has recently executed a heartbeat, or answered a probe of an idle front end. */
    public boolean hasLeader() {
        return heartbeats.hasLeader();
    }

    /** Returns whether a cluster that tolerates {@code faulty} faults has been silent for longer than its view changes. */
    public boolean isLeaderLost(ProtocolParameters parameters, int faulty) {
        return heartbeats.isLeaderLost(parameters, faulty);
    }

    /** Returns why the last heartbeat failed, or null if it succeeded. */
    public @Nullable EtcdException heartbeatFailure() {
        return heartbeats.lastFailure();
    }
}
