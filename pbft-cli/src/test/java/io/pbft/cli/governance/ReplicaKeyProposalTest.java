package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Proposes a replica's new key to real replicas in this process. */
@Tag("slow")
class ReplicaKeyProposalTest {
    private static final String[] FOUNDERS = {"acme", "birch", "cedar", "delta"};

    @AutoClose
    private FourFounders cluster;

    @Test
    void proposalNeedsAKeyThatTheReplicaHasUnlessForced(@TempDir Path temp) throws Exception {
        cluster = new FourFounders(temp, "--threshold 3");
        Consortium orgs = cluster.orgs;
        String rotate = "key rotate replica-3 --public-key ";
        String otherKey = orgs.run("acme", "key generate");
        Path file = orgs.newMail();

        assertThat(orgs.fail("acme", rotate + otherKey, "--propose", file))
                .contains("replica 3 does not report this key as its next key");
        assertThat(file).doesNotExist();
        Path forced = orgs.propose("acme", rotate + otherKey, "--force");
        assertThat(orgs.fail("acme", "proposal submit --strict", forced, orgs.approve("proposal", forced, FOUNDERS)))
                .contains("Replica 3 does not report the new key");
        assertThat(orgs.propose("acme", rotate + orgs.run("delta", "key generate replica-3")))
                .exists();
    }
}
