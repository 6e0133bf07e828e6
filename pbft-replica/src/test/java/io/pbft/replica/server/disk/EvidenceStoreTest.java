package io.pbft.replica.server.disk;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.proof.Equivocation;
import io.pbft.replica.driver.DriverFixture;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class EvidenceStoreTest {
    @TempDir
    private Path directory;

    private static Signed<Prepare> prepare(long seq, String digest) {
        return DriverFixture.signed(new Prepare(0, seq, Digest.of(Bytes.utf8(digest)), 2));
    }

    private List<Path> files() throws IOException {
        try (Stream<Path> files = Files.list(directory.resolve("evidence"))) {
            return files.toList();
        }
    }

    @Test
    void proofIsStoredOnceAndVerifies() throws IOException {
        EvidenceStore folder = new EvidenceStore(directory.resolve("evidence"));
        folder.store(prepare(1, "a"), prepare(1, "b"));
        folder.store(prepare(1, "a"), prepare(1, "b"));
        assertThat(files()).hasSize(1);
        assertThat(files().get(0).getFileName().toString()).startsWith("equivocation-replica-2-PREPARE-");
        Equivocation proof = Equivocation.decode(Bytes.wrap(Files.readAllBytes(files().get(0))));
        assertThat(proof.accused()).isEqualTo(NodeId.replica(2));
        assertThat(proof.verify(DriverFixture.VERIFIER)).isTrue();
    }

    @Test
    void proofLimitPerReplicaAppliesAcrossRestarts() throws IOException {
        EvidenceStore folder = new EvidenceStore(directory.resolve("evidence"));
        for (int seq = 1; seq < EvidenceStore.FILES_PER_REPLICA_MAX; seq++) {
            folder.store(prepare(seq, "a"), prepare(seq, "b"));
        }
        EvidenceStore again = new EvidenceStore(directory.resolve("evidence"));
        for (int seq = 100; seq < 110; seq++) {
            again.store(prepare(seq, "a"), prepare(seq, "b"));
        }
        assertThat(files()).hasSize(EvidenceStore.FILES_PER_REPLICA_MAX);
    }

    @Test
    void unusableEvidenceDirectoryIsNotFatal() throws IOException {
        Files.writeString(directory.resolve("evidence"), "a file");
        new EvidenceStore(directory.resolve("evidence")).store(prepare(1, "a"), prepare(1, "b"));
        assertThat(directory.resolve("evidence")).isRegularFile();
    }
}
