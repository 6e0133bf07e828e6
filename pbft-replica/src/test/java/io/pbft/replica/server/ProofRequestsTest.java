package io.pbft.replica.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.replica.server.status.ClusterMonitor;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests requests for the proof chain, which a client that was offline for a long time must repeat. */
class ProofRequestsTest {
    private static Succession succession(ClusterConfig cluster, int number) {
        Registration next = new Registration(
                Administrators.FIRST_ID, cluster.replicas().get(0).publicKey(), "", Rights.ALL, true, number - 1);
        return new Succession(number, new Change.Approved(new Change(next, Long.MAX_VALUE), List.of()));
    }

    private static Bytes question(long configuration) {
        return Bytes.wrap(ByteBuffer.allocate(17)
                .put((byte) 66)
                .putLong(0)
                .putLong(configuration)
                .array());
    }

    private static List<Succession> successions(RecordingClientConnection client) throws InterruptedException {
        return EraProofChain.decodeResponse(client.respond()).adminKeyChanges();
    }

    private static ClusterMonitor watch(ClusterConfig cluster, Path folder) {
        return new ClusterMonitor(
                0,
                cluster,
                (to, lane, frame) -> true,
                () -> {
                    throw new IllegalStateException("unexpected status request");
                },
                folder,
                () -> 0);
    }

    @Test
    void immediateFollowUpRequestGetsAResponse(@TempDir Path folder) throws Exception {
        ClusterConfig cluster =
                NewCluster.at(List.of("a:1", "b:2", "c:3", "d:4")).in(folder);
        Succession second = succession(cluster, 2);
        Succession third = succession(cluster, 3);
        RecordingClientConnection client = new RecordingClientConnection();
        try (ClusterMonitor watch = watch(cluster, folder)) {
            watch.setSuccessions(List.of(second, third));
            assertThat(watch.tryHandleFrame(client, question(1))).isTrue();
            assertThat(successions(client)).containsExactly(second, third);
            assertThat(watch.tryHandleFrame(client, question(2))).isTrue();
            assertThat(successions(client)).containsExactly(third);
        }
    }

    /** Such processes reconnect and send their requests simultaneously after a replica restarts. */
    @Test
    void processesThatShareAKeyAllGetAResponse(@TempDir Path folder) throws Exception {
        ClusterConfig cluster =
                NewCluster.at(List.of("a:1", "b:2", "c:3", "d:4")).in(folder);
        List<RecordingClientConnection> processes =
                Stream.generate(RecordingClientConnection::new).limit(4).toList();
        try (ClusterMonitor watch = watch(cluster, folder)) {
            watch.setSuccessions(List.of(succession(cluster, 2)));
            for (RecordingClientConnection process : processes) {
                watch.tryHandleFrame(process, question(1));
            }
            for (RecordingClientConnection process : processes) {
                assertThat(successions(process)).containsExactly(succession(cluster, 2));
            }
        }
    }
}
