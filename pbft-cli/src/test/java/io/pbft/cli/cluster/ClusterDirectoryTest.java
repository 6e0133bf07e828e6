package io.pbft.cli.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.Fsyncs;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ClusterDirectoryTest {
    @Test
    @Tag("slow")
    void configurationIsSyncedUnderATemporaryNameAndThenItsDirectory(@TempDir Path temp) throws Exception {
        ClusterDirectory directory = new ClusterDirectory(temp.resolve("cluster"));
        List<Path> created = Fsyncs.during(() -> ClusterFixture.run("init", "--dir", directory.path()));
        List<Path> replaced = Fsyncs.during(() -> directory.replaceConfig(directory.readNewestConfig()));

        for (List<Path> synced : List.of(created, replaced)) {
            assertThat(synced).hasSizeGreaterThan(1).endsWith(directory.path());
            assertThat(synced.get(synced.size() - 2).toString())
                    .startsWith(directory.configFile().toString())
                    .endsWith(".new");
        }
    }
}
