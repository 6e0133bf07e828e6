package io.pbft.cli.container;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.CommandRun;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.ReplicaPack;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.config.SharedFiles;
import io.pbft.replica.server.files.DirectoryMarkers;
import io.pbft.support.Exit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the files that {@code pbft init} writes for containers, and the provisioning of volumes from them. */
class ContainerFilesTest {
    @TempDir
    private Path temp;

    @Test
    void eachKubernetesSecretProvisionsOnlyItsOwnReplica() throws IOException {
        Path dir = init("--kubernetes", "bank", "--replicas", "7");
        ClusterConfig cluster = new ClusterDirectory(dir).readNewestConfig();
        Path manifests = dir.resolve("kubernetes");
        assertThat(manifests.resolve("cluster.yaml")).content().contains("minAvailable: 5");
        assertThat(Files.getPosixFilePermissions(manifests)).isEqualTo(PosixFilePermissions.fromString("rwx------"));
        for (ClusterConfig.ReplicaInfo replica : cluster.replicas()) {
            int id = replica.id();
            assertThat(replica.address()).isEqualTo("pbft-" + id + "-0.pbft.bank.svc:7000");
            assertThat(dir.resolve("replica-" + id)).doesNotExist();
            assertThat(manifests.resolve("replica-" + id + ".yaml"))
                    .content()
                    .containsOnlyOnce("secretName:")
                    .contains("secretName: pbft-" + id + ",");

            String secret = Files.readString(manifests.resolve("secrets/replica-" + id + ".yaml"));
            byte[] content = Base64.getDecoder()
                    .decode(secret.substring(secret.indexOf("pack: ") + 6).strip());
            Path pack = Files.write(temp.resolve("pack"), content);
            assertThat(pack).content().containsOnlyOnce("BEGIN PRIVATE KEY");
            Path volume = temp.resolve("volume-" + id);
            assertThat(provisionOffline(volume, pack, true)).isEqualTo(id);
            ReplicaFolder folder = ReplicaFolder.of(volume, id);
            assertThat(DirectoryMarkers.hasNeverStarted(folder)).isTrue();
            assertThat(new Ed25519().signer(KeyFiles.readPrivate(folder.key())).publicKey())
                    .isEqualTo(replica.publicKey());
            assertThat(pack).hasBinaryContent(content);
        }
    }

    @ParameterizedTest
    @CsvSource({"--compose", "--kubernetes=bank"})
    void deploymentKeepsTheLedgerAndTheOtherChoices(String target) {
        Path dir = init(target, "--ledger", "--clients", "3", "--services", "kv,zookeeper,etcd");
        ClusterConfig cluster = new ClusterDirectory(dir).readNewestConfig();
        assertThat(cluster.parameters().hasLedger()).isTrue();
        assertThat(cluster.clients()).hasSize(3);
        assertThat(ClusterIds.initialServices(cluster.clusterId()).disabled()).containsExactly(BuiltInService.GUEST);
    }

    /** The cluster's DNS server and the JVM each cache an address for 30 seconds, and redialling takes up to 7. */
    @Test
    void podIsReadyOnlyAfterItsOldAddressHasExpired() {
        assertThat(init("--kubernetes", "bank").resolve("kubernetes/replica-0.yaml"))
                .content()
                .containsPattern("readinessProbe:\\s+httpGet: .*\\s+initialDelaySeconds: 70\n");
    }

    /** "docker compose up --wait" fails as soon as a container is unhealthy. */
    @Test
    void startingContainerHasTimeToVerifyALargeState() {
        assertThat(init("--compose").resolve("compose/compose.yaml")).content().contains("\n    start_period: 24h\n");
    }

    @Test
    void mountedPackNeverAllowsAFirstStartByItself() {
        Path pack = init("--compose").resolve("compose/secrets/replica-1.pack");
        CommandRun run =
                CommandRun.of("replica", "--dir", temp.resolve("empty"), "--pack", pack, "--listen", "127.0.0.1");
        assertThat(run.exit()).isEqualTo(Exit.USAGE);
        assertThat(run.err()).contains("may have lost its votes");
    }

    @Test
    void rejoiningVolumeCannotBeTurnedIntoANewOne() {
        Path pack = init("--compose").resolve("compose/secrets/replica-1.pack");
        Path volume = temp.resolve("volume");
        assertThat(CommandRun.of("provision", "--dir", volume, "--pack", pack).err())
                .contains("either --first-start or --rejoin");
        assertThat(provisionOffline(volume, pack, false)).isEqualTo(1);

        assertThat(provision(volume, pack, "--first-start").err()).contains("already contains data");
        ReplicaFolder folder = ReplicaFolder.of(volume, 1);
        assertThat(DirectoryMarkers.hasNeverStarted(folder)).isFalse();
        assertThat(folder.rejoining()).exists();
    }

    @ParameterizedTest
    @CsvSource({
        "--compose, requires --image",
        "--image pbft:1, requires --compose or --kubernetes",
        "--compose --image pbft\":1, expected a reference",
        "--kubernetes My_Namespace --image pbft:1, expected a namespace",
        "--compose --kubernetes bank --image pbft:1, cannot be combined",
        "--compose --base-port 9000 --image pbft:1, cannot be combined"
    })
    void invalidOptionsCreateNothing(String options, String reason) {
        List<String> words = new ArrayList<>(List.of("init", "--dir", temp + "/cluster"));
        words.addAll(List.of(options.split(" ")));
        CommandRun run = CommandRun.of(words.toArray());
        assertThat(run.exit()).isEqualTo(Exit.USAGE);
        assertThat(run.err()).contains(reason);
        assertThat(temp).isEmptyDirectory();
    }

    private Path init(String... options) {
        Path dir = temp.resolve("cluster");
        List<String> words = new ArrayList<>(List.of("init", "--dir", dir.toString(), "--image", "example.com/pbft:1"));
        words.addAll(List.of(options));
        CommandRun run = CommandRun.of(words.toArray());
        assertThat(run.exit()).as(run.err()).isZero();
        assertThat(run.out()).contains("pbft provision --first-start");
        return dir;
    }

    /** Omits the command's query of the peers, whose host names exist only in a deployment. */
    private static int provisionOffline(Path volume, Path pack, boolean firstStart) {
        return ReplicaPack.provision(
                pack, new ClusterDirectory(volume), null, firstStart, (_, _, _, _) -> SharedFiles.NONE);
    }

    private static CommandRun provision(Path volume, Path pack, String mode) {
        return CommandRun.of("provision", "--dir", volume, "--pack", pack, mode);
    }
}
