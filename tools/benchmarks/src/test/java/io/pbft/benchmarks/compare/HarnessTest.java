package io.pbft.benchmarks.compare;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.benchmarks.Driver;
import io.pbft.benchmarks.floor.UnreplicatedDriver;
import io.pbft.benchmarks.floor.UnreplicatedServer;
import io.pbft.benchmarks.rival.RatisDriver;
import io.pbft.benchmarks.rival.RatisServer;
import io.pbft.cli.load.LoadGenerator;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import java.nio.file.Path;
import java.util.List;
import org.apache.ratis.server.RaftServer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Smoke tests for the parts of the comparison that can run in one process. */
class HarnessTest {
    private static final int OPERATIONS = 50;

    @TempDir
    private Path temp;

    @Test
    void theFloorServesManyClients() throws Exception {
        Services.initCluster(temp, 4, 2);
        ClusterConfig cluster = ClusterConfig.read(temp.resolve("cluster.json"), new Ed25519());
        try (UnreplicatedServer server = new UnreplicatedServer(cluster, temp.resolve("replica-0"));
                Driver driver = new UnreplicatedDriver(temp, 2)) {
            runSomeLoad(driver);
            assertThat(server.failure()).isNull();
        }
    }

    @Test
    void ratisServes() throws Exception {
        List<Integer> ports = Ports.reserveConsecutive(1);
        RaftServer server = RatisServer.start(0, ports, temp.resolve("server"));
        try (Driver driver = new RatisDriver(ports, 1)) {
            runSomeLoad(driver);
        } finally {
            server.close();
        }
    }

    private static void runSomeLoad(Driver driver) throws Exception {
        driver.prepare(4, 1);
        Bytes value = Bytes.wrap(new byte[10]);
        try (LoadGenerator load =
                new LoadGenerator(1, worker -> new LoadGenerator.PendingOperation(0, driver.put(worker, value)))) {
            load.beginMeasuring();
            load.startClosedLoop(4);
            while (load.completedCount() < OPERATIONS) {
                Thread.onSpinWait();
            }
            LoadGenerator.IntervalResult measured = load.endMeasuring();
            assertThat(measured.operations()).isGreaterThanOrEqualTo(OPERATIONS);
            assertThat(measured.errorCounts()).isEmpty();
        }
    }

    @Test
    void loadIsSteadyWhenThroughputStopsChanging() {
        assertThat(LoadCommand.isSteady(new long[] {0, 100, 200, 300, 400, 500, 600}))
                .isTrue();
        assertThat(LoadCommand.isSteady(new long[] {0, 100, 200, 300, 410, 520, 640}))
                .isFalse();
        assertThat(LoadCommand.isSteady(new long[] {0, 0, 0, 0, 0, 0, 0})).isFalse();
    }

    @Test
    void cellEncodingRoundTrips() {
        WorkloadCell cell = new WorkloadCell(WorkloadCell.Operation.FAST_READ, 1_024, 3, 300, 1234.5);
        assertThat(WorkloadCell.decode(cell.encode())).isEqualTo(cell);
        assertThatThrownBy(() -> new WorkloadCell(WorkloadCell.Operation.PUT, 0, 2, 1, 0))
                .hasMessageContaining("every client");
    }

    @Test
    void parsesVariantNames() {
        assertThat(PbftService.Variant.of("pbft"))
                .isEqualTo(new PbftService.Variant(4, false, false, 0, PbftService.Variant.EventMode.KEPT));
        assertThat(PbftService.Variant.of("pbft-liar"))
                .isEqualTo(new PbftService.Variant(4, true, false, 0, PbftService.Variant.EventMode.KEPT));
        assertThat(PbftService.Variant.of("pbft-n13-dead"))
                .isEqualTo(new PbftService.Variant(13, false, true, 0, PbftService.Variant.EventMode.KEPT));
        assertThat(PbftService.Variant.of("pbft-transfer"))
                .isEqualTo(new PbftService.Variant(4, false, false, 200, PbftService.Variant.EventMode.KEPT));
        assertThat(PbftService.Variant.of("pbft-transfer20"))
                .isEqualTo(new PbftService.Variant(4, false, false, 20, PbftService.Variant.EventMode.KEPT));
        assertThat(PbftService.Variant.of("pbft-followed"))
                .isEqualTo(new PbftService.Variant(4, false, false, 0, PbftService.Variant.EventMode.FOLLOWED));
        assertThat(PbftService.Variant.of("pbft-no-events"))
                .isEqualTo(new PbftService.Variant(4, false, false, 0, PbftService.Variant.EventMode.NONE));
        assertThatThrownBy(() -> PbftService.Variant.of("etcd")).hasMessageContaining("found etcd");
    }
}
