package io.pbft.replica.server.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.journal.PromiseSealer;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.TestCluster;
import io.pbft.replica.server.files.RejoinMarker;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests interrupted, repeated and corrected parameter changes on four stopped replicas. */
class ExecutionParametersChangeTest {
    private static final ClusterConfig BEFORE = config(4_096);
    private static final ClusterConfig NEXT = config(8_192);
    private static final int WINDOW = BEFORE.parameters().window();

    @TempDir
    Path directory;

    private final List<ReplicaFolder> folders = new ArrayList<>();

    @BeforeEach
    void run() throws IOException {
        for (int id = 0; id < 4; id++) {
            ReplicaFolder folder = ReplicaFolder.of(directory, id);
            Files.createDirectory(folder.path());
            ExecutionParametersFile.write(
                    folder.terms(), List.of(ExecutionParametersChange.deriveParameters(0, BEFORE)));
            folders.add(folder);
            runTo(id, 100);
        }
    }

    private static ClusterConfig config(int sessionWindow) {
        List<ReplicaInfo> replicas = new ArrayList<>();
        for (int id = 0; id < 4; id++) {
            replicas.add(new ReplicaInfo(id, "127.0.0.1", 7000 + id, TestCluster.publicKey(NodeId.replica(id))));
        }
        ProtocolParameters usual = ProtocolParameters.DEFAULT;
        ProtocolParameters parameters = new ProtocolParameters(
                usual.checkpointInterval(),
                usual.window(),
                8,
                2_000,
                1 << 20,
                10,
                2_000,
                150,
                4_000,
                1_000,
                60_000,
                200,
                10_000,
                sessionWindow,
                16,
                64 << 20,
                0,
                0,
                ProtocolParameters.NO_PREFERRED_PRIMARY);
        return new ClusterConfig(Digest.of(Bytes.utf8("terms")), replicas, List.of(), parameters);
    }

    private void runTo(int id, long seq) {
        SegmentJournal journal =
                SegmentJournal.openWithoutThread(folders.get(id).path(), Runnable::run, failure -> {
                    throw failure;
                });
        OutcomeRecord outcome = OutcomeRecord.of(seq, Digest.ZERO, Digest.ZERO, out -> {});
        journal.append(() -> List.of(PromiseSealer.outcomeEntry(outcome)), () -> {});
        journal.close();
    }

    private long change(List<ReplicaFolder> here, long after) {
        return new ExecutionParametersChange(BEFORE, here).apply(NEXT, after);
    }

    /** Returns the sequence number after which the last parameters of each replica apply. */
    private List<Long> after() {
        return folders.stream()
                .map(folder -> ExecutionParametersFile.read(folder.terms()))
                .map(terms -> terms.get(terms.size() - 1).afterSeq())
                .toList();
    }

    @Test
    void interruptedChangeResumesAtTheSameSequenceNumber() {
        long begun = change(folders.subList(0, 1), 400);
        assertThat(change(folders, 0)).isEqualTo(begun).isEqualTo(400);
        assertThat(after()).containsOnly(400L);
        runTo(0, 5_000);
        assertThat(change(folders, 0)).as("repeating a completed change").isEqualTo(400);
        assertThat(after()).containsOnly(400L);
    }

    @Test
    void interruptedChangeRestartsIfReplicasHavePassedIt() {
        change(folders.subList(0, 1), 400);
        for (int id = 1; id < 4; id++) {
            runTo(id, 1_000);
        }
        assertThatThrownBy(() -> change(folders, 400))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("nothing can change after 400");
        assertThat(change(folders, 0)).isEqualTo(1_000 + WINDOW);
        assertThat(after()).containsOnly(1_000L + WINDOW);
        List<ExecutionParameters> first =
                ExecutionParametersFile.read(folders.get(0).terms());
        assertThat(first).as("the unfinished line is replaced").hasSize(2);
    }

    @Test
    void changeCanBeMovedBeforeItTakesEffect() {
        change(folders.subList(0, 2), 640);
        assertThat(change(folders.subList(0, 2), 900)).isEqualTo(900);
        change(folders.subList(2, 4), 900);
        assertThat(after()).containsOnly(900L);
    }

    @Test
    void changeCannotBeMovedAfterItTookEffect() {
        change(folders, 640);
        runTo(3, 700);
        for (long other : new long[] {500, 2_000}) {
            assertThatThrownBy(() -> change(folders, other))
                    .isInstanceOf(IllegalArgumentException.class)
                    .hasMessageContaining("use 640 on all machines");
        }
        assertThat(after()).as("no directory was changed").containsOnly(640L);
    }

    @Test
    void journalOfARejoiningReplicaDoesNotDetermineTheSequenceNumber() {
        new RejoinMarker(folders.get(0)).set();

        assertThatThrownBy(() -> change(folders.subList(0, 1), 0)).hasMessageContaining("still rejoining");
        assertThat(after()).containsOnly(0L);
    }

    @Test
    void replicaWithoutAJournalAdoptsTheSequenceNumberOfItsPeers() throws IOException {
        Files.move(folders.get(0).journal(), directory.resolve("lost"));

        change(folders.subList(1, 4), 640);
        change(folders.subList(0, 1), 640);

        assertThat(after()).containsOnly(640L);
    }

    @Test
    void lostJournalDoesNotDetermineTheSequenceNumber() throws IOException {
        Files.move(folders.get(0).journal(), directory.resolve("lost"));

        assertThatThrownBy(() -> change(folders.subList(0, 1), 0))
                .hasMessageContaining("its journal is corrupt or missing");
        assertThat(after()).containsOnly(0L);
    }
}
