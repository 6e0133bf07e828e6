package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.protocol.ClusterConfig;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Raises the parameters beyond the heap of replica 3, which is the only replica that needs a process. */
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class SmallHeapIT {
    private static final String WARNING = "Replica 3 may run out of memory";

    @TempDir
    private Path dir;

    @Test
    void commandWarnsBeforeTheChangeAndTheReplicaAfterIt() throws Exception {
        ClusterConfig cluster = ClusterFixture.create(dir, 1);
        try (Replicas replicas = new Replicas();
                PbftProcess small = startWithSmallHeap(dir)) {
            for (int id = 0; id < 3; id++) {
                replicas.start(dir, id, BuiltInServices.of(cluster));
            }
            small.awaitErr(line -> line.contains("replica 3 serves"));
            assertThat(small.err()).doesNotContain(WARNING);

            CommandRun strict = raiseParameters("--strict");
            assertThat(strict.err()).contains(WARNING, "Nothing was changed");
            assertThat(strict.exit()).isOne();

            assertThat(raiseParameters("--accept-risks").exit()).isZero();
            small.awaitErr(line -> line.contains(WARNING));
        }
    }

    private CommandRun raiseParameters(String option) {
        return CommandRun.of("params", "set", "--dir", dir, option, "checkpointInterval=256", "window=1024");
    }

    @Test
    void proposerAndSubmitterAreWarned() throws Exception {
        try (FourFounders cluster = new FourFounders(dir)) {
            Consortium orgs = cluster.orgs;
            cluster.stop(3);
            try (PbftProcess small = startWithSmallHeap(orgs.dir("delta"))) {
                small.awaitErr(line -> line.contains("replica 3 serves"));
                String change = "params set checkpointInterval=256 window=1024";

                assertThat(orgs.fail("acme", change, "--propose", dir.resolve("refused")))
                        .contains(WARNING);
                Path proposal = orgs.propose("acme", change + " --accept-risks");
                List<Path> approvals = orgs.approve("proposal", proposal, "acme", "birch", "cedar");
                assertThat(orgs.fail("acme", "proposal submit", proposal, approvals))
                        .contains(WARNING);
            }
        }
    }

    private static PbftProcess startWithSmallHeap(Path dir) throws IOException {
        return PbftProcess.startAfter(
                "export JAVA_TOOL_OPTIONS=-Xmx320m", "replica", "--dir", dir, "--id", 3, "--allow-service-change");
    }
}
