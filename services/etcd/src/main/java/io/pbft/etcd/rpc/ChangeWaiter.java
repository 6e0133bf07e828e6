package io.pbft.etcd.rpc;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.Etcd;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Watch;
import io.pbft.etcd.api.Watch.WatchCreateRequest;
import io.pbft.etcd.api.Watch.WatchResponse;
import java.util.concurrent.CompletableFuture;

/** Waits on behalf of a call for the next change in a key range. */
final class ChangeWaiter implements Watch.Listener {
    private final CompletableFuture<Long> revision = new CompletableFuture<>();

    private ChangeWaiter() {}

    /**
     * Returns the revision of the first change after {@code after}, or 0 if that part of the history is compacted. The
     * future fails if the call ends first.
     */
    static CompletableFuture<Long> await(Etcd etcd, Call call, Bytes key, Bytes rangeEnd, long after) {
        ChangeWaiter next = new ChangeWaiter();
        Watch.Stream stream = etcd.watch(next);
        stream.send(WatchCreateRequest.of(key, rangeEnd, after + 1));
        call.onEnd(() ->
                next.revision.completeExceptionally(new RpcException(GrpcStatusCode.CANCELLED, "context canceled")));
        return next.revision.whenComplete((revision, failure) -> stream.close());
    }

    @Override
    public void onResponse(WatchResponse response) {
        if (!response.events().isEmpty()) {
            revision.complete(response.events().get(0).kv().modRevision());
        } else if (response.compactRevision() != 0) {
            revision.complete(0L);
        } else if (response.canceled()) {
            revision.completeExceptionally(new RpcException(GrpcStatusCode.UNKNOWN, response.cancelReason()));
        }
    }

    @Override
    public void onError(EtcdException error) {
        revision.completeExceptionally(error);
    }
}
