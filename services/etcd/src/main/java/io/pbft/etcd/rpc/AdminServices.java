package io.pbft.etcd.rpc;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static java.util.concurrent.CompletableFuture.failedFuture;

import io.pbft.etcd.api.Etcd;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.ResponseHeader;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** etcd's Cluster, Maintenance and Auth services. */
public final class AdminServices {
    /**
     * The etcd release whose behavior the front end follows. Kubernetes enables features according to it, and kubeadm
     * requires at least this release.
     */
    public static final String ETCD_VERSION = "3.5.24";

    public static final String CLUSTER_VERSION = "3.5.0";

    /** etcd's database is never empty, and etcdctl 3.6 divides by its size. */
    private static final long DB_BYTES_MIN = 4_096;

    /** A request whose fields do not affect the response. */
    record Empty() {}

    /** A response whose other fields are all empty. */
    record HeaderOnly(ResponseHeader header) {}

    record MemberListResponse(ResponseHeader header, List<Members.Member> members) {}

    record StatusResponse(
            ResponseHeader header,
            String version,
            long dbSize,
            long leader,
            long raftIndex,
            long raftTerm,
            long raftAppliedIndex,
            List<String> errors,
            long dbSizeInUse) {}

    enum AlarmAction {
        GET,
        ACTIVATE,
        DEACTIVATE
    }

    record AlarmRequest(AlarmAction action) {}

    record AuthStatusResponse(ResponseHeader header, boolean enabled, long authRevision) {}

    enum ServingStatus {
        UNKNOWN,
        SERVING
    }

    record HealthCheckResponse(ServingStatus status) {}

    private final Etcd etcd;
    private final Members members;

    AdminServices(Etcd etcd, Members members) {
        this.etcd = etcd;
        this.members = members;
    }

    CompletableFuture<MemberListResponse> members(String clientUrl) {
        ResponseHeader header = etcd.header();
        return completedFuture(new MemberListResponse(header, members.list(header.memberId(), clientUrl)));
    }

    CompletableFuture<StatusResponse> status() {
        return etcd.status().thenApply(status -> {
            ResponseHeader header = status.header();
            long size = Math.max(DB_BYTES_MIN, status.dbSize());
            return new StatusResponse(
                    header,
                    ETCD_VERSION,
                    size,
                    status.hasLeader() ? members.leader(header.memberId()) : 0,
                    header.revision(),
                    header.raftTerm(),
                    header.revision(),
                    status.hasLeader() ? List.of() : List.of(EtcdError.NO_LEADER.text()),
                    size);
        });
    }

    CompletableFuture<HeaderOnly> alarm(AlarmRequest request) {
        return request.action() == AlarmAction.ACTIVATE
                ? failedFuture(RpcException.unsupported("activating an alarm"))
                : headerOnly();
    }

    CompletableFuture<HeaderOnly> headerOnly() {
        return completedFuture(new HeaderOnly(etcd.header()));
    }

    CompletableFuture<AuthStatusResponse> authStatus() {
        return completedFuture(new AuthStatusResponse(etcd.header(), false, 1));
    }

    /** Clients that are configured with a password continue without a token after this error. */
    CompletableFuture<HeaderOnly> authenticate() {
        return failedFuture(
                new RpcException(GrpcStatusCode.FAILED_PRECONDITION, "etcdserver: authentication is not enabled"));
    }

    /** As in etcd, the response does not depend on the quorum, so that a liveness probe does not restart the server. */
    CompletableFuture<HealthCheckResponse> health() {
        return completedFuture(new HealthCheckResponse(ServingStatus.SERVING));
    }
}
