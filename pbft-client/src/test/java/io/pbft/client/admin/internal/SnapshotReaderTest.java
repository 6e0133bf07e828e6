package io.pbft.client.admin.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.admin.internal.review.ClusterSnapshot;
import io.pbft.client.admin.internal.review.ReplicaReports;
import io.pbft.client.admin.internal.review.Review;
import io.pbft.client.admin.internal.review.Risk;
import io.pbft.client.testing.TestCluster;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.ReplicaSummary;
import io.pbft.protocol.membership.ServiceReport;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Replaces replica 3 of four replicas, which report ledgers without gaps but of different lengths. */
class SnapshotReaderTest {
    private static final ClusterConfig CLUSTER =
            new TestCluster(4, "ledger", ProtocolParameters.builder().ledger(1).build()).config();
    private static final ReplicaInfo JOINING = new ReplicaInfo(4, "host", 1, new PublicKey(Digest.ZERO.toBytes()));

    private final List<String> notes = new ArrayList<>();
    private int probes;

    @Test
    @Tag("slow")
    void ledgerThatStaysBehindIsIncomplete() {
        assertThat(risks(List.of(List.of(100L, 40L, 40L, 100L))))
                .singleElement()
                .asString()
                .contains("Removing replica 3 could lose ledger entries");
        assertThat(notes).hasSize(2).allMatch(note -> note.contains("is behind, with 40 of 100 ledger entries"));
    }

    @Test
    void ledgerOnlyHasToReachTheFirstReportedPosition() {
        assertThat(risks(List.of(List.of(100L, 40L, 40L, 100L), List.of(200L, 100L, 40L, 200L))))
                .isEmpty();
        assertThat(probes).isEqualTo(2);
        assertThat(notes).singleElement().asString().startsWith("replica 2 is behind");
    }

    @Test
    void positionComesFromTheFirstProbeThatEnoughReplicasAnswer() {
        assertThat(risks(List.of(List.of(100L), List.of(100L, 40L, 40L, 100L), List.of(100L, 100L, 40L, 100L))))
                .isEmpty();
        assertThat(probes).isEqualTo(3);
    }

    @Test
    void oneReplicaCanNeitherInflateThePositionNorWithholdTheQuorum() {
        assertThat(risks(List.of(List.of(100L, 100L, 100L, Long.MAX_VALUE)))).isEmpty();
        assertThat(risks(List.of(List.of(0L, 100L, 100L, 100L)))).isEmpty();
        assertThat(probes).isEqualTo(2);
    }

    /** @param rounds the length of each replica's ledger in each probe. The last round repeats */
    private List<String> risks(List<List<Long>> rounds) {
        ReplicaReports reports = SnapshotReader.probe(
                CLUSTER, List.of(3), () -> reports(rounds.get(Math.min(probes++, rounds.size() - 1))));
        Review review = Review.of(
                List.of(new Action.RemoveReplica(3), new Action.AddReplica("any", JOINING)),
                ClusterSnapshot.of(CLUSTER).withReplicas(Optional.of(reports)),
                List.of());
        notes.addAll(review.notes());
        return review.risks().stream().map(Risk::text).toList();
    }

    private static Map<Integer, ReplicaSummary> reports(List<Long> lengths) {
        Map<Integer, ReplicaSummary> reports = new TreeMap<>();
        for (long entries : lengths) {
            Optional<ReplicaSummary.Ledger> ledger = Optional.of(new ReplicaSummary.Ledger(entries, 0, 0, 0));
            reports.put(reports.size(), new ReplicaSummary(true, Map.of(), ServiceReport.NONE, ledger, 0, ""));
        }
        return reports;
    }
}
