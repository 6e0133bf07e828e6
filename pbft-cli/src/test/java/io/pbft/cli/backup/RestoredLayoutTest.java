package io.pbft.cli.backup;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Replicas;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.ClusterDirectory.AdminLayout;
import io.pbft.cli.cluster.ClusterDirectory.Layout;
import io.pbft.cli.cluster.InitialStateFile;
import io.pbft.cli.cluster.ReplicaPack;
import io.pbft.cli.cluster.UnassignedKeyStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.InitialServices;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.disk.BackupFile;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Restores a cluster with five replicas, a ledger, a changed parameter, and two required signatures of three. */
@Timeout(300)
class RestoredLayoutTest {
    private static final ProtocolParameters PARAMETERS = ProtocolParameters.NEW_CLUSTER.toBuilder()
            .ledger(1)
            .eventBytesMax(32 << 20)
            .build();

    @TempDir
    private static Path old;

    private static ClusterConfig original;

    @TempDir
    private Path temp;

    @AutoClose
    private final Replicas replicas = new Replicas();

    /** The header of the main backup, which is not signed, misstates all these settings except the replicas. */
    @BeforeAll
    static void backUpAQuorum() throws IOException {
        original = new ClusterDirectory(old)
                .create(new Layout(
                        Layout.of(5, 1, "127.0.0.1", 7_000).replicaAddresses(),
                        List.of(),
                        1,
                        new AdminLayout(2, 3, List.of()),
                        InitialServices.KEY_VALUE,
                        PARAMETERS));
        try (ClusterRestorer restorer = new ClusterRestorer(old, original)) {
            restorer.addEntry(new StateEntry(false, Bytes.utf8("greeting"), Bytes.utf8("hello")));
            var unused = restorer.finish(0);
        }
        for (int id = 0; id < 4; id++) {
            run("backup", "--accept-risks", "--dir", old, "--id", id, old.resolve("backup-" + id));
        }
        try (DataInputStream in = new DataInputStream(Files.newInputStream(old.resolve("backup-0")));
                DataOutputStream out = new DataOutputStream(Files.newOutputStream(old.resolve("main")))) {
            BackupFile.Header head = BackupFile.readHeader(in);
            ClusterConfig edited = new ClusterConfig(
                    original.clusterId(),
                    original.replicas(),
                    original.clients(),
                    ProtocolParameters.NEW_CLUSTER,
                    new Administrators(1, List.of(ClusterDirectory.placeholderKey())));
            BackupFile.writeHeader(
                    out,
                    new BackupFile.Header(
                            edited, head.checkpoint(), head.entryCount(), head.eraProofPages(), head.journal()));
            in.transferTo(out);
        }
    }

    private Path operator() {
        return temp.resolve("operator");
    }

    private CommandRun restore(List<String> options) {
        List<Object> words = new ArrayList<>(
                List.of("restore", "--dir", operator(), "--config", old.resolve("cluster.json"), old.resolve("main")));
        IntStream.range(1, 4).forEach(id -> words.add("--other-backup=" + old.resolve("backup-" + id)));
        words.addAll(options);
        return CommandRun.of(words.toArray());
    }

    private ClusterConfig restored(List<String> options) {
        CommandRun restore = restore(options);
        assertThat(restore.exit()).as(restore.err()).isZero();
        return new ClusterDirectory(operator()).readNewestConfig();
    }

    private void assertRefused(int exit, List<String> options, String... reasons) {
        CommandRun restore = restore(options);
        assertThat(restore.err()).contains(reasons);
        assertThat(restore.exit()).isEqualTo(exit);
        assertThat(operator().toFile().list()).isNullOrEmpty();
    }

    @Test
    void settingsAreKeptAndKeysAreNew() {
        ClusterConfig cluster = restored(List.of());

        assertThat(cluster.parameters()).isEqualTo(PARAMETERS);
        assertThat(cluster.replicas()).hasSize(5);
        assertThat(cluster.administrators().needed()).isEqualTo(2);
        assertThat(cluster.administrators().keys())
                .hasSize(3)
                .doesNotContainAnyElementsOf(original.administrators().keys());
        assertThat(cluster.toJson()).as("for clients of 0.10.0").doesNotContain("initialState");
    }

    @Test
    void optionsOverrideTheSettings() {
        PublicKey admin = ClusterDirectory.placeholderKey();

        ClusterConfig cluster = restored(
                List.of("--replicas=4", "--parameter=ledger=0", "--admin-signatures=1", "--admin-key=" + admin));

        assertThat(cluster.parameters())
                .isEqualTo(PARAMETERS.toBuilder().ledger(0).build());
        assertThat(cluster.replicas()).hasSize(4);
        assertThat(cluster.administrators()).isEqualTo(new Administrators(1, List.of(admin)));
        assertThat(operator().resolve("admin-0")).doesNotExist();
    }

    @Test
    void keysOfSeveralMachinesInOnePlaceAreARisk() {
        List<String> hosts = IntStream.rangeClosed(1, 4)
                .mapToObj(host -> "--replica=127.0.0." + host)
                .toList();

        assertRefused(1, hosts, "keys of all replicas", "keys of all administrators");
    }

    @Test
    void invalidKeysAndParametersLeaveNothingBehind() {
        String fresh = "--admin-key=" + ClusterDirectory.placeholderKey();
        String used = "--admin-key=" + original.replicas().getFirst().publicKey();

        assertRefused(2, List.of(fresh), "--admin-key: expected 2 to");
        assertRefused(2, List.of(fresh, fresh), "a key of its own");
        assertRefused(2, List.of(fresh, used), "the old cluster has used it");
        assertRefused(2, List.of("--parameter=window=0"), "--parameter", "window");
    }

    private ClusterDirectory host(int id) {
        return new ClusterDirectory(temp.resolve("host-" + id));
    }

    /** Restores four replicas, whose keys were generated on their hosts, and two administrators. */
    private ClusterConfig restoreWithPublicKeys() throws IOException {
        List<String> options =
                new ArrayList<>(List.of("--replicas=4", "--base-port=" + ClusterFixture.reserveFourPorts()));
        for (int id = 0; id < 4; id++) {
            options.add("--public-key=" + new UnassignedKeyStore(host(id).path()).generate());
        }
        for (int id = 0; id < 2; id++) {
            options.add("--admin-key=" + new UnassignedKeyStore(temp.resolve("admins")).generate());
        }
        return restored(options);
    }

    private Path pack(int id) {
        return new ClusterDirectory(operator()).publicPackFile(id);
    }

    @Test
    void packWithoutTheInitialStateIsRefusedAndKeepsItsKey() throws IOException {
        String state = InitialStateFile.name(restoreWithPublicKeys());
        Path pack = Files.copy(pack(0), host(0).path().resolve("replica-0.pack"));
        assertThat(operator().toFile().list()).containsExactlyInAnyOrder("cluster.json", "client-0", "packs");
        assertThat(Files.getPosixFilePermissions(pack(0).resolveSibling(state)))
                .isEqualTo(PosixFilePermissions.fromString("rw-------"));

        assertThatThrownBy(() -> ReplicaPack.unpackIfAbsent(pack, host(0))).hasMessageContaining(state);

        Files.copy(pack(0).resolveSibling(state), pack.resolveSibling(state));
        assertThat(ReplicaPack.unpackIfAbsent(pack, host(0))).isZero();
    }

    @Test
    void packDoesNotOverwriteTheStateOfAnOldReplicaWhoseKeyWasRemoved() throws IOException {
        restoreWithPublicKeys();
        ReplicaFolder former = ReplicaFolder.of(host(0).path(), 0);
        Files.createDirectories(former.journal());
        Files.createDirectories(former.state());
        Path state = Files.writeString(InitialStateFile.of(former), "last copy");

        assertThatThrownBy(() -> ReplicaPack.unpackIfAbsent(pack(0), host(0))).hasMessageContaining("cannot unpack");

        assertThat(state).hasContent("last copy");
    }

    @Test
    void failedCopyOfTheInitialStateCanBeRepeated() throws IOException {
        String state = InitialStateFile.name(restoreWithPublicKeys());
        Path pack = Files.copy(pack(0), host(0).path().resolve("replica-0.pack"));
        Object[] provision = {"provision", "--first-start", "--dir", host(0).path(), "--pack", pack};
        // A directory can be opened but not read, so the copy fails midway, as it does on a full disk.
        Path copy = Files.createDirectory(pack.resolveSibling(state));
        assertThat(CommandRun.of(provision).err()).contains("Cannot install");

        Files.copy(pack(0).resolveSibling(state), copy, StandardCopyOption.REPLACE_EXISTING);
        run(provision);

        assertThat(host(0).replicaDirectory(0).resolve("state/data.mdb")).hasSameBinaryContentAs(copy);
        assertThat(host(0).path()).isDirectoryNotContaining("glob:**/unpacking-*");
    }

    @Test
    @Tag("slow")
    void replicasStartFromPublicPacksEvenIfOneCopyOfTheStateIsTruncated() throws IOException {
        ClusterConfig cluster = restoreWithPublicKeys();
        Path state = pack(0).resolveSibling(InitialStateFile.name(cluster));
        for (int id = 0; id < 4; id++) {
            if (id == 3) {
                Files.write(state, Arrays.copyOf(Files.readAllBytes(state), (int) Files.size(state) / 2));
            }
            ReplicaPack.unpackIfAbsent(pack(id), host(id));
            replicas.start(host(id).path(), id, new KvStateMachine());
        }
        replicas.awaitVoting(3, 0);
        replicas.stop(2);

        assertThat(run("get", "--dir", operator(), "greeting")).isEqualTo("hello");
        run("put", "--dir", operator(), "later", "written");
        List<Object> change = new ArrayList<>(List.of("params", "set", "--accept-risks", "--dir", operator()));
        UnassignedKeyStore admins = new UnassignedKeyStore(temp.resolve("admins"));
        admins.list().forEach(key -> change.add("--admin=" + admins.file(key)));
        change.add("pipelineDepth=7");
        replicas.start(host(2).path(), 2, new KvStateMachine());
        replicas.awaitConnected();
        run(change.toArray());
        replicas.awaitEra(1);
        run("backup", "--dir", host(3).path(), temp.resolve("backup"));

        Path genesis = Files.writeString(temp.resolve("genesis.json"), cluster.toJson());
        run("ledger", "verify", host(0).replicaDirectory(0).resolve("ledger"), "--genesis", genesis);
        run("restore", "--dir", temp.resolve("again"), "--config", genesis, temp.resolve("backup"));
        assertThat(new ClusterDirectory(temp.resolve("again"))
                        .readNewestConfig()
                        .parameters())
                .isEqualTo(PARAMETERS.toBuilder().pipelineDepth(7).build());
        assertThat(operator().resolve("cluster.json")).content().doesNotContain("initialState");
    }
}
