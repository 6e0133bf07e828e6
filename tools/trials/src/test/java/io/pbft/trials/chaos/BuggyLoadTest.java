package io.pbft.trials.chaos;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.client.service.TypedClient;
import io.pbft.replica.service.PinnedJar;
import io.pbft.testing.TestCluster;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class BuggyLoadTest {
    @Test
    void loadAcceptsContainedBugsButNotAnUnexplainedIncrement(@TempDir Path directory) throws Exception {
        Path jar = directory.resolve("buggy.jar");
        ClusterRepair.writeJar(jar, 1, List.of());
        try (TestCluster cluster = TestCluster.ofJars(PinnedJar.read(jar)).start()) {
            TypedClient service = new TypedClient(cluster.client(), BuggyService.NAME);
            BuggyLoad load = new BuggyLoad();
            do {
                assertThat(load.step(service)).isTrue();
            } while (!load.hasContainedEveryBug());
            assertThat(load.describe()).startsWith("6 contained");

            service.call(new BuggyService.Increment(BuggyService.Bug.NONE));
            assertThatThrownBy(() -> load.step(service)).hasMessageContaining("counter went from 54 to 56");
        }
    }
}
