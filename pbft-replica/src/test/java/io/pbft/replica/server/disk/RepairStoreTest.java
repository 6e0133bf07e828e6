package io.pbft.replica.server.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.replica.server.ReplicaFolder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

class RepairStoreTest {
    private static final int REPLICA_UID = 12_345;

    @Test
    @EnabledOnOs(OS.LINUX)
    void offeredRepairBelongsToTheReplicaAlthoughRootOwnsItsKey(@TempDir Path directory) throws IOException {
        ReplicaFolder folder = new ReplicaFolder(directory);
        assumeTrue(
                Files.getAttribute(Files.createFile(folder.key()), "unix:uid").equals(0), "this user is not root");
        Files.setAttribute(Files.createDirectory(folder.state()), "unix:uid", REPLICA_UID);
        RepairFile repair = mock(RepairFile.class);
        when(repair.encode()).thenReturn(Bytes.utf8("repair"));

        new RepairStore(folder).offer(repair);

        assertThat(Files.getAttribute(directory.resolve("repair.offered"), "unix:uid"))
                .isEqualTo(REPLICA_UID);
    }
}
