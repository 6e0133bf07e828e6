package io.pbft.etcd.rpc;

import io.pbft.etcd.api.Etcd;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Watch;
import io.pbft.etcd.api.Watch.WatchCancelRequest;
import io.pbft.etcd.api.Watch.WatchCreateRequest;
import io.pbft.etcd.api.Watch.WatchProgressRequest;
import io.pbft.etcd.api.Watch.WatchResponse;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Connects a call to a watch stream. A response is acknowledged only after it has been written to the socket, so a
 * client that reads slowly delays its own events instead of filling the heap.
 */
final class WatchCall implements Watch.Listener {
    /** etcd's {@code WatchRequest}. As in etcd, a request without a known member is ignored. */
    record Request(
            @Nullable WatchCreateRequest createRequest,
            @Nullable WatchCancelRequest cancelRequest,
            @Nullable WatchProgressRequest progressRequest) {}

    private final Call call;
    private volatile Watch.@Nullable Stream stream;

    private WatchCall(Call call) {
        this.call = call;
    }

    static Method.Handler start(Etcd etcd, Call call) {
        WatchCall listener = new WatchCall(call);
        Watch.Stream stream = etcd.watch(listener);
        listener.stream = stream;
        call.onEnd(stream::close);
        return message -> {
            Request request = (Request) message;
            if (request.createRequest() != null) {
                stream.send(request.createRequest());
            } else if (request.cancelRequest() != null) {
                stream.send(request.cancelRequest());
            } else if (request.progressRequest() != null) {
                stream.send(request.progressRequest());
            }
            return CompletableFuture.completedFuture(null);
        };
    }

    @Override
    public void onResponse(WatchResponse response) {
        call.send(response, Objects.requireNonNull(stream)::acknowledge);
    }

    @Override
    public void onError(EtcdException error) {
        call.fail(error);
    }
}
