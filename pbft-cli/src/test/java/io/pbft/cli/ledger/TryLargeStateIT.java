package io.pbft.cli.ledger;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.NewCluster;
import io.pbft.support.Exit;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class TryLargeStateIT {
    private static final int HEAP_MIB = 128;

    @TempDir
    private Path temp;

    @Test
    void stateMayExceedTheHeapButTheWritesOfAMigrationMayNot() throws Exception {
        Path dir = temp.resolve("cluster");
        ClusterConfig config = NewCluster.local(4).in(dir);
        try (Replicas replicas = new Replicas();
                PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            replicas.startFour(dir, () -> BuiltInServices.of(config).with("notes", new TrialJars.Notes()));
            long last = IntStream.range(0, 4 * (HEAP_MIB + 8))
                    .mapToObj(i -> client.submit(TrialJars.request("notes", "large" + i)))
                    .toList()
                    .stream()
                    .mapToLong(reply -> PbftClient.await(reply).seq())
                    .max()
                    .orElseThrow();
            replicas.awaitExecuted(0, last);
            run("backup", "--dir", dir, temp.resolve("backup"));
        }
        assertThat(Files.size(temp.resolve("backup"))).isGreaterThan(HEAP_MIB << 20);

        PbftProcess.Result reads = attempt(TrialJars.ReadsAll.class);
        assertThat(reads.exit()).as(reads.toString()).isEqualTo(Exit.OK);
        PbftProcess.Result writes = attempt(TrialJars.RewritesAll.class);
        assertThat(writes.exit()).as(writes.toString()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(writes.out()).contains("exhausted the heap");
    }

    private PbftProcess.Result attempt(Class<? extends TrialJars.Notes> provider) throws Exception {
        try (PbftProcess process = PbftProcess.startAfter(
                "export JAVA_TOOL_OPTIONS=-Xmx" + HEAP_MIB + "m",
                "service",
                "try",
                TrialJars.pinned(temp, provider, "notes", 2),
                "--backup=" + temp.resolve("backup"),
                "--config=" + temp.resolve("cluster/cluster.json"),
                "--work-dir=" + temp,
                // By default, the work limits stop the migration before it exhausts this heap.
                "--max-steps=100000000",
                "--max-pause=" + Integer.MAX_VALUE)) {
            return process.result();
        }
    }
}
