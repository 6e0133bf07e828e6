package io.pbft.replica.server.status;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.replica.server.DiskStatus;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.net.ListenAddress;
import io.pbft.replica.server.testing.HealthReports;
import io.pbft.replica.votes.VoteReport;
import io.pbft.transport.InboundConnection;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class ReadinessTest {
    private final Quorum quorum = new Quorum(4);
    private final ReadinessTracker tracker = new ReadinessTracker(quorum);

    private static ReplicaStatus status(String state, int connected, long executed) {
        List<Integer> others = List.of(1, 2, 3).subList(0, connected);
        DiskStatus disk = new DiskStatus(0, 0, 0, List.of());
        return new ReplicaStatus(
                0,
                1,
                "backup",
                state,
                2,
                executed,
                0,
                "00",
                0,
                0,
                0,
                0,
                others,
                1,
                Map.of(),
                Map.of(),
                Map.of(),
                disk,
                null,
                Map.of(),
                null,
                List.of(),
                0,
                null,
                ServiceReport.NONE,
                null);
    }

    private static List<ReplicaStatus> others(long... executed) {
        return LongStream.of(executed).mapToObj(seq -> status("NORMAL", 3, seq)).toList();
    }

    @Test
    void readyIsConnectedCaughtUpAndVoting() {
        List<ReplicaStatus> others = others(10, 10, 9);
        assertThat(Readiness.notReadyReason(quorum, status("NORMAL", 2, 10), others, true))
                .isEmpty();
        assertThat(Readiness.notReadyReason(quorum, status("NORMAL", 1, 10), others, true))
                .contains("connected to 1 of the 2");
        assertThat(Readiness.notReadyReason(quorum, status("NORMAL", 3, 9), others, true))
                .contains("up to 9", "its peers up to 10");
        assertThat(Readiness.notReadyReason(quorum, status("VIEW_CHANGE", 3, 10), others, true))
                .contains("view 2");
        assertThat(Readiness.notReadyReason(quorum, status("REJOINING", 3, 10), others, true))
                .contains("does not vote");
    }

    @Test
    void replicaInAnEarlierViewIsNotReady() {
        ReplicaStatus behind = new ReplicaStatus(
                0,
                1,
                "backup",
                "NORMAL",
                1,
                10,
                0,
                "00",
                0,
                0,
                0,
                0,
                List.of(1, 2, 3),
                1,
                Map.of(),
                Map.of(),
                Map.of(),
                new DiskStatus(0, 0, 0, List.of()),
                null,
                Map.of(),
                null,
                List.of(),
                0,
                null,
                ServiceReport.NONE,
                null);
        assertThat(Readiness.notReadyReason(quorum, behind, others(10, 10, 10), true))
                .isEqualTo("it is in view 1, and its peers are in view 2");
    }

    /** On a busy machine, the first connections may take longer than the status timeout. */
    @Test
    void statusTimeoutStartsWhenAQuorumConnects(@TempDir Path folder) {
        long[] seconds = {0};
        ReplicaStatus[] own = {status("NORMAL", 0, 64)};
        try (ClusterMonitor watch = new ClusterMonitor(
                0,
                NewCluster.at(List.of("a:1", "b:2", "c:3", "d:4")).in(folder),
                (to, lane, frame) -> true,
                () -> own[0],
                folder,
                () -> TimeUnit.SECONDS.toNanos(seconds[0]))) {
            watch.tick();
            seconds[0] = 60;
            own[0] = status("NORMAL", 3, 64);
            watch.tick();
            seconds[0] = 63;
            assertThat(watch.healthReport().notReady()).contains("the status of its peers");
            seconds[0] = 66;
            assertThat(watch.healthReport().ready()).isTrue();
        }
    }

    @Test
    @Timeout(20)
    void readyReplicaPollsAPeerAgainWhoseReportPredatesTheView(@TempDir Path folder) throws IOException {
        List<Integer> polled = new ArrayList<>();
        try (ClusterMonitor watch = new ClusterMonitor(
                0,
                NewCluster.at(List.of("a:1", "b:2", "c:3", "d:4")).in(folder),
                (to, lane, frame) -> polled.add(to.index()),
                () -> status("NORMAL", 2, 64),
                folder,
                () -> 0)) {
            watch.tick();
            for (int id = 1; id <= 2; id++) {
                InboundConnection peer = mock();
                when(peer.peer()).thenReturn(NodeId.replica(id));
                ReplicaStatus status = status(id == 1 ? "NORMAL" : "VIEW_CHANGE", 2, 64);
                watch.tryHandleFrame(
                        peer, StatusCodec.encodeResponse(0, HealthReports.of(status, true, "", "1", 0, 0, List.of())));
            }
            while (!watch.healthReport().ready()) {
                assertThat(Thread.interrupted()).as("timed out").isFalse();
            }
            polled.clear();

            watch.tick();
            watch.tick();

            assertThat(polled)
                    .as("a second request would discard the response to the first")
                    .containsExactly(2);
        }
    }

    /** A report reads files and verifies the signatures of the peers' last votes. */
    @Test
    void monitorBuildsItsOwnReportOnlyOnRequest(@TempDir Path folder) {
        AtomicInteger reports = new AtomicInteger();
        try (ClusterMonitor watch = new ClusterMonitor(
                0,
                NewCluster.at(List.of("a:1", "b:2", "c:3", "d:4")).in(folder),
                (to, lane, frame) -> true,
                () -> status("NORMAL", 3, 64),
                folder)) {
            watch.setVoteSource(() -> new VoteReport(reports.incrementAndGet(), List.of(), true));
            watch.tick();
            assertThat(reports).hasValue(0);
            assertThat(watch.probeResults()).extracting(ProbeResult::id).containsExactly(0, 1, 2, 3);
            assertThat(reports).hasValue(1);
        }
    }

    @Test
    @Timeout(20)
    void monitorKeepsPollingAfterItRanOutOfMemory(@TempDir Path folder) throws InterruptedException {
        Semaphore polls = new Semaphore(0);
        try (ClusterMonitor watch = new ClusterMonitor(
                0,
                NewCluster.at(List.of("a:1", "b:2", "c:3", "d:4")).in(folder),
                (to, lane, frame) -> true,
                () -> {
                    polls.release();
                    throw new OutOfMemoryError("injected");
                },
                folder)) {
            watch.start(new InetSocketAddress(0));
            polls.acquire(2);
        }
    }

    @Test
    void replicaThatHasCaughtUpMayTrailItsPeersForTwoSeconds() {
        assertThat(observe(0, "NORMAL", 46, 47, 47)).contains("up to 46");
        assertThat(observe(1_000, "NORMAL", 47, 47, 47)).isEmpty();
        assertThat(observe(1_001, "NORMAL", 47, 48, 48)).isEmpty();
        assertThat(observe(2_999, "NORMAL", 47, 48, 48)).isEmpty();
        assertThat(observe(3_000, "NORMAL", 47, 48, 48)).contains("up to 47");
        assertThat(observe(3_001, "NORMAL", 48, 48, 48)).isEmpty();
        assertThat(observe(3_002, "NORMAL", 48, 49, 49)).isEmpty();
    }

    @Test
    void replicaThatStopsVotingIsNotReadyUntilItHasCaughtUpAgain() {
        assertThat(observe(0, "NORMAL", 47, 47, 47)).isEmpty();
        assertThat(observe(1, "REJOINING", 47, 47, 47)).contains("does not vote");
        assertThat(observe(2, "NORMAL", 47, 48, 48)).contains("up to 47");
    }

    @Test
    void missingPeerStatusesDoNotCountAsCatchingUp() {
        assertThat(observe(0, "NORMAL", 47, 47)).isEmpty();
        assertThat(observe(1, "NORMAL", 47, 47, 900, 900)).contains("its peers up to 900");
    }

    private String observe(long millis, String state, long executed, long... executedByPeers) {
        return tracker.update(
                status(state, 3, executed), others(executedByPeers), false, TimeUnit.MILLISECONDS.toNanos(millis));
    }

    @Test
    void singlePeerThatClaimsProgressIsIgnored() {
        assertThat(Readiness.notReadyReason(quorum, status("NORMAL", 3, 10), others(99, 10, 10), true))
                .isEmpty();
    }

    @Test
    void peersWithoutStatusDelayReadinessUntilTheTimeout() {
        assertThat(Readiness.notReadyReason(quorum, status("NORMAL", 3, 10), List.of(), true))
                .contains("the status of its peers");
        assertThat(Readiness.notReadyReason(quorum, status("NORMAL", 3, 10), List.of(), false))
                .isEmpty();
    }

    @Test
    void explicitLoopbackAndUnresolvedAddressesAreKept() {
        assertThat(ListenAddress.of(0, "127.0.0.1", 7000)).isEqualTo(new InetSocketAddress("127.0.0.1", 7000));
        assertThat(ListenAddress.of(0, "localhost", 7000).getAddress().isLoopbackAddress())
                .isTrue();
        // The JDK rejects an unmatched bracket without querying a name server.
        assertThat(ListenAddress.of(0, "[unresolvable", 7000).isUnresolved()).isTrue();
    }

    @Test
    void loopbackBindWithRemotePeersProducesAHint() {
        List<String> hosts = List.of("127.0.1.1:7000", "10.0.0.2:7000");
        assertThat(loopbackHints("127.0.1.1", hosts))
                .singleElement()
                .satisfies(why -> assertThat(why).contains("10.0.0.2:7000", "--listen 0.0.0.0"));
        assertThat(loopbackHints("0.0.0.0", hosts)).isEmpty();
        assertThat(loopbackHints("127.0.0.1", List.of("127.0.0.1:7000", "[::1]:7000")))
                .isEmpty();
    }

    /** The hints for IP addresses arrive immediately. */
    private static List<String> loopbackHints(String listening, List<String> addresses) {
        List<String> hints = new ArrayList<>();
        ClusterMonitor.findLoopbackHint(new InetSocketAddress(listening, 7000), addresses, hints::add);
        return hints;
    }
}
