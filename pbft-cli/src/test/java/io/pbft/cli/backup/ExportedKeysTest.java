package io.pbft.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.Service;
import io.pbft.replica.core.replicated.StoredSettings;
import io.pbft.replica.host.schema.ServiceSchema;
import io.pbft.replica.host.timer.TimerSchedule;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.timer.TimerTable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Exports backups with keys that start with the byte 255, which an embedded store without named services allows. */
class ExportedKeysTest {
    private static final Bytes MINUS_TWO = Bytes.fromHex("fffffffffffffffe");
    private static final Bytes OF_BANK = Service.prefix("bank").concat(Bytes.utf8("alice"));
    private static final Bytes OF_ETCD = Service.prefix("etcd").concat(Bytes.utf8("m"));

    @TempDir
    private Path dir;

    private CommandRun export(Bytes... keys) throws IOException {
        return export(List.of(), keys);
    }

    private CommandRun export(List<JarVersion> jars, Bytes... keys) throws IOException {
        ClusterConfig cluster = NewCluster.local(4).in(dir);
        try (ClusterRestorer restorer = new ClusterRestorer(dir, cluster)) {
            restorer.putSystemEntry(
                    StoredSettings.KEY,
                    StoredSettings.initial(cluster.clusterId(), jars)
                            .withLevelAtLeast(FeatureLevel.NEWEST)
                            .encode());
            List.of(keys).forEach(key -> restorer.addEntry(new StateEntry(false, key, Bytes.EMPTY)));
            var unused = restorer.finish(0);
        }
        ClusterFixture.run("backup", "--accept-risks", "--dir", dir, "--id", 0, dir.resolve("backup"));
        return CommandRun.of("export", "--accept-risks", "--dir", dir, "--backup", dir.resolve("backup"));
    }

    @Test
    void negativeNumberIsNotMistakenForATimer() throws IOException {
        CommandRun export = export(MINUS_TWO, TimerSchedule.KEY_PREFIX.concat(Bytes.utf8("c")));

        assertThat(export.out().lines()).containsExactly(JsonLines.formatEntry(MINUS_TWO, Bytes.EMPTY));
        assertThat(export.err()).doesNotContain("may belong to");
    }

    @Test
    void entriesOfServicesAndTimersAreSkippedWithoutARisk() throws IOException {
        CommandRun export = export(
                OF_BANK,
                OF_ETCD,
                TimerTable.key(0, "rent"),
                new TimerTable.DueTimer(1_000, 0, "rent").key(),
                TimerTable.KEY_PREFIX.concat(Bytes.utf8("e")),
                ServiceSchema.KEY_PREFIX.concat(Bytes.utf8("bank")));

        assertThat(export.out()).isEmpty();
        assertThat(export.err()).contains("other services: 6").doesNotContain("may belong to");
    }

    @Test
    void skippedKeyIsARiskIfTheStoreUsesTheReservedByte() throws IOException {
        assertThat(export(MINUS_TWO, OF_ETCD).err()).containsPattern("Warning: .* may belong to");
    }

    @Test
    void skippedKeyIsARiskIfNothingShowsThatTheClusterHasNamedServices() throws IOException {
        assertThat(export(Bytes.utf8("plain"), OF_BANK).err()).containsPattern("Warning: .* may belong to");
    }

    @Test
    void refusalShowsTheSkippedKeyTogetherWithTheRiskOfTheBackup() throws IOException {
        assertThat(export(MINUS_TWO, OF_ETCD).exit()).isZero();

        CommandRun refused = CommandRun.of("export", "--dir", dir, "--backup", dir.resolve("backup"));

        assertThat(refused.exit()).isEqualTo(1);
        assertThat(refused.err()).contains("every acknowledged write", "may belong to");
    }

    @Test
    void entriesOfAPinnedJarAreSkippedWithoutARisk() throws IOException {
        JarVersion bank = new JarVersion("bank", 1, Digest.of(Bytes.utf8("jar")));

        assertThat(export(List.of(bank), OF_BANK).err())
                .contains("other services: 1")
                .doesNotContain("may belong to");
    }
}
