package io.pbft.cli.cluster;

import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.replica.server.doctor.ClusterHealth;
import io.pbft.replica.server.status.DiskWatchdog;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.transport.DaemonThreads;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;

/**
 * The result of querying one replica's status.
 *
 * @param status the response, or null if there was none; {@code problem} then gives the reason
 */
public record StatusResult(int id, @Nullable ReplicaStatus status, String problem) {
    private static final Duration NETWORK_TIMEOUT = Duration.ofSeconds(3);
    private static final Duration LOCAL_TIMEOUT = Duration.ofSeconds(2);

    /** Returns whether the replica responded and has not halted. */
    public boolean isRunning() {
        return status != null && status.halted() == null;
    }

    /** Returns whether the replica works, is still a member and can reach a quorum. */
    public boolean isServing() {
        return isRunning()
                && DiskWatchdog.reportedStall(requireStatus()).isEmpty()
                && !List.of("NO_QUORUM", "REMOVED", "STUCK")
                        .contains(requireStatus().state());
    }

    /** Returns the address of the replica's status page, if the process that responded runs in this directory. */
    public Optional<String> localPage(ClusterDirectory directory) {
        try {
            return Optional.of(AdminEndpoint.readAddress(
                            ReplicaFolder.of(directory.path(), id).admin()))
                    .filter(address -> status != null && status.pid() == address.pid())
                    .map(address -> "http://127.0.0.1:" + address.port() + "/ui");
        } catch (IOException notRunningHere) {
            return Optional.empty();
        }
    }

    /** Returns the status. The replica must have responded. */
    public ReplicaStatus requireStatus() {
        if (status == null) {
            throw new IllegalStateException("replica " + id + " did not respond: " + problem);
        }
        return status;
    }

    /**
     * The status of every replica, and the results of the query over the network if there was one.
     *
     * @param lacksKey whether some replicas could not be queried, because the directory has no key for the network
     */
    public record Round(List<StatusResult> rows, List<ProbeResult> probes, boolean lacksKey) {
        /**
         * Replaces the missing query over the network with the reports that a local replica has received from its peers.
         * These rows have a single source, so they must not count as independent witnesses.
         */
        public Round orRelayed(ClusterDirectory directory) {
            if (!lacksKey) {
                return this;
            }
            List<ProbeResult> relayed = rows.stream()
                    .filter(row -> row.status() != null)
                    .flatMap(row -> StatusCollector.queryLocalReplica(directory, row.id()).stream())
                    .findFirst()
                    .map(ClusterHealth::replicas)
                    .orElse(List.of());
            return new Round(complete(rows, relayed), relayed, true);
        }

        /** Returns the full report of each replica that has a status in {@link #rows}. */
        public List<ProbeResult> reports(ClusterDirectory directory) {
            return rows.stream().map(row -> report(directory, row)).toList();
        }

        private ProbeResult report(ClusterDirectory directory, StatusResult row) {
            Optional<ProbeResult> probe =
                    probes.stream().filter(seen -> seen.id() == row.id()).findFirst();
            if (row.status() == null) {
                return probe.orElseGet(() -> ProbeResult.unreachable(row.id(), "", row.problem()));
            }
            return probe.filter(seen -> seen.report() != null)
                    .or(() -> StatusCollector.queryLocalReplica(directory, row.id()).stream()
                            .flatMap(health -> health.replicas().stream())
                            .filter(seen -> seen.id() == row.id())
                            .findFirst())
                    .orElseGet(() -> ProbeResult.silent(row.id(), ""));
        }
    }

    /** Queries local replicas over loopback, and the remaining replicas over the network if a key is available. */
    public static Round queryAll(ClusterDirectory directory, ClusterConfig cluster) {
        List<StatusResult> local = queryLocal(directory, cluster);
        if (local.stream().allMatch(row -> row.status() != null)) {
            return new Round(local, List.of(), false);
        }
        List<ProbeResult> seen = StatusCollector.probeOverNetwork(directory, cluster, NETWORK_TIMEOUT);
        return new Round(complete(local, seen), seen, seen.isEmpty());
    }

    private static List<StatusResult> complete(List<StatusResult> local, List<ProbeResult> seen) {
        return local.stream().map(row -> row.orElseProbeResult(seen)).toList();
    }

    /** Falls back to the network result if the local query failed. */
    private StatusResult orElseProbeResult(List<ProbeResult> all) {
        ProbeResult seen =
                all.stream().filter(result -> result.id() == id).findFirst().orElse(null);
        if (status != null || seen == null) {
            return this;
        }
        return seen.report() == null
                ? new StatusResult(id, null, problem + "; over the network: " + seen.problem())
                : new StatusResult(id, seen.report().status(), "");
    }

    /** Queries all local replicas concurrently. */
    public static List<StatusResult> queryLocal(ClusterDirectory directory, ClusterConfig cluster) {
        ExecutorService threads =
                Executors.newFixedThreadPool(cluster.replicas().size(), DaemonThreads.factory("status"));
        try {
            List<CompletableFuture<StatusResult>> futures = new ArrayList<>();
            for (ClusterConfig.ReplicaInfo replica : cluster.replicas()) {
                futures.add(CompletableFuture.supplyAsync(() -> query(directory, replica.id()), threads));
            }
            return futures.stream().map(CompletableFuture::join).toList();
        } finally {
            threads.shutdown();
        }
    }

    public static StatusResult query(ClusterDirectory directory, int id) {
        ReplicaFolder replicaFolder = ReplicaFolder.of(directory.path(), id);
        if (!Files.exists(replicaFolder.admin())) {
            return new StatusResult(id, null, "it does not run on this machine");
        }
        try {
            AdminEndpoint.Address address = AdminEndpoint.readAddress(replicaFolder.admin());
            ReplicaStatus status = LocalAdminClient.get(address.port(), "/status", LOCAL_TIMEOUT, ReplicaStatus.class);
            return status.id() == id && status.pid() == address.pid()
                    ? new StatusResult(id, status, "")
                    : new StatusResult(id, null, "it does not run any more");
        } catch (IOException e) {
            return new StatusResult(id, null, "it does not answer: " + e.getMessage());
        }
    }
}
