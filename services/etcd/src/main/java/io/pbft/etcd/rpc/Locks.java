package io.pbft.etcd.rpc;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.Etcd;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.ResponseHeader;
import io.pbft.etcd.rpc.AdminServices.HeaderOnly;
import java.util.concurrent.CompletableFuture;

/** etcd's Lock service. */
final class Locks {
    record LockRequest(Bytes name, long lease) {}

    record LockResponse(ResponseHeader header, Bytes key) {}

    record UnlockRequest(Bytes key) {}

    private final Etcd etcd;

    Locks(Etcd etcd) {
        this.etcd = etcd;
    }

    CompletableFuture<LockResponse> lock(LockRequest request, Call call) {
        return new WaitQueue(etcd, request.name())
                .acquire(request.lease(), Bytes.EMPTY, call, "mutex: session is expired")
                .thenApply(ticket ->
                        new LockResponse(ticket.header(), ticket.entry().key()));
    }

    CompletableFuture<HeaderOnly> unlock(UnlockRequest request) {
        return etcd.deleteRange(new DeleteRangeRequest(request.key(), Bytes.EMPTY, false))
                .thenApply(deleted -> new HeaderOnly(deleted.header()));
    }
}
