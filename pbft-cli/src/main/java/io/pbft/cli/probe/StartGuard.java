package io.pbft.cli.probe;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.LearnerIds;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.votes.VoteReport;
import io.pbft.support.CliException;
import io.pbft.support.cluster.ClientKey;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Compares an operator's claim about a replica without a journal with the reports of its peers. Only f + 1 matching reports can
 * stop a command, so neither faulty nor unreachable peers can keep the replica from starting.
 */
public final class StartGuard {
    private static final Duration TIMEOUT = Duration.ofSeconds(3);

    private final ClusterConfig cluster;
    private final int id;
    private final Bytes privateKey;

    public StartGuard(ClusterConfig cluster, int id, Bytes privateKey) {
        this.cluster = cluster;
        this.id = id;
        this.privateKey = privateKey;
    }

    /**
     * Checks the claim that the replica has never run.
     *
     * @param warn receives a message if the cluster has run, but the peers have no trace of this replica. A late first
     *     start looks like that, and so does a lost disk after the peers have discarded their observations
     * @throws CliException if the claim is false
     */
    public void checkFirstStart(Consumer<String> warn) {
        List<HealthReport> reports = queryPeers();
        if (isConfirmed(reports, this::hasSeenReplica)) {
            throw CliException.usage("cannot start replica " + id + " as a new replica, because its peers report that"
                    + " it has already run, so it could contradict its votes. Nothing was changed. If its data"
                    + " directory still exists, use that directory. Otherwise, recover the replica with --rejoin");
        }
        if (isConfirmed(reports, report -> report.status().lastExecuted() > 0)) {
            warn.accept("The cluster has already executed requests. If replica " + id + " has ever run, it could"
                    + " contradict its votes as a new replica. In that case, recover it with --rejoin.");
        }
    }

    /**
     * Checks that at most f replicas rejoin in total. A peer's rejoin is its account of itself, so up to f such
     * reports cause only a {@code note}.
     */
    public void checkRejoin(Consumer<String> risk, Consumer<String> note) {
        long rejoining = queryPeers().stream()
                .filter(report -> report.status().state().equals("REJOINING"))
                .count();
        int faulty = cluster.quorum().faulty();
        if (rejoining >= faulty) {
            (rejoining > faulty ? risk : note)
                    .accept("A rejoin or repair is pending on " + rejoining + " of the peers of replica " + id
                            + ". If more than f = " + faulty + " replicas rejoin at a time, the cluster stops and"
                            + " acknowledged writes could be undone. Follow the advice of 'pbft doctor' first.");
        }
    }

    private boolean isConfirmed(List<HealthReport> reports, Predicate<HealthReport> statement) {
        return reports.stream().filter(statement).count() >= cluster.quorum().weak();
    }

    /** Ignores a report without votes, which only a faulty peer sends. */
    private boolean hasSeenReplica(HealthReport report) {
        VoteReport votes = report.votes();
        return votes != null
                && (report.status().connectedReplicas().contains(id)
                        || votes.observations().stream()
                                .anyMatch(vote -> vote.peer() == id && vote.result() != VoteReport.Result.MISSING));
    }

    /** Returns no reports for a key that is not the member's, such as that of a joining replica. */
    private List<HealthReport> queryPeers() {
        PublicKey key = new Ed25519().signer(privateKey).publicKey();
        if (cluster.replica(id).filter(member -> member.publicKey().equals(key)).isEmpty()) {
            return List.of();
        }
        ClientKey self = new ClientKey(LearnerIds.clientId(id), privateKey);
        return ClusterProbe.queryAll(self, cluster, TIMEOUT, TIMEOUT).stream()
                .flatMap(result -> Stream.ofNullable(result.report()))
                .toList();
    }
}
