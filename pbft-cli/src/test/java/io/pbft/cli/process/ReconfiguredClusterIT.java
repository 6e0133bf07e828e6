package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Main;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.cli.backup.BackupTrust;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.support.StandardOutput;
import io.pbft.cli.support.StandardOutputTest;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.cluster.KnownEras;
import io.pbft.support.text.Json;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Backups, receipts, exports and imports of a cluster whose administrator and three replicas have new keys. */
@Tag("slow")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class ReconfiguredClusterIT {
    @AutoClose
    private static final Replicas REPLICAS = new Replicas();

    @TempDir
    private static Path temp;

    private static Path dir;
    private static CommandRun stoppedBackup;

    @BeforeAll
    static void passThroughFourEras() throws Exception {
        dir = temp.resolve("cluster");
        ClusterDirectory folder = new ClusterDirectory(dir);
        ClusterConfig first =
                folder.create(new ClusterDirectory.Layout("127.0.0.1", FreePorts.reserveOn("127.0.0.1", 4), 1));
        for (int id = 0; id < 4; id++) {
            REPLICAS.startWith(first, folder.path(), id);
        }
        run("put", "--dir", dir, "--receipt", temp.resolve("0.receipt"), "greeting", "hello");
        keepConfig(0);
        takeBackup(0);
        run("key", "rotate", "--dir", dir, "admin-0");
        for (int era = 1; era <= 3; era++) {
            run("key", "rotate", "--dir", dir, "replica-" + era);
            REPLICAS.awaitEra(era);
            keepConfig(era);
            if (era == 1) {
                takeBackup(era);
            }
        }
        run("put", "--dir", dir, "--receipt", temp.resolve("3.receipt"), "--receipt-from-era", 0, "k", "\033[2J");
        takeBackup(3);
        REPLICAS.stop(3);
        run("put", "--dir", dir, "late", "write");
        stoppedBackup =
                run("backup", "--accept-risks", "--dir", dir, "--id", 3, "--json", temp.resolve("stopped.backup"));
    }

    private static CommandRun run(Object... words) {
        CommandRun run = CommandRun.of(words);
        assertThat(run.exit()).as("%s: %s", List.of(words), run).isZero();
        return run;
    }

    /** A copy of cluster.json on a machine that has no other file of the cluster. */
    private static Path config(int era) {
        return temp.resolve("era-" + era).resolve("cluster.json");
    }

    private static void keepConfig(int era) throws IOException {
        Files.createDirectories(config(era).getParent());
        Files.copy(dir.resolve("cluster.json"), config(era));
    }

    private static Path backup(int era) {
        return temp.resolve(era + ".backup");
    }

    /** Uses a separate process, because LMDB must not be opened twice in one process. */
    private static void takeBackup(int era) throws Exception {
        PbftProcess.Result result = PbftProcess.run("backup", "--dir", dir, "--json", backup(era));
        assertThat(result.exit()).as(result.err()).isZero();
        assertThat(Json.parse(result.out()).get("upToDate").asBoolean()).isTrue();
    }

    private static BackupFile.Header head(int era) throws IOException {
        return BackupFile.readHeader(new DataInputStream(new ByteArrayInputStream(Files.readAllBytes(backup(era)))));
    }

    @Test
    void backupIsAcceptedWithEveryEarlierConfiguration() {
        for (int era = 0; era <= 3; era++) {
            run("verify", "--config", config(era), backup(3));
        }
        run("verify", "--config", config(0), backup(1));
        run("restore", "--accept-risks", "--dir", temp.resolve("restored"), "--config", config(0), backup(3));
        assertThat(run("export", "--dir", config(0).getParent(), "--backup", backup(3), "greeting")
                        .out())
                .isEqualTo("{\"key\":\"greeting\",\"value\":\"hello\"}\n");
    }

    @Test
    void backupIsAcceptedWithALaterConfiguration() {
        run("verify", "--config", config(1), backup(0));
        run("verify", "--config", config(1), backup(1));
        run("verify", "--config", dir.resolve("cluster.json"), backup(0));
        run("export", "--dir", dir, "--backup", backup(1));
    }

    @Test
    void backupOfRetiredSignersNamesTheConfigurationThatIsNeeded() {
        CommandRun run = CommandRun.of("verify", "--config", config(3), backup(0));
        assertThat(run.exit()).isEqualTo(1);
        assertThat(run.out()).contains("signed in era 0", "cluster.era-0.json");
    }

    @Test
    void olderBackupNeedsOneMoreTrustedSignerThanMayBeFaulty() throws IOException {
        BackupFile.Header head = head(0);
        assertThatCode(() -> BackupTrust.requireTrusted(head, trusting(head, 2, 3)))
                .doesNotThrowAnyException();
        assertThatThrownBy(() -> BackupTrust.requireTrusted(head, trusting(head, 1, 3)))
                .hasMessageContaining("too few of the signers");
    }

    @Test
    void newerBackupWithoutHistoryNeedsAQuorumOfTrustedSigners() throws IOException {
        BackupFile.Header head = withHistory(head(3), EraProofChain.ProofResponse.NONE);
        assertThatCode(() -> BackupTrust.requireTrusted(head, trusting(head, 3, 0)))
                .doesNotThrowAnyException();
        assertThatThrownBy(() -> BackupTrust.requireTrusted(head, trusting(head, 2, 0)))
                .hasMessageContaining("too few of the signers");
    }

    @Test
    void historyIsRejectedWithoutProofOfTheAdministratorsNewKey() throws IOException {
        BackupFile.Header head = withHistory(
                head(3),
                new EraProofChain.ProofResponse(
                        head(3).eraProofPages().iterator().next().proofs(), List.of()));
        assertThatThrownBy(() -> BackupTrust.requireTrusted(head, KnownEras.read(config(0))))
                .hasMessageContaining("too few of the signers");
    }

    private static BackupFile.Header withHistory(BackupFile.Header head, EraProofChain.ProofResponse history) {
        return new BackupFile.Header(head.cluster(), head.checkpoint(), head.entryCount(), List.of(history));
    }

    /** A configuration of {@code era} that shares the keys of exactly {@code count} of the backup's signers. */
    private static KnownEras trusting(BackupFile.Header head, int count, int era) {
        List<Integer> shared = BackupTrust.signers(head).subList(0, count);
        List<ReplicaInfo> replicas = new ArrayList<>();
        for (ReplicaInfo replica : head.cluster().replicas()) {
            Bytes otherKey = Digest.of(Bytes.utf8("other " + replica.id())).toBytes();
            ReplicaInfo other = new ReplicaInfo(
                    replica.id(),
                    replica.host(),
                    replica.port(),
                    new Ed25519().signer(otherKey).publicKey());
            replicas.add(shared.contains(replica.id()) ? replica : other);
        }
        ClusterConfig real = ClusterConfig.read(config(era), new Ed25519());
        return KnownEras.loadBeside(
                config(era),
                new ClusterConfig(
                        real.clusterId(),
                        replicas,
                        real.clients(),
                        real.parameters(),
                        real.administrators(),
                        real.era()));
    }

    @Test
    void receiptIsAcceptedAcrossEras() throws IOException {
        Path receipt = temp.resolve("3.receipt");
        assertThat(run("verify", "--config", config(0), receipt).out()).contains("put \"k\" \"\\x1b[2J\"");
        String document =
                run("verify", "--config", config(1), "--json", receipt).out();
        assertThat(Json.parse(document).get("operation").asText()).isEqualTo("put \"k\" \"\\x1b[2J\"");
        run("verify", "--config", dir.resolve("cluster.json"), temp.resolve("0.receipt"));

        Path withoutHistory = Files.copy(receipt, temp.resolve("alone.receipt"));
        assertThat(CommandRun.of("verify", "--config", config(0), withoutHistory)
                        .exit())
                .isEqualTo(1);
    }

    @Test
    void backupOfAStoppedReplicaWarnsOfMissingWrites() {
        assertThat(stoppedBackup.err()).contains("Replica 3 is not running", "may lack acknowledged writes");
        assertThat(Json.parse(stoppedBackup.out()).get("upToDate").asBoolean()).isFalse();
    }

    @Test
    void restoreReadsAPipe() throws Exception {
        Path target = temp.resolve("piped/cluster");
        Path pipe = temp.resolve("pipe");
        String shell = "mkfifo '%1$s'; cat '%2$s' > '%1$s' & exec < '%1$s'".formatted(pipe, backup(3));
        try (PbftProcess restore = PbftProcess.startAfter(
                shell, "restore", "--accept-risks", "--config", config(0), "--dir", target, "--json", "-")) {
            PbftProcess.Result result = restore.result();
            assertThat(result.exit()).as(result.err()).isZero();
            assertThat(Json.parse(result.out()).at("/backup/entries").asLong()).isEqualTo(head(3).entryCount());
        }
        assertThat(target.resolve("cluster.json")).exists();
        assertThat(temp).isDirectoryNotContaining("glob:**.tmp");
    }

    @Test
    void compressedBackupIsRecognized() throws IOException {
        Path compressed = temp.resolve("backup.gz");
        try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(compressed))) {
            Files.copy(backup(0), out);
        }
        assertThat(CommandRun.of("verify", compressed).err()).contains("is compressed", "gzip -dc");
    }

    @Test
    void backupToAFullDiskFails() throws Exception {
        try (PbftProcess backup =
                PbftProcess.startAfter("exec > /dev/full", "backup", "--accept-risks", "--dir", dir, "--id", 3, "-")) {
            PbftProcess.Result result = backup.result();
            assertThat(result.exit()).isEqualTo(2);
            assertThat(result.err()).contains("cannot write to standard output");
        }
    }

    @Test
    void exportToAClosedPipeFails() throws IOException {
        try (OutputStream pipe = StandardOutputTest.closedPipe()) {
            PrintWriter err = new PrintWriter(new StringWriter());
            assertThat(Main.run(new StandardOutput(pipe), err, "export", "--dir", dir.toString()))
                    .isEqualTo(2);
        }
    }

    @Test
    void watchEndsWhenItsPipeIsClosed() throws IOException {
        try (OutputStream pipe = StandardOutputTest.closedPipe()) {
            PrintWriter err = new PrintWriter(new StringWriter());
            int exit = Main.run(new StandardOutput(pipe), err, "watch", "--dir", dir.toString(), "--after", "0");
            assertThat(exit).isZero();
        }
    }

    @Test
    void importReportsAPermanentRejection() throws IOException {
        String client = run("client", "add", "--dir", dir, "--prefix", "mine/", "--name", "a\033[2J")
                .out()
                .strip();
        assertThat(run("config", "--dir", dir).out()).contains("\"a\\x1b[2J\"");
        Path input = Files.writeString(
                temp.resolve("import.json"),
                "{\"key\":\"mine/1\",\"value\":\"é\"}\r\n{\"key\":\"theirs/1\",\"value\":\"b\"}\r\n",
                StandardCharsets.UTF_16);
        CommandRun run = CommandRun.of("import", "--dir", dir, "--client", client, input);
        assertThat(run.exit()).isEqualTo(1);
        assertThat(run.err())
                .contains("line 2: ", "Imported 1 key before it", "rejected this entry")
                .doesNotContain("again");
        assertThat(run("get", "--dir", dir, "mine/1").out()).isEqualTo("é\n");
    }
}
