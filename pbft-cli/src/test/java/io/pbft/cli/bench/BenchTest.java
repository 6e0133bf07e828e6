package io.pbft.cli.bench;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.client.ClientConfig;
import io.pbft.client.NotSentException;
import io.pbft.client.ReadMode;
import io.pbft.replica.server.NewCluster;
import java.nio.file.Path;
import java.time.Duration;
import java.util.AbstractList;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BenchTest {
    @Test
    void noFurtherClientsStartWhileTheFirstGroupCannotConnect(@TempDir Path dir) {
        NewCluster.local(4).in(dir);
        ClientConfig identity = ClientConfig.fromDirectory(dir, 0).withDeadline(Duration.ofMillis(50));
        BitSet started = new BitSet();
        List<ClientConfig> identities = new AbstractList<>() {
            @Override
            public ClientConfig get(int index) {
                started.set(index);
                return identity;
            }

            @Override
            public int size() {
                return 40;
            }
        };
        Bench.Plan plan = new Bench.Plan(1, 0, 0, 0, ReadMode.FAST, 0, 0, 1, Optional.empty(), false);

        try (Bench bench = new Bench(new ClusterDirectory(dir), identity.cluster(), identities, plan, line -> {})) {
            assertThatThrownBy(bench::run).isInstanceOf(NotSentException.class);
        }
        assertThat(started.cardinality()).isEqualTo(16);
    }
}
