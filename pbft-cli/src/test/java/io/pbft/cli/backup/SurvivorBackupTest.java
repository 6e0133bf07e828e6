package io.pbft.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.cli.service.TestJars;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.service.Rejection;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.config.JarServices;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.support.jar.ServiceFiles;
import io.pbft.support.jar.ServiceJar;
import io.pbft.support.text.Json;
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
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Backs up replicas that are stopped, restarted or stuck after they acknowledged a write. */
@Tag("slow")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class SurvivorBackupTest {
    private static volatile Runnable onCall = () -> {};

    private final Replicas replicas = new Replicas();
    private final Semaphore blocked = new Semaphore(0);

    @TempDir
    private Path temp;

    private Path dir;
    private Path jar;
    private Path pinnedJars;
    private ClusterConfig cluster;
    private long lastPutSeq;

    /** A service whose operations run {@link #onCall}. */
    public static final class Faulty extends TestJars.First implements StateMachine {
        @Override
        public StateMachine create() {
            return this;
        }

        @Override
        public Bytes apply(Operation operation, State state) {
            onCall.run();
            return Bytes.EMPTY;
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.EMPTY;
        }
    }

    /** From generation 7 on, the replicas confirm the outcomes of all batches, so their journals need no code. */
    private void takeACheckpoint(int generation) throws IOException {
        dir = temp.resolve("cluster");
        jar = TestJars.of(temp, Faulty.class);
        pinnedJars = Files.createDirectory(temp.resolve("pinned"));
        NewCluster.local(4).in(dir);
        ClusterFixture.lowerGeneration(dir, generation);
        cluster = ClusterConfig.read(dir.resolve("cluster.json"), new Ed25519());
        List.of(0, 1, 2, 3).forEach(this::start);
        put("early");
        assertThat(backUp(3, "first").required("upToDate").asBoolean()).isTrue();
    }

    @AfterEach
    void stop() {
        onCall = () -> {};
        blocked.release(100);
        replicas.stopAll();
    }

    @Test
    void restartedSurvivorWithoutAQuorumIsNotUpToDateButKeepsItsJournal() throws IOException {
        takeACheckpoint(6);
        // The quorum now needs the COMMIT of replica 3.
        replicas.stop(2);
        put("acknowledged");
        awaitExecution(3);
        stop();
        start(3);

        assertThat(backUp(3, "last").required("upToDate").asBoolean()).isFalse();
        assertThat(export("last", "--replay-service", jar).out()).contains("acknowledged");
        assertThat(export("last").err()).contains("the replicas ran echo [1]");
        // Only the other backup has a journal that names the jar.
        copyWithoutJournal("last", "checkpoint");
        Path patched = TestJars.of(temp, TestJars.Patched.class);
        CommandRun wrongJar = export("checkpoint", "--other-backup", temp.resolve("last"), "--replay-service", patched);
        assertThat(wrongJar.exit()).isEqualTo(2);
        assertThat(wrongJar.err()).contains("the replicas ran echo [1]");
    }

    @Test
    void replicaThatMissedAWriteIsUpToDateOnlyWithIt() throws IOException {
        takeACheckpoint(7);
        replicas.stop(3);
        put("acknowledged");
        start(3);
        Eventually.holds(
                "it has a quorum", () -> replicas.status(3).connectedReplicas().size() >= 2);

        assertThat(backUp(3, "last").required("upToDate").asBoolean()).isTrue();
        assertThat(export("last").out()).contains("acknowledged");
    }

    @Test
    void stuckReplicaYieldsEverythingBeforeTheOperationThatNeverReturns() throws Exception {
        takeACheckpoint(7);
        replicas.stop(2);
        put("acknowledged");
        long stuckSeq = awaitExecution(3) + 1;
        onCall = blocked::acquireUninterruptibly;
        JsonNode report;
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            var unused = client.submit(Service.prefix("echo").concat(Bytes.utf8("loop")));
            Eventually.holds("a replica is stuck", blocked::hasQueuedThreads);
            report = backUp(3, "last");
        }
        assertThat(report.required("upToDate").asBoolean()).isFalse();
        onCall = () -> {
            throw new StackOverflowError();
        };
        JsonNode journal = report.required("journal");
        long lastSeq = journal.get(journal.size() - 1).required("seq").asLong();
        assertThat(lastSeq).isGreaterThanOrEqualTo(stuckSeq);

        CommandRun halted = export("last", "--replay-service", jar);
        assertThat(halted.exit()).isEqualTo(1);
        assertThat(halted.err()).contains("StackOverflowError", "--replay-until " + (lastSeq - 1));
        CommandRun limited = export("last", "--replay-service", jar, "--replay-until", lastSeq - 1);
        assertThat(limited.out()).contains("acknowledged");
        assertThat(limited.err()).contains("Sequence number " + lastSeq + " is left out", "of client 0");

        StringWriter err = new StringWriter();
        String advice = "is still executing. If it never returns";
        onCall = () -> Eventually.holds(
                "the command names the batch", () -> err.toString().contains(advice));
        JournalOptions options = new JournalOptions().with(List.of(), List.of(jar));
        try (InputStream in = Files.newInputStream(temp.resolve("last"))) {
            new BackupCheck.Reader(Optional.empty(), options, temp, new PrintWriter(err)).read(in, "read", entry -> {});
        }
        assertThat(err.toString()).contains(advice, "--replay-until " + (lastSeq - 1));
    }

    @Test
    void jarThatTheReplicasDidNotRunCannotExecuteTheirJournal() throws IOException {
        takeACheckpoint(7);
        replicas.stop(2);
        put("acknowledged");
        awaitExecution(3);
        stop();
        backUp(3, "last");
        Path replaced = TestJars.of(Files.createDirectory(temp.resolve("replaced")), TestJars.First.class);

        CommandRun export = export("last", "--replay-service", replaced, "--replay-service", jar);

        assertThat(export.exit()).isEqualTo(2);
        assertThat(export.err()).contains(replaced.toString(), "Omit that jar");
    }

    @Test
    void journalThatActivatesAPinnedJarNeedsThatJarOnlyToRunAgain() throws IOException {
        takeACheckpoint(7);
        Path second = TestJars.pinned(pinnedJars, 2, "second-answer");
        ClusterFixture.run("service", "activate", "--accept-risks", "--dir", dir, second);
        ClusterFixture.run("call", "--dir", dir, "--service", "echo", "--encoding", "text", "call");
        stop();
        List.of(0, 1, 2).forEach(id -> backUp(id, "last-" + id));
        List<Object> others =
                List.of("--other-backup=" + temp.resolve("last-1"), "--other-backup=" + temp.resolve("last-2"));

        assertThat(export("last-0", others.get(0), others.get(1), "--replay-service", jar, "--changes")
                        .err())
                .contains("Obtain that jar", "--replay-service");
        JournalOptions journals =
                new JournalOptions().with(List.of(temp.resolve("last-1"), temp.resolve("last-2")), List.of(jar));
        StringBuilder entries = new StringBuilder();
        BackupEntries.read(dir, temp.resolve("last-0"), journals, entries);
        assertThat(entries).contains("second-answer");
        Path third = TestJars.pinned(temp, 3, "third-answer");
        assertThat(ClusterFixture.run(
                        "service",
                        "try",
                        third,
                        "--config=" + dir.resolve("cluster.json"),
                        "--backup",
                        temp.resolve("last-0"),
                        others.get(0),
                        others.get(1),
                        "--service",
                        jar,
                        "--service",
                        second,
                        "--work-dir",
                        temp,
                        "--max-pause",
                        Integer.MAX_VALUE,
                        "--json"))
                .contains("succeeded");
    }

    @Test
    void replayReportsAnUnconfirmedJarButNotItsRejection() throws IOException {
        takeACheckpoint(6);
        replicas.stop(2);
        Runnable reject = () -> {
            throw new Rejection("NO_FUNDS", "the account is empty");
        };
        onCall = reject;
        assertThat(CommandRun.of("call", "--dir", dir, "--service", "echo", "--encoding", "text", "call")
                        .err())
                .contains("NO_FUNDS");
        put("acknowledged");
        awaitExecution(3);
        stop();
        backUp(3, "last");

        onCall = reject;
        assertThat(export("last", "--replay-service", jar).err())
                .doesNotContain("lacks some of their code")
                .contains("did not confirm the outcomes");
        onCall = () -> {
            throw new IllegalStateException();
        };
        assertThat(export("last", "--replay-service", jar).err()).contains("lacks some of their code");
    }

    @Test
    void journalAfterAnEraBoundaryVerifiesWithTheConfigurationBeforeIt() throws IOException {
        takeACheckpoint(7);
        Path earlier = Files.copy(dir.resolve("cluster.json"), temp.resolve("earlier.json"));
        ClusterFixture.run("params", "set", "--dir", dir, "sessionWindow=2048");
        replicas.awaitEra(1);
        replicas.stop(2);
        put("acknowledged");
        awaitExecution(3);
        stop();
        backUp(3, "last");

        assertThat(ClusterFixture.run("verify", "--config", earlier, temp.resolve("last")))
                .contains("is valid");
        Path restored = temp.resolve("restored");
        CommandRun restore = CommandRun.of(
                "restore",
                "--accept-risks",
                "--config",
                dir.resolve("cluster.json"),
                "--dir",
                restored,
                "--replay-service",
                jar,
                temp.resolve("last"));
        assertThat(restore.exit()).isZero();
        assertThat(restore.err()).contains("replica IDs: [3]");
        dir = restored;
        backUp(0, "restored.backup");
        assertThat(export("restored.backup").out()).contains("early", "acknowledged");
    }

    private void copyWithoutJournal(String from, String to) throws IOException {
        try (DataInputStream in = new DataInputStream(Files.newInputStream(temp.resolve(from)));
                DataOutputStream out = new DataOutputStream(Files.newOutputStream(temp.resolve(to)))) {
            BackupFile.Header head = BackupFile.readHeader(in);
            BackupFile.writeHeader(
                    out,
                    new BackupFile.Header(head.cluster(), head.checkpoint(), head.entryCount(), head.eraProofPages()));
            in.transferTo(out);
        }
    }

    private void start(int id) {
        StateMachine machine = ServiceFiles.of(List.of(jar, pinnedJars)).forReplay(BuiltInServices.of(cluster));
        replicas.start(dir, id, new JarServices(machine, ServiceJar.load(jar).builds(), false));
    }

    private void put(String key) {
        String reply =
                ClusterFixture.run("put", "--dir", dir, "--timeout", PbftProcess.TIMEOUT_SECONDS, "--json", key, "1");
        lastPutSeq = Json.parse(reply).required("seq").asLong();
    }

    private long awaitExecution(int id) {
        replicas.awaitExecuted(id, lastPutSeq);
        return lastPutSeq;
    }

    private JsonNode backUp(int id, String name) {
        return Json.parse(
                ClusterFixture.run("backup", "--accept-risks", "--dir", dir, "--id", id, "--json", temp.resolve(name)));
    }

    private CommandRun export(String name, Object... options) {
        List<Object> words =
                new ArrayList<>(List.of("export", "--accept-risks", "--dir", dir, "--backup", temp.resolve(name)));
        words.addAll(List.of(options));
        return CommandRun.of(words.toArray());
    }
}
