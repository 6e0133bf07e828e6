package io.pbft.etcd.server;

import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.rpc.AdminServices;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/** etcd's routes for its version and for health probes. Only the linearizable read depends on the cluster. */
final class StatusRoutes {
    private static final String LINEARIZABLE_READ_CHECK = "linearizable_read";
    private static final Map<String, List<String>> CHECKS_BY_PATH = Map.of(
            "/livez", List.of("serializable_read"),
            "/readyz", List.of("data_corruption", "serializable_read", LINEARIZABLE_READ_CHECK));

    private StatusRoutes() {}

    /** @param query the part of the URI after the question mark */
    static FullHttpResponse respond(String path, String query, boolean hasLeader) {
        List<String> parameters = Arrays.asList(query.split("&", -1));
        if (path.equals("/version")) {
            return textResponse(
                    true,
                    "{\"etcdserver\":\"" + AdminServices.ETCD_VERSION + "\",\"etcdcluster\":\""
                            + AdminServices.CLUSTER_VERSION + "\"}");
        }
        if (path.equals("/health")) {
            boolean healthy = hasLeader || parameters.contains("serializable=true");
            return textResponse(
                    healthy,
                    "{\"health\":\"" + healthy + "\",\"reason\":\"" + (healthy ? "" : "RAFT NO LEADER") + "\"}");
        }
        for (Map.Entry<String, List<String>> probe : CHECKS_BY_PATH.entrySet()) {
            List<String> checks = probe.getValue().stream()
                    .filter(check -> path.equals(probe.getKey()) || path.equals(probe.getKey() + "/" + check))
                    .toList();
            if (!checks.isEmpty()) {
                return runHealthChecks(checks, parameters, hasLeader);
            }
        }
        return textResponse(true, "404 page not found\n").setStatus(HttpResponseStatus.NOT_FOUND);
    }

    private static FullHttpResponse runHealthChecks(List<String> checks, List<String> parameters, boolean hasLeader) {
        StringBuilder report = new StringBuilder();
        for (String check : checks) {
            if (parameters.contains("exclude=" + check)) {
                continue;
            }
            if (check.equals(LINEARIZABLE_READ_CHECK) && !hasLeader) {
                return textResponse(false, report + "[-]" + check + " failed: " + EtcdError.NO_LEADER.text() + "\n");
            }
            report.append("[+]").append(check).append(" ok\n");
        }
        boolean verbose = parameters.stream().anyMatch(parameter -> parameter.matches("verbose(=.*)?"));
        return textResponse(true, (verbose ? report.toString() : "") + "ok\n");
    }

    private static FullHttpResponse textResponse(boolean success, String body) {
        FullHttpResponse response = GatewayCall.response(
                success ? HttpResponseStatus.OK : HttpResponseStatus.SERVICE_UNAVAILABLE,
                Unpooled.copiedBuffer(body, StandardCharsets.UTF_8));
        if (!body.startsWith("{")) {
            response.headers().set(HttpHeaderNames.CONTENT_TYPE, "text/plain; charset=utf-8");
        }
        return response;
    }
}
