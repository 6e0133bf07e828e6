package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.cluster.ClusterDirectory;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Approves harmful settings, and then corrects them. */
@Tag("slow")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class CorrectionTest {
    @AutoClose
    private FourFounders cluster;

    private Consortium orgs;

    @BeforeEach
    void found(@TempDir Path temp) throws Exception {
        cluster = new FourFounders(temp);
        orgs = cluster.orgs;
    }

    @Test
    void smallestLimitsAreCorrected() throws Exception {
        cluster.pass("client add --accept-risks --public-key " + ClusterDirectory.placeholderKey());
        cluster.pass("limit 1 --accept-risks");
        Path change = orgs.propose(
                "acme",
                "params set resultBytesMax=1024 --accept-risks eventBytesMax=1"
                        + " batchBytesMax=1 batchOperationsMax=1 checkpointInterval=1 window=2 pipelineDepth=1");
        CommandRun submission = orgs.attempt(
                "acme",
                "proposal submit --accept-risks",
                change,
                orgs.approve("proposal", change, "acme", "birch", "cedar"));

        assertThat(orgs.fail("acme", "config")).contains("resultBytesMax=");
        cluster.pass("params set resultBytesMax=67108864 sessionWindow=1 sessionsPerClient=1");
        cluster.pass("params set sessionWindow=4096 sessionsPerClient=16");
        cluster.pass("limit none");

        assertThat(cluster.config("acme").parameters().sessionsPerClient()).isEqualTo(16);
        assertThat(submission.exit()).as(submission.err()).isZero();
        assertThat(submission.err()).contains("Warning: resultBytesMax=1024");
    }

    @Test
    void recoveryIsDisabledAfterAllKeysHaveExpired() throws Exception {
        cluster.pass(
                "recover enable --accept-risks --period 1s --key-lifetime 2s",
                IntStream.range(0, 4)
                        .mapToObj(id -> "--agent=" + id + "=" + ClusterDirectory.placeholderKey())
                        .toArray());
        Eventually.holds(
                "the keys expire",
                () -> cluster.config("acme").era().recovery().isKeyExpired(0, System.currentTimeMillis()));

        cluster.pass("recover disable");

        assertThat(cluster.config("acme").era().recovery().isEnabled()).isFalse();
    }

    @Test
    void correctionIsProposedAndApprovedWithoutAQuorum() throws Exception {
        cluster.stop(2);
        cluster.stop(3);
        Path file = orgs.newMail();
        assertThat(orgs.attempt("acme", "params set clockSkewMillis=30000 --propose", file)
                        .err())
                .contains("builds on era 0");
        List<Path> approvals = orgs.approve("proposal", file, "acme", "birch", "cedar");

        cluster.start("cedar", 2);
        orgs.run("acme", "proposal submit", file, approvals);

        assertThat(cluster.config("acme").parameters().clockSkewMillis()).isEqualTo(30_000);
    }
}
