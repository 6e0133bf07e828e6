package io.pbft.cli.recover;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.CommandRun;
import io.pbft.replica.ledger.LedgerDirectory;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.replica.server.ReplicaFolder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LedgerCarryOverTest {
    @TempDir
    private Path dir;

    @Test
    void keptJarsMove() throws IOException {
        ReplicaFolder from = new ReplicaFolder(dir.resolve("quarantined"));
        ReplicaFolder to = new ReplicaFolder(dir.resolve("rebuilt"));
        String name = "a".repeat(64) + ".jar";
        Files.writeString(Files.createDirectories(from.keptJars()).resolve(name), "jar");
        Files.writeString(from.keptJars().resolve("script"), "other");

        LedgerCarryOver.move(from, to, Files.readAttributes(dir, PosixFileAttributes.class));

        assertThat(to.keptJars().toFile().list()).containsExactly(name);
    }

    @Test
    void javaReleaseMovesUnlessItIsALink() throws IOException {
        ReplicaFolder from = new ReplicaFolder(Files.createDirectory(dir.resolve("quarantined")));
        ReplicaFolder to = new ReplicaFolder(dir.resolve("rebuilt"));
        PosixFileAttributes owner = Files.readAttributes(dir, PosixFileAttributes.class);
        Files.createSymbolicLink(from.javaRelease(), Files.writeString(dir.resolve("secret"), "1"));
        LedgerCarryOver.move(from, to, owner);
        assertThat(to.javaRelease()).doesNotExist();

        Files.delete(from.javaRelease());
        Files.writeString(from.javaRelease(), "25\n");
        LedgerCarryOver.move(from, to, owner);
        assertThat(to.javaRelease()).hasContent("25");
    }

    @Test
    void onlyPlainDataFilesMove() throws IOException {
        ReplicaFolder from = new ReplicaFolder(dir.resolve("quarantined"));
        ReplicaFolder to = new ReplicaFolder(Files.createDirectory(dir.resolve("rebuilt")));
        Path bodies = Files.createDirectories(from.ledger().resolve("bodies/0"));
        Path outside = Files.createDirectories(dir.resolve("outside/0"));
        Path other = Files.writeString(outside.resolve("0"), "not part of the ledger");
        for (String name : List.of("bodies/0/0", "bodies/0/script", "ranges", "head", "pruned", "genesis.json")) {
            Files.writeString(from.ledger().resolve(name), name);
        }
        Files.createSymbolicLink(bodies.resolve("1"), to.key());
        Files.createLink(bodies.resolve("2"), other);
        Files.writeString(outside.resolve("1"), "reachable through a linked directory");
        Files.createSymbolicLink(from.ledger().resolve("index"), dir.resolve("outside"));

        LedgerCarryOver.move(from, to, Files.readAttributes(dir, PosixFileAttributes.class));

        try (Stream<Path> moved = Files.walk(to.ledger())) {
            assertThat(moved.filter(file -> !Files.isDirectory(file))
                            .map(file -> to.ledger().relativize(file).toString()))
                    .containsExactlyInAnyOrder("bodies/0/0", "ranges.untrusted", "pruned.untrusted");
        }
    }

    @Test
    void agentMarksOnlyEntriesWithoutBodiesAsPruned() throws IOException {
        ReplicaFolder replica = new ReplicaFolder(dir);
        PosixFileAttributes owner = Files.readAttributes(dir, PosixFileAttributes.class);
        Files.writeString(
                Files.createDirectories(replica.ledger().resolve("bodies/0")).resolve("2"), "bodies");

        for (int segments = 0; segments < 4; segments++) {
            LedgerCarryOver.markPruned(replica, segments * 4_096L, owner);

            assertThat(new LedgerDirectory(new DiskLedgerFiles(replica.ledger())).pruned())
                    .isEqualTo(Math.min(segments, 2) * 4_096L);
        }
    }

    @Test
    void agentRejectsASequenceNumberAsThePrunedEntries() {
        CommandRun run = CommandRun.of(
                "recover",
                "run",
                "--dir",
                dir.resolve("data"),
                "--id=0",
                "--agent-dir",
                dir.resolve("agent"),
                "--stop=true",
                "--start=true",
                "--pruned-entries=5000000");

        assertThat(run.err()).contains("not a sequence number");
    }
}
