package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Proposal;
import io.pbft.support.text.Json;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Readmits the expelled organization West, which runs no replica, with the commands. */
@Tag("slow")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class ReturningMemberTest {
    private static final String USED = "is or was already in use";

    @AutoClose
    private FourFounders cluster;

    private Consortium orgs;
    private Path genesis;

    @BeforeEach
    void found(@TempDir Path temp) throws Exception {
        cluster = new FourFounders(temp);
        orgs = cluster.orgs;
        genesis = Files.copy(orgs.dir("birch").resolve("cluster.json"), temp.resolve("genesis.json"));
    }

    @Test
    void memberReturnsWithNewKeysAndRegainsItsIdentityByAVote() throws Exception {
        Path earlier = orgs.mail(orgs.run("west", "org create --name west"));
        PublicKey revoked = ClusterDirectory.placeholderKey();
        cluster.pass("org admit", earlier);
        cluster.pass("client add --accept-risks --org west --public-key " + revoked);
        cluster.pass("org expel west");
        cluster.awaitCharter("birch");
        orgs.run("birch", "config");
        assertUsedKeysAreRefused(earlier, revoked);

        Path later = orgs.mail(orgs.run("returned", "org create --name west"));
        assertThat(orgs.run("acme", "org admit", later, "--propose", orgs.newMail()))
                .contains("see west as west.2");
        Path admission = cluster.pass("org admit", later);
        cluster.awaitCharter("birch");
        assertThat(orgs.run("birch", "config")).containsPattern("Organization west\\s+identity +west.2");
        assertThat(orgs.fail("acme", "org restore-identity west.3 --propose", orgs.newMail()))
                .contains("no member has had the identity west.3");
        assertThat(orgs.run("acme", "proposal status", admission)).startsWith("executed");

        Path restoration = orgs.propose("acme", "org restore-identity west --strict");
        assertThat(orgs.run("birch", "proposal show", restoration).replaceAll("\\s+", " "))
                .contains(
                        "before west.2 after west hands over all assets", "records for west to all", "Nothing proves");
        cluster.awaitCharter("cedar");
        orgs.run("cedar", "config");
        orgs.pass(restoration, "acme", "birch", "cedar");
        assertThat(Json.parse(orgs.run("birch", "config --json"))
                        .at("/identities/west")
                        .asText())
                .isEqualTo("west");
        assertAuditorReplaysTheRestoration();

        // Cedar's saved identities precede the restoration, which has not changed the charter.
        assertThat(orgs.run("cedar", "proposal show", orgs.propose("acme", "org restore-identity west.2"))
                        .replaceAll("\\s+", " "))
                .contains("Do not rely on that")
                .doesNotContain("would fail", "(unchanged)");

        cluster.pass("client add --accept-risks --org west --public-key " + ClusterDirectory.placeholderKey());
        assertThat(orgs.fail("acme", "org restore-identity west.2 --strict --propose", orgs.newMail()))
                .contains("west already has clients");
    }

    private void assertAuditorReplaysTheRestoration() throws Exception {
        Path ledger = orgs.dir("birch").resolve("replica-1/ledger");
        // These requests lead to a checkpoint, whose head covers the restoration.
        orgs.run("birch", "config");
        Eventually.holds(
                "the ledger has the restoration",
                () -> CommandRun.of("ledger", "show", ledger, "--genesis", genesis, "--all")
                        .out()
                        .contains("RestoreIdentity"));
        CommandRun replay = CommandRun.of("ledger", "replay", ledger, "--genesis", genesis);
        assertThat(replay.out()).as(replay.err()).contains("All outcomes match");
    }

    private void assertUsedKeysAreRefused(Path earlier, PublicKey revoked) throws Exception {
        PublicKey retired = Documents.descriptor(earlier).operatorKey();
        for (String command : List.of(
                "org admit " + earlier,
                "org rotate acme --operator-key " + revoked,
                "member add --host 127.0.0.1 --port 1 --public-key " + retired,
                "client add --public-key " + retired,
                "client add --public-key " + revoked)) {
            Path file = orgs.newMail();
            assertThat(orgs.fail("acme", command + " --propose", file)).contains(USED);
            assertThat(file).doesNotExist();
        }

        // Release 0.5.0 writes such proposals.
        ClusterConfig now = cluster.config("birch");
        Action twice = addClient(ClusterDirectory.placeholderKey());
        for (List<Action> actions : List.of(
                Documents.descriptor(earlier).admission(now), List.of(addClient(revoked)), List.of(twice, twice))) {
            Proposal proposal = new Proposal(
                    now.clusterId(), now.charter().id(), 1, System.currentTimeMillis() + 3_600_000, actions);
            Path file = orgs.mail(new TextBlock(TextBlock.Kind.PROPOSAL, proposal.encode()).format());
            assertThat(orgs.run("birch", "proposal show", file)).contains("will fail", USED);
            assertThat(orgs.fail("birch", "proposal approve", file)).contains("cannot sign this file, because the key");
        }
    }

    private static Action addClient(PublicKey key) {
        return new Action.AddClient(new ClientRecord(key, "", "acme", Rights.ALL), 0);
    }
}
