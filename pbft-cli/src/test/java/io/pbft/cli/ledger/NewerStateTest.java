package io.pbft.cli.ledger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.cli.CommandRun;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.ledger.replay.LedgerReplay;
import io.pbft.replica.ledger.replay.ReplayBackup;
import io.pbft.replica.server.disk.BackupFile;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Gives restores and replays the state of an {@link ExampleLedger}, whose only system entry no release declares. */
class NewerStateTest {
    private static final String NEWER_RELEASE = "this state needs a newer release";

    private final ExampleLedger ledger = new ExampleLedger().checkpoint(1);

    @TempDir
    private Path temp;

    /** Returns the backup of the state, which is intact if the entry has {@link ExampleLedger#SYSTEM_KEY}. */
    private byte[] backup(String key) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        DataOutputStream out = new DataOutputStream(bytes);
        BackupFile.writeHeader(out, new BackupFile.Header(ledger.genesis, ledger.head, 1, List.of()));
        out.writeByte(2);
        out.writeUTF(key);
        out.writeInt(1);
        out.writeByte('1');
        out.writeByte(0);
        return bytes.toByteArray();
    }

    private CommandRun restore(byte[] backup) throws IOException {
        return CommandRun.of(
                "restore",
                "--accept-risks",
                "--trust-backup-keys",
                "--dir",
                temp.resolve("new"),
                Files.write(temp.resolve("backup"), backup));
    }

    /** An incomplete cluster would block the next attempt, which the message advises. */
    @Test
    void restoreCreatesNothing() throws IOException {
        assertThat(restore(backup(ExampleLedger.SYSTEM_KEY)).err()).contains(NEWER_RELEASE);

        assertThat(temp.resolve("new")).doesNotExist();
    }

    @Test
    void corruptKeyIsNotMistakenForANewerRelease() throws IOException {
        assertThat(restore(backup("corrupt")).err())
                .contains("this backup cannot be used")
                .doesNotContain(NEWER_RELEASE);
    }

    @Test
    void replayDoesNotLoadTheBackup() throws IOException {
        ByteArrayInputStream backup = new ByteArrayInputStream(backup(ExampleLedger.SYSTEM_KEY));

        assertThatThrownBy(() -> ReplayBackup.load(backup, temp.resolve("state"), header -> {}))
                .hasMessageContaining(NEWER_RELEASE);

        assertThat(ReplayBackup.durableSeq(temp.resolve("state"))).isZero();
    }

    @Test
    void replayRejectsItsOwnStateAndKeepsIt() {
        CompletableFuture<Digest> durable = new CompletableFuture<>();
        try (StateStore store = LmdbStateStore.open(temp, Runnable::run, durable::completeExceptionally)) {
            store.takeCheckpoint(
                    1, Map.of(Bytes.utf8(ExampleLedger.SYSTEM_KEY), Optional.of(Bytes.EMPTY)), durable::complete);
            durable.join();
        }

        assertThatThrownBy(() -> new LedgerReplay(
                                ledger.directory.source(),
                                ledger.genesis,
                                ExampleLedger.SCHEME,
                                new KvStateMachine(),
                                temp)
                        .close())
                .hasMessageContaining(NEWER_RELEASE);

        assertThat(ReplayBackup.durableSeq(temp)).isOne();
    }
}
