package io.pbft.cli.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.replica.server.ReplicaFolder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

class ReplicaKeyRotationTest {
    private static final int REPLICA_UID = 12_345;

    @Test
    @EnabledOnOs(OS.LINUX)
    void nextKeyThatRootGeneratesBelongsToTheReplica(@TempDir Path directory) throws IOException {
        ReplicaFolder folder = new ReplicaFolder(directory);
        assumeTrue(Files.getAttribute(directory, "unix:uid").equals(0), "this user is not root");
        Files.setAttribute(Files.createDirectory(folder.state()), "unix:uid", REPLICA_UID);

        ReplicaKeyRotation.generateNextKey(folder);

        assertThat(Files.getAttribute(folder.nextKey(), "unix:uid")).isEqualTo(REPLICA_UID);
    }
}
