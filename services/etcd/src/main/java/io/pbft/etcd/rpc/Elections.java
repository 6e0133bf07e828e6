package io.pbft.etcd.rpc;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.Etcd;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.KeyValue;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.RangeResponse;
import io.pbft.etcd.api.ResponseHeader;
import io.pbft.etcd.rpc.AdminServices.HeaderOnly;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** etcd's Election service. */
final class Elections {
    private static final String NOT_LEADER = "election: not leader";

    record LeaderKey(Bytes name, Bytes key, long rev, long lease) {}

    record CampaignRequest(Bytes name, long lease, Bytes value) {}

    record CampaignResponse(ResponseHeader header, LeaderKey leader) {}

    record ProclaimRequest(@Nullable LeaderKey leader, Bytes value) {}

    record ResignRequest(@Nullable LeaderKey leader) {}

    record LeaderRequest(Bytes name) {}

    record LeaderResponse(ResponseHeader header, KeyValue kv) {}

    private final Etcd etcd;

    Elections(Etcd etcd) {
        this.etcd = etcd;
    }

    CompletableFuture<CampaignResponse> campaign(CampaignRequest request, Call call) {
        return new WaitQueue(etcd, request.name())
                .acquire(request.lease(), request.value(), call, NOT_LEADER)
                .thenApply(ticket -> {
                    KeyValue entry = ticket.entry();
                    return new CampaignResponse(
                            ticket.header(),
                            new LeaderKey(request.name(), entry.key(), entry.createRevision(), entry.lease()));
                });
    }

    CompletableFuture<HeaderOnly> proclaim(ProclaimRequest request) {
        LeaderKey leader = requireLeaderKey(request.leader());
        PutRequest put = PutRequest.of(leader.key(), request.value(), leader.lease());
        return WaitQueue.mapLeaseError(WaitQueue.runIfKeyExists(etcd, leader.key(), leader.rev(), put))
                .thenApply(response -> {
                    if (!response.succeeded()) {
                        throw new RpcException(GrpcStatusCode.UNKNOWN, NOT_LEADER);
                    }
                    return new HeaderOnly(response.header());
                });
    }

    CompletableFuture<HeaderOnly> resign(ResignRequest request) {
        LeaderKey leader = requireLeaderKey(request.leader());
        return WaitQueue.leave(etcd, leader.key(), leader.rev()).thenApply(left -> new HeaderOnly(left.header()));
    }

    CompletableFuture<LeaderResponse> leader(LeaderRequest request) {
        return new WaitQueue(etcd, request.name()).readFirstContender(0).thenApply(first -> {
            if (first.kvs().isEmpty()) {
                throw new RpcException(GrpcStatusCode.UNKNOWN, "election: no leader");
            }
            return new LeaderResponse(first.header(), first.kvs().get(0));
        });
    }

    /** Returns a future that never completes, because the observer lasts as long as the call. */
    CompletableFuture<Void> observe(LeaderRequest request, Call call) {
        new Observer(new WaitQueue(etcd, request.name()), call).reportLeader(0);
        return new CompletableFuture<>();
    }

    private static LeaderKey requireLeaderKey(@Nullable LeaderKey leader) {
        if (leader == null) {
            throw new RpcException(GrpcStatusCode.UNKNOWN, "\"leader\" field must be provided");
        }
        return leader;
    }

    /** Visits each revision that changed the queue, and sends every new leader and every proclaimed value. */
    private static final class Observer {
        private final WaitQueue queue;
        private final Call call;
        private volatile long reportedRevision;

        Observer(WaitQueue queue, Call call) {
            this.queue = queue;
            this.call = call;
        }

        /** Reports the leader at a revision, or at the current revision if it is 0. */
        void reportLeader(long revision) {
            queue.readFirstContender(revision).whenComplete((first, failure) -> {
                if (failure == null) {
                    send(first, revision == 0 ? first.header().revision() : revision);
                } else if (failure instanceof EtcdException etcd && etcd.error() == EtcdError.COMPACTED) {
                    reportLeader(0);
                } else {
                    call.fail(failure);
                }
            });
        }

        private void send(RangeResponse first, long revision) {
            if (first.kvs().isEmpty() || first.kvs().get(0).modRevision() == reportedRevision) {
                awaitChange(revision);
                return;
            }
            reportedRevision = first.kvs().get(0).modRevision();
            call.send(new LeaderResponse(first.header(), first.kvs().get(0)), () -> awaitChange(revision));
        }

        private void awaitChange(long after) {
            queue.awaitNextChange(call, after).whenComplete((revision, failure) -> {
                if (failure == null) {
                    reportLeader(revision);
                } else {
                    call.fail(failure);
                }
            });
        }
    }
}
