package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.client.discovery.EraDiscovery;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.replica.server.ReplicaFolder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Replaces Delta's keys. The other organizations make each change, so Delta's directory falls behind. */
@Tag("slow")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class KeyReplacementTest {
    @AutoClose
    private FourFounders cluster;

    private Consortium orgs;

    @BeforeEach
    void found(@TempDir Path temp) throws Exception {
        cluster = new FourFounders(temp);
        orgs = cluster.orgs;
    }

    private String newKey(String machine) throws Exception {
        return orgs.run(machine, "key generate");
    }

    @Test
    void approvalAndOperatorKeysAreReplacedAloneAndTogether() throws Exception {
        cluster.stop(3);
        String misassigned = newKey("delta");
        Bytes oldApproval = KeyFiles.readPrivate(orgs.dir("delta").resolve("approval/key.pem"));
        Bytes oldOperator = KeyFiles.readPrivate(orgs.dir("delta").resolve("operator/key.pem"));
        ClusterConfig oldConfig = cluster.config("delta");
        assertThat(orgs.fail("delta", "key install")).contains("nothing to install");

        cluster.pass("org rotate delta --approval-key " + newKey("delta"));
        assertThat(orgs.run("delta", "key install")).isEqualTo("approval");

        cluster.passWith("delta", "org rotate delta --operator-key " + newKey("delta"));
        assertThat(orgs.run("delta", "key install")).isEqualTo("operator");

        cluster.passWith(
                "delta", "org rotate delta --operator-key " + newKey("delta") + " --approval-key " + newKey("delta"));
        assertThat(orgs.run("delta", "key install operator").lines()).containsExactly("approval", "operator");

        cluster.passWith("delta", "org rotate cedar --approval-key " + misassigned);
        assertThat(orgs.fail("delta", "key install")).contains("nothing to install");

        Path file = orgs.propose("delta", "limit 1GiB");
        byte[] payload =
                TextBlock.read(file, TextBlock.Kind.PROPOSAL, Proposal::decode).signingPayload();
        Signer retired = new Ed25519().signer(oldApproval);
        Path outdated = orgs.mail(Documents.approval(payload, new Approval(retired.publicKey(), retired.sign(payload)))
                .format());
        cluster.awaitCharter("birch");
        cluster.awaitCharter("cedar");
        assertThat(orgs.fail(
                        "acme", "proposal submit", file, outdated, orgs.approve("proposal", file, "acme", "birch")))
                .contains("not the current approval key");
        assertRejected(Administrators.FIRST_ID + 3, oldOperator, oldConfig);
        orgs.pass(file, "delta", "acme", "birch");
    }

    /** Replicas prove later eras only to keys that they accept. */
    private static void assertRejected(int client, Bytes key, ClusterConfig outdated) {
        assertThat(EraDiscovery.newestConfig(outdated, client, key)).isEqualTo(outdated);
    }

    @Test
    void organizationThatLostItsDirectoryReplacesAllKeys() throws Exception {
        cluster.pass("client add --accept-risks --org delta --public-key " + newKey("delta"));
        orgs.run("rebuilt", "genesis install", cluster.genesis);
        String clientKey = newKey("rebuilt");
        cluster.pass("key rotate client-0 --public-key " + clientKey);
        cluster.pass("org rotate delta --operator-key " + newKey("rebuilt") + " --approval-key " + newKey("rebuilt"));
        // The old replica keeps running, as it would for a thief.
        Path replacement =
                cluster.pass("member replace 3 --port " + cluster.ports.get(4) + " --public-key " + newKey("rebuilt"));

        assertThat(orgs.run("rebuilt", "key install").lines()).containsExactly("approval", "operator");
        assertThat(orgs.fail("rebuilt", "key install client-0")).contains("--public-key");
        orgs.run("rebuilt", "key install client-0 --public-key " + clientKey);
        orgs.run("rebuilt", "org join", replacement);
        cluster.start("rebuilt", 4);

        assertThat(orgs.run("rebuilt", "member wait")).contains("[0, 1, 2, 4]");
        orgs.run("rebuilt", "put key value");
        cluster.passWith("rebuilt", "limit 1GiB");
    }

    @Test
    void clientKeyIsReplacedAfterALossAndAfterATheft() throws Exception {
        orgs.run("shop", "genesis install", cluster.genesis);
        cluster.pass("client add --accept-risks --org delta --public-key " + newKey("shop"));
        orgs.run("shop", "key install client-0");
        Path key = orgs.dir("shop").resolve("client-0/key.pem");

        Files.delete(key);
        cluster.pass("key rotate client-0 --public-key " + newKey("shop"));
        orgs.run("shop", "key install client-0");
        assertThat(orgs.run("shop", "incr counter")).isEqualTo("1");

        cluster.pass("key rotate client-0 --public-key " + newKey("shop"));
        orgs.fail("shop", "incr counter --timeout 1");
        assertThat(orgs.fail("shop", "key install client-0")).contains(key.toString(), "move it away");
        Files.move(key, key.resolveSibling("retired.pem"));
        orgs.run("shop", "key install client-0");
        assertThat(orgs.run("shop", "incr counter")).isEqualTo("2");
    }

    @Test
    void replicaKeyIsReplacedAfterATheftAndAfterALoss() throws Exception {
        cluster.pass("key rotate replica-3 --force --public-key " + orgs.run("delta", "key generate replica-3"));
        ReplicaFolder replica = ReplicaFolder.of(orgs.dir("delta"), 3);
        Eventually.holds("the replica switches to its next key", () -> !Files.exists(replica.nextKey()));

        cluster.stop(3);
        Files.delete(replica.key());
        cluster.pass("key rotate replica-3 --force --public-key " + newKey("delta"));
        assertThat(orgs.run("delta", "key install")).isEqualTo("replica-3");
        cluster.start("delta", 3);
        cluster.assertQuorumWithoutCedar();
    }

    @Test
    @Tag("long")
    void recoveryKeyIsReplacedAlthoughAnotherReplicaHasNoAgent() throws Exception {
        List<String> agents = new ArrayList<>();
        for (int id = 0; id < 4; id++) {
            agents.add("--agent=" + id + "=" + newAgent(id, "agent"));
        }
        cluster.pass("recover enable --period 1s --accept-risks", agents.toArray());
        Path replacement =
                cluster.pass("member replace 1 --port " + cluster.ports.get(4) + " --public-key " + newKey("birch"));
        orgs.run("birch", "org join", replacement);
        cluster.start("birch", 4);
        orgs.run("acme", "member wait");
        cluster.stop(3);

        cluster.pass("recover enable --agent 3=" + newAgent(3, "new-agent"));

        ClusterConfig before = cluster.config("acme");
        RecoveryPolicy policy = before.era().recovery();
        Eventually.holds(
                "a renewal is due",
                () -> System.currentTimeMillis()
                        > policy.nextRenewalMillis(policy.agent(3).orElseThrow()));
        orgs.run("acme", "config");
        String recover = "recover run --once --stop true --start true --id 3 --agent-dir";
        assertThat(orgs.fail("delta", recover, orgs.home("delta").resolve("agent")))
                .containsPattern("not registered|no fault margin");
        orgs.run("delta", recover, orgs.home("delta").resolve("new-agent"));
        assertThat(cluster.config("delta").replica(3)).isNotEqualTo(before.replica(3));
        cluster.start("delta", 3);
        cluster.assertQuorumWithoutCedar();
    }

    private String newAgent(int id, String name) throws Exception {
        String org = FourFounders.NAMES.get(id);
        Path agent = orgs.home(org).resolve(name);
        String key = orgs.run(org, "recover init --id " + id, "--agent-dir", agent);
        Files.writeString(
                agent.resolve("program.sha256"),
                Digest.of(Bytes.utf8("program")).toHex() + "  " + orgs.mail("program"));
        return key;
    }
}
