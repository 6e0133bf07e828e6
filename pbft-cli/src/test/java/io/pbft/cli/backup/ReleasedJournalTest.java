package io.pbft.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.released.ReleasedArchive;
import io.pbft.replica.server.ReplicaFolder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Backs up replicas of earlier releases that were killed between two checkpoints. */
@Tag("slow")
class ReleasedJournalTest {
    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 4})
    void backupHasTheLastWrite(int version, @TempDir Path temp) throws IOException {
        ReleasedArchive.unpack("/version-" + version + ".zip", temp);
        Path replica;
        try (Stream<Path> files = Files.walk(temp)) {
            replica =
                    files.filter(file -> file.endsWith("replica-0")).findFirst().orElseThrow();
        }
        Files.deleteIfExists(new ReplicaFolder(replica).admin());
        Path dir = replica.getParent();
        Path backup = temp.resolve("last.backup");

        assertThat(ClusterFixture.run("backup", "--dir", dir, "--id", 0, backup))
                .contains("Its journal adds");
        // Before release 0.3.0, the data directory does not show whether the replica was embedded.
        List<Object> export = new ArrayList<>(List.of("export", "--dir", dir, "--backup", backup));
        if (version < 3) {
            export.add("--replay-until=" + Long.MAX_VALUE);
        }
        assertThat(ClusterFixture.run(export.toArray())).contains("last-before-kill");
        CommandRun limited = CommandRun.of("export", "--dir", dir, "--backup", backup, "--replay-until", 0);
        assertThat(limited.out()).contains("greeting").doesNotContain("last-before-kill");
        assertThat(limited.err()).contains("is left out");
    }
}
