package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.PublicPack;
import io.pbft.cli.cluster.ReplicaPack;
import io.pbft.cli.cluster.UnassignedKeyStore;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.support.Exit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Keys that are generated on their own machines, and packs without a private key. No replica runs here. */
class KeyGenerationTest {
    private static final String GUARDS_PASSED = "pbft: --scrub-hours: expected 0 to";

    @TempDir
    private Path temp;

    @Test
    void packInstallsTheKeyOnlyOnTheMachineThatGeneratedIt() throws IOException {
        Path pem = temp.resolve("public.pem");
        String key = generate("m0", "--out", pem);
        assertThat(init(pem, generate("m1"), generate("m2"), generate("m3")).exit())
                .isZero();
        Path pack = folder("operator").publicPackFile(0);
        assertThat(Files.readString(pack)).doesNotContain("PRIVATE");
        assertThat(folder("operator").replicaDirectory(0)).doesNotExist();

        assertThatThrownBy(() -> ReplicaPack.unpackIfAbsent(pack, folder("m1")))
                .hasMessageContaining("was not generated in");
        assertThat(folder("m1").replicaDirectory(0)).doesNotExist();

        CommandRun provisioned =
                CommandRun.of("provision", "--dir", folder("m0").path(), "--pack", pack, "--first-start");
        assertThat(provisioned.out()).contains("replica 0 for its first start");
        Path replica = folder("m0").replicaDirectory(0);
        assertThat(UnassignedKeyStore.publicKeyOf(replica.resolve("key.pem"))).hasToString(key);
        assertThat(replica.resolve("cluster.first.json")).exists();
        assertThat(temp.resolve("m0/new-keys")).isEmptyDirectory();

        // A replica that has run must never look new again, or it could vote twice.
        Files.delete(replica.resolve("never-started"));
        assertThat(ReplicaPack.unpackIfAbsent(pack, folder("m0"))).isZero();
        assertThat(replica.resolve("never-started")).doesNotExist();
    }

    @Test
    void strictReplicaRejectsThePackOfANewCluster() throws IOException {
        ClusterDirectory machine = folder("m0");
        Path first = createCluster("first");
        ReplicaPack.unpackIfAbsent(first, machine);
        Path second = createCluster("second");

        CommandRun refused = startStrictly(second);
        assertThat(refused.err()).contains(second + " is ignored", "a different cluster", "--accept-risks");
        assertThat(refused.exit()).isEqualTo(Exit.USAGE);

        Files.delete(machine.configFile());
        assertThat(startStrictly(second).err()).contains("lacks this replica");

        Files.move(machine.replicaDirectory(0), temp.resolve("old"));
        assertThat(startStrictly(second).err()).startsWith(GUARDS_PASSED);

        // A unit may still name the used pack of the former cluster.
        assertThat(startStrictly(first).err()).startsWith(GUARDS_PASSED);
        List<String> notes = new ArrayList<>();
        ReplicaPack.checkMatches(first, machine, risk -> {}, notes::add);
        assertThat(notes).singleElement().asString().contains("a different cluster");
    }

    @Test
    void packOfTheSameClusterWorksInAnyEraUnlessItNamesANewKey() throws IOException {
        ClusterDirectory machine = folder("m0");
        Path original = createCluster("first");
        ReplicaPack.unpackIfAbsent(original, machine);
        ClusterConfig first = machine.readNewestConfig();
        CheckpointCertificate boundary = new CheckpointCertificate(256, Digest.ZERO, List.of());
        Era era = new Era(1, Digest.ZERO, boundary, first.era().members(), 0);
        ClusterConfig later = new ClusterConfig(
                first.clusterId(), first.replicas(), first.clients(), first.parameters(), first.administrators(), era);
        Path pack = temp.resolve("later.pack");
        PublicPack.write(pack, later, later.replicas().get(0));

        List<String> messages = new ArrayList<>();
        assertThat(startStrictly(pack).err()).startsWith(GUARDS_PASSED);
        ReplicaPack.checkMatches(pack, machine, messages::add, messages::add);
        machine.replaceConfig(later);
        ReplicaPack.checkMatches(original, machine, messages::add, messages::add);
        assertThat(messages).isEmpty();

        PublicKey key = new UnassignedKeyStore(machine.path()).generate();
        PublicPack.write(pack, later, new ClusterConfig.ReplicaInfo(0, "127.0.0.1", 1, key));
        assertThat(startStrictly(pack).err()).contains("an earlier replica with this ID", "--accept-risks");
    }

    /** Returns the pack for machine m0. */
    private Path createCluster(String name) {
        List<Object> words = new ArrayList<>(List.of("init", "--dir", temp.resolve(name)));
        for (String machine : List.of("m0", "m1", "m2", "m3")) {
            words.addAll(List.of("--public-key", generate(machine)));
        }
        ClusterFixture.run(words.toArray());
        return folder(name).publicPackFile(0);
    }

    /** The invalid option ends the command after its guards, and before it starts a server. */
    private CommandRun startStrictly(Path pack) {
        return CommandRun.of("replica", "--strict", "--dir", temp.resolve("m0"), "--pack", pack, "--scrub-hours=-1");
    }

    @Test
    void initRejectsUnusableKeysBeforeItCreatesAnything() {
        String a = generate("a");
        String b = generate("b");
        String c = generate("c");
        assertThat(init(a, b, c).err()).contains("each of the 4 replicas, found 3");
        assertThat(init(a, b, c, c).err()).contains("duplicates");
        assertThat(init(a, b, c, c.substring(1)).err()).contains("64 hexadecimal digits");
        assertThat(init(a, b, c, "0".repeat(64)).err()).contains("not a valid Ed25519 public key");
        assertThat(init(a, b, c, temp.resolve("a/new-keys/" + a + ".pem")).err())
                .contains("this is a private key");
        assertThat(temp.resolve("operator")).doesNotExist();
    }

    @Test
    void nextReplicaKeyIsGeneratedOnce() {
        assertThat(init().exit()).isZero();
        assertThat(generate("operator", "replica-1")).isEqualTo(generate("operator", "replica-1"));
        assertThat(CommandRun.of("key", "generate", "--dir", temp, "replica-1").err())
                .contains("on the replica's machine");
    }

    @Test
    void installLeavesAnUnregisteredKeyInPlace() {
        assertThat(init().exit()).isZero();
        String key = generate("operator");
        CommandRun install = CommandRun.of("key", "install", "--dir", temp.resolve("operator"));
        assertThat(install.exit()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(temp.resolve("operator/new-keys/" + key + ".pem")).exists();
    }

    private ClusterDirectory folder(String machine) {
        return new ClusterDirectory(temp.resolve(machine));
    }

    private String generate(String machine, Object... more) {
        List<Object> words = new ArrayList<>(List.of("key", "generate", "--dir", temp.resolve(machine)));
        words.addAll(List.of(more));
        CommandRun run = CommandRun.of(words.toArray());
        assertThat(run.exit()).as(run.err()).isZero();
        return run.out().strip();
    }

    private CommandRun init(Object... keys) {
        List<Object> words = new ArrayList<>(List.of("init", "--dir", temp.resolve("operator")));
        for (Object key : keys) {
            words.addAll(List.of("--public-key", key));
        }
        return CommandRun.of(words.toArray());
    }
}
