package io.pbft.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.replica.server.disk.BackupJournal;
import io.pbft.replica.server.disk.BackupOrigin;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Combines the journals of several survivors, which follow checkpoint 64. */
class JournalPlanTest {
    @TempDir
    private Path temp;

    private ClusterDirectory folder;
    private ClusterConfig cluster;

    @BeforeEach
    void createCluster() {
        folder = new ClusterDirectory(temp.resolve("cluster"));
        cluster = folder.create(new ClusterDirectory.Layout("127.0.0.1", List.of(1, 2, 3, 4), 1));
    }

    @Test
    void highestViewDecidesInEitherOrder() throws IOException {
        PreparedBatch abandoned = prepared(0, 65, batch(1));
        PreparedBatch committed = prepared(1, 65, batch(2));

        assertThat(plan(header(64, abandoned), header(64, committed)).executed())
                .containsExactly(committed);
        assertThat(plan(header(64, committed), header(64, abandoned)).executed())
                .containsExactly(committed);
    }

    @Test
    void batchAfterAGapIsReportedUntilAnotherJournalClosesTheGap() throws IOException {
        BackupFile.Header withGap = header(64, prepared(0, 65, batch(1)), prepared(0, 67, batch(2)));
        BackupFile.Header lagging = header(32, prepared(0, 33, batch(3)), prepared(0, 66, Batch.NULL));

        assertThat(plan(withGap).lastSeq()).isEqualTo(65);
        assertThat(plan(withGap).describeOmitted())
                .containsExactly("Sequence number 67 is left out, with operations 2 to 2 of client 0 in session 1.");
        assertThat(plan(withGap, lagging).lastSeq()).isEqualTo(67);
        assertThat(plan(withGap, lagging).omitted()).isEmpty();
    }

    @Test
    void summaryNamesTheLowestViewOfAnyExecutedCertificate() throws IOException {
        BackupFile.Header stale =
                header(64, prepared(0, 65, Batch.NULL), prepared(1, 66, batch(1)), prepared(0, 68, batch(2)));

        assertThat(plan(stale).summarize(List.of()).lowestView()).isZero();
        assertThat(plan(stale, header(64, prepared(1, 65, Batch.NULL)))
                        .summarize(List.of())
                        .lowestView())
                .isEqualTo(1);
    }

    @Test
    void oneBackupThatClaimsToBeEmbeddedDoesNotDiscardAllJournals() throws IOException {
        PreparedBatch acknowledged = prepared(0, 65, batch(1));
        BackupFile.Header embedded = header(64, List.of(), acknowledged);

        assertThatThrownBy(() -> plan(header(64, acknowledged), embedded))
                .hasMessageContainingAll("only some backups", "--replay-until 64");
        assertThat(plan(embedded, embedded).omitted()).containsExactly(acknowledged);
    }

    @Test
    void laterCheckpointOfAnotherSurvivorIsNotIgnored() {
        assertThatThrownBy(() -> plan(header(64), header(128))).hasMessageContaining("the later checkpoint 128");
    }

    @Test
    void batchWithoutAQuorumOfMatchingVotesIsRejected() {
        PreparedCertificate valid = prepared(0, 65, batch(1)).certificate();
        PreparedCertificate minority =
                new PreparedCertificate(valid.prePrepare(), valid.prepares().subList(0, 1));

        assertThatThrownBy(() -> plan(header(64, new PreparedBatch(valid, batch(2)))))
                .hasMessageContaining("did not sign");
        assertThatThrownBy(() -> plan(header(64, new PreparedBatch(minority, batch(1)))))
                .hasMessageContaining("did not sign");
    }

    @Test
    void batchFromBeforeTheRegistryIsNotSkippedSilently() throws IOException {
        JournalPlan plan = plan(header(64, prepared(0, 65, batch(1))));
        JournalReplay replay = new JournalReplay(plan, new JournalOptions(), new PrintWriter(new StringWriter()));

        assertThatThrownBy(
                        () -> replay.run(new DataInputStream(InputStream.nullInputStream()), "read", temp, entry -> {}))
                .hasMessageContainingAll("added administrators", "--replay-until 64");
    }

    @Test
    void journalsOfAnEarlierReleaseCountAsOneReplicaEach() throws IOException {
        BackupFile.Header old = header(64, prepared(0, 65, batch(1)));

        assertThat(plan(old, old).coverage().warnings(65)).hasSize(1);
        assertThat(plan(old, old, old).coverage().warnings(65)).isEmpty();
    }

    @Test
    void onlyMembersOfTheCheckpointsEraCount() throws IOException {
        JournalPlan plan = plan(
                from(new BackupOrigin(0, 0, true, 0, 0)),
                from(new BackupOrigin(1, 1, true, 0, 0)),
                from(new BackupOrigin(4, 0, true, 0, 0)));

        assertThat(plan.coverage().replicas()).containsExactly(0);
    }

    @Test
    void repairInAnyBackupIsReportedUnlessTheCheckpointIncludesIt() throws IOException {
        JournalCoverage coverage = plan(
                        from(new BackupOrigin(0, 0, true, 0, 0)),
                        from(new BackupOrigin(1, 0, true, 40, 64)),
                        from(new BackupOrigin(2, 0, true, 66, 128)))
                .coverage();

        assertThat(coverage.warnings(66)).singleElement().asString().contains("Replica 2", "--replay-until 65");
        assertThat(coverage.warnings(65)).singleElement().asString().doesNotContain("--replay-until");
    }

    private BackupFile.Header from(BackupOrigin origin) {
        BackupJournal journal = new BackupJournal(
                List.of(), List.of(), List.of(), Optional.empty(), OutcomeHistory.EMPTY, Optional.of(origin));
        return new BackupFile.Header(cluster, header(64).checkpoint(), 0, List.of(), journal);
    }

    private JournalPlan plan(BackupFile.Header main, BackupFile.Header... others) throws IOException {
        List<Path> files = new ArrayList<>();
        for (BackupFile.Header other : others) {
            Path file = Files.createTempFile(temp, "other", ".backup");
            try (DataOutputStream out = new DataOutputStream(Files.newOutputStream(file))) {
                BackupFile.writeHeader(out, other);
            }
            files.add(file);
        }
        return JournalPlan.of(main, List.of(cluster), new JournalOptions().with(files, List.of()));
    }

    private BackupFile.Header header(long seq, PreparedBatch... batches) {
        return header(seq, List.of("etcd"), batches);
    }

    private BackupFile.Header header(long seq, List<String> services, PreparedBatch... batches) {
        return new BackupFile.Header(
                cluster,
                new CheckpointCertificate(seq, Digest.ZERO, List.of()),
                0,
                List.of(),
                new BackupJournal(
                        List.of(batches),
                        services,
                        List.of(),
                        Optional.empty(),
                        OutcomeHistory.EMPTY,
                        Optional.empty()));
    }

    private Batch batch(long number) {
        Request request = new Request(0, 1, 1, number, 0, List.of(Bytes.utf8("operation")));
        Sealer client = sealer(NodeId.client(0), folder.clientDirectory(0));
        return new Batch(1, List.of(client.seal(request).message()));
    }

    private PreparedBatch prepared(int view, long seq, Batch batch) {
        Signed<PrePrepare> prePrepare = replica(view)
                .seal(new PrePrepare(view, seq, batch.digest(), view))
                .message();
        List<Signed<Prepare>> votes = new ArrayList<>();
        for (int id = 2; id < 4; id++) {
            votes.add(
                    replica(id).seal(new Prepare(view, seq, batch.digest(), id)).message());
        }
        return new PreparedBatch(new PreparedCertificate(prePrepare, votes), batch);
    }

    private Sealer replica(int id) {
        return sealer(NodeId.replica(id), folder.replicaDirectory(id));
    }

    private Sealer sealer(NodeId node, Path directory) {
        Bytes key = KeyFiles.readPrivate(directory.resolve("key.pem"));
        return new Sealer(cluster.clusterId(), node, new Ed25519().signer(key));
    }
}
