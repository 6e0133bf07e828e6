package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.net.FreePorts;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Proposes a replica's new key to real replicas in this process. */
@Tag("slow")
class ReplicaKeyProposalTest {
    private static final String[] FOUNDERS = {"acme", "birch", "cedar", "delta"};

    private final List<ReplicaServer> servers = new ArrayList<>();

    @AfterEach
    void stop() {
        servers.forEach(ReplicaServer::close);
    }

    @Test
    void proposalNeedsAKeyThatTheReplicaHasUnlessForced(@TempDir Path temp) throws Exception {
        Consortium orgs = new Consortium(temp);
        List<Path> descriptors = new ArrayList<>();
        for (int port : FreePorts.reserveOn("127.0.0.1", FOUNDERS.length)) {
            descriptors.add(orgs.create(FOUNDERS[descriptors.size()], port, Consortium.Custody.FILE));
        }
        Path genesis = orgs.mail(orgs.run("acme", "genesis build --threshold 3", descriptors));
        List<Path> approvals = orgs.approve("genesis", genesis, FOUNDERS);
        for (String org : FOUNDERS) {
            orgs.run(org, "genesis install", genesis, approvals);
            servers.add(ReplicaServer.fromDirectory(orgs.dir(org), servers.size(), new KvStateMachine()));
        }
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
