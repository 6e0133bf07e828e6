package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.PbftProcess;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.ReplicaPack;
import java.nio.file.Path;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Expels an organization whose replica is off, and admits a newcomer in its place. */
@Tag("slow")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class ExpulsionTest {
    @AutoClose
    private FourFounders cluster;

    private Consortium orgs;

    @BeforeEach
    void found(@TempDir Path temp) throws Exception {
        cluster = new FourFounders(temp);
        orgs = cluster.orgs;
    }

    private String spareReplica(String org) throws Exception {
        return " --host 127.0.0.1 --port " + cluster.ports.get(4) + " --public-key " + orgs.run(org, "key generate");
    }

    private void join(String org, Path proposal) throws Exception {
        orgs.run(org, "org join", proposal);
        cluster.start(org, 4);
        assertThat(orgs.run("acme", "member wait")).contains("[0, 1, 2, 4]");
    }

    @Test
    void oneProposalExpelsASilentMemberAndReplacesItsReplica() throws Exception {
        cluster.stop(3);
        assertThat(orgs.fail("acme", "org expel delta --propose", orgs.newMail()))
                .contains("--host, --port and --public-key", "--admit");
        assertThat(orgs.fail("acme", "org expel delta --org birch --propose", orgs.newMail()))
                .contains("--host");

        Path expulsion =
                cluster.pass("org expel delta --threshold 2 --org birch --accept-risks" + spareReplica("birch"));

        assertThat(orgs.run("cedar", "proposal show", expulsion))
                .contains("Add replica 4 of birch", "all others must trust it", "no quorum without birch");
        join("birch", expulsion);
        assertThat(cluster.config("acme").charter().organization("delta")).isEmpty();
        assertThat(orgs.fail("acme", "org expel birch --propose", orgs.newMail()))
                .contains("pbft member replace");
    }

    @Test
    void rejectedAdditionAdvisesAReplacementThatWorks() throws Exception {
        cluster.stop(3);
        String spare = spareReplica("acme");
        Path addition = orgs.propose("acme", "member add --accept-risks" + spare);
        assertThat(orgs.fail(
                        "acme",
                        "proposal submit --accept-risks",
                        addition,
                        orgs.approve("proposal", addition, "acme", "birch", "cedar")))
                .contains("replicas [3]", "pbft member replace");

        join("acme", cluster.pass("member replace 3 --accept-risks --org acme" + spare));
        cluster.pass("org expel delta --threshold 2");

        assertThat(cluster.config("acme").charter().organization("delta")).isEmpty();
    }

    @Test
    void newcomerJoinsFromTheGenesisWithTheNameAddressAndIdsOfAnExpelledFounder() throws Exception {
        cluster.stop(3);
        join("erie", cluster.pass("org expel delta --admit", newcomer("erie", "erie", 4)));
        Path descriptor = newcomer("heir", "delta", 3, "--public-key", orgs.run("machine", "key generate"));
        Path admission = orgs.propose("acme", "org admit", descriptor);
        orgs.run("heir", "org join", admission);
        ReplicaPack.unpackIfAbsent(
                new ClusterDirectory(orgs.dir("heir")).publicPackFile(3), new ClusterDirectory(orgs.dir("machine")));
        assertThatThrownBy(() -> cluster.start("machine", 3)).hasMessageContaining("has been submitted");
        cluster.awaitCharter("birch");
        cluster.awaitCharter("cedar");
        orgs.pass(admission, "acme", "birch", "cedar");

        cluster.start("machine", 3);

        assertThat(orgs.run("heir", "member wait")).contains("[0, 1, 2, 3, 4]");
        assertThat(cluster.config("heir")
                        .charter()
                        .organization("delta")
                        .orElseThrow()
                        .id())
                .isEqualTo(3);
        cluster.stop(3);
        cluster.start("machine", 3);
        cluster.assertQuorumWithoutCedar();
    }

    private Path newcomer(String machine, String name, int port, Object... options) throws Exception {
        orgs.run(machine, "genesis install", cluster.genesis);
        return orgs.mail(orgs.run(
                machine, "org create --name " + name + " --replica 127.0.0.1:" + cluster.ports.get(port), options));
    }
}
