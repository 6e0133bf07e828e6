package io.pbft.etcd.rpc;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static java.util.concurrent.CompletableFuture.failedFuture;

import io.pbft.etcd.api.Etcd;
import io.pbft.etcd.api.ResponseHeader;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * etcd's Cluster, Maintenance and Auth services. They describe this front end as the only member and the leader,
 * because a client that discovers endpoints must not move to a front end that it has no reason to trust.
 */
public final class Administration {
    /** The etcd release whose behavior the front end follows. Kubernetes enables features according to it. */
    public static final String VERSION = "3.5.16";

    public static final String CLUSTER_VERSION = "3.5.0";

    /** A request whose fields do not affect the response. */
    record Empty() {}

    /** A response whose other fields are all empty. */
    record HeaderOnly(ResponseHeader header) {}

    record Member(long id, String name, List<String> peerUrls, List<String> clientUrls) {}

    record MemberListResponse(ResponseHeader header, List<Member> members) {}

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
        SERVING,
        NOT_SERVING
    }

    record HealthCheckResponse(ServingStatus status) {}

    private final Etcd etcd;

    Administration(Etcd etcd) {
        this.etcd = etcd;
    }

    CompletableFuture<MemberListResponse> members(String clientUrl) {
        ResponseHeader header = etcd.header();
        Member self = new Member(header.memberId(), "pbft", List.of(), List.of(clientUrl));
        return completedFuture(new MemberListResponse(header, List.of(self)));
    }

    CompletableFuture<StatusResponse> status() {
        return etcd.status().thenApply(status -> {
            ResponseHeader header = status.header();
            return new StatusResponse(
                    header,
                    VERSION,
                    status.dbSize(),
                    header.memberId(),
                    header.revision(),
                    header.raftTerm(),
                    header.revision(),
                    List.of(),
                    status.dbSize());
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
        return failedFuture(new RpcException(Code.FAILED_PRECONDITION, "etcdserver: authentication is not enabled"));
    }

    CompletableFuture<HealthCheckResponse> health() {
        return completedFuture(
                new HealthCheckResponse(etcd.hasLeader() ? ServingStatus.SERVING : ServingStatus.NOT_SERVING));
    }
}
