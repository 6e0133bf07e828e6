package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.client.ClientConfig;
import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftClient;
import io.pbft.client.Reply;
import io.pbft.client.admin.AdminClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.StateMachine;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.location.LedgerLocation;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.ServerOptions;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.replica.service.PinnedJar;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.io.InputStream;
import java.net.Proxy;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;
import picocli.CommandLine;

/** Takes services through their versions with the commands, on real replicas in this process. */
@Tag("slow")
@Timeout(180)
class JarLifecycleTest {
    private static final List<String> ORGANIZATIONS = List.of("a", "b", "c", "d");

    private final Replicas replicas = new Replicas();
    private final List<Throwable> halts = new CopyOnWriteArrayList<>();

    @TempDir
    private Path temp;

    private ClientConfig client;
    private int files;
    private long lastCallSeq;

    @AfterEach
    void stopReplicas() {
        replicas.stopAll();
        assertThat(halts).isEmpty();
    }

    @Test
    void organizationsAgreeOnEachJarAndALateReplicaContinuesByItself() throws IOException {
        Path first = TestJars.pinned(temp.resolve("audit"), 1, "one");
        Path second = TestJars.pinned(temp.resolve("build"), 2, "two");
        Path a = temp.resolve("a");
        found(first, true);
        assertThat(call()).isEqualTo("one");

        assertProposalNotesNativeCode(a);

        assertOptOutIsRefused(a, second);
        Path proposal = propose("service", "activate", second, "--accept-risks", "--min-steps=65536");
        assertThat(run("proposal", "show", "--dir", temp.resolve("b"), proposal))
                .contains("version 2 of the service echo", TestJars.sha256(second), TestJars.sha256(first));
        TestJars.pinned(jars(0), 2, "two");
        TestJars.pinned(jars(1), 2, "two");
        TestJars.pinned(jars(2), 2, "unapproved");
        assertThat(submit(proposal, "--accept-risks").err())
                .contains("replica 2 lacks the jar; replica 3 lacks the jar");
        assertThat(run("upgrade", "status", "--dir", a))
                .contains("service echo: version 1, sha256 " + TestJars.sha256(first))
                .contains("replicas [0, 1] hold version 2 of the service echo (sha256 " + TestJars.sha256(second));
        assertThat(call()).isEqualTo("one");

        TestJars.pinned(jars(2), 2, "two");
        Path rival = propose("service", "activate", TestJars.pinned(temp.resolve("rival"), 2, "rival"));
        assertThat(run("proposal", "status", "--dir", a, proposal)).startsWith("open");
        assertThat(submit(proposal, "--accept-risks").exit()).isZero();
        assertThat(run("proposal", "status", "--dir", a, proposal)).startsWith("executed");
        assertThat(run("proposal", "status", "--dir", a, rival)).startsWith("stale");
        assertThat(call()).isEqualTo("two");
        awaitHalt(3, second);
        assertThat(run("status", "--dir", a)).contains("halted: version 2", "service echo: version 2, sha256 ");
        for (List<String> command : List.of(List.of("status"), List.of("config"), List.of("upgrade", "status"))) {
            JsonNode services = Json.parse(run(Stream.concat(command.stream(), Stream.of("--dir", a, "--json"))
                            .toArray()))
                    .path("services");
            assertThat(services.findValuesAsText("name"))
                    .containsExactly("echo", "etcd", "guest", "pbft-features", "zookeeper");
            assertThat(services.get(0).path("sha256").asText()).isEqualTo(TestJars.sha256(second));
        }

        TestJars.pinned(jars(3), 2, "two");
        awaitCaughtUp(3);
        certify(a);
        replicas.stop(2);
        assertThat(call()).isEqualTo("two");
        assertNextVersionKeepsThePrice(a);
        assertThat(submit(propose("service", "retire", "echo")).exit()).isZero();
        assertThat(call()).startsWith("the service echo was retired, or a repair has suspended it");
        assertThat(run("proposal", "status", "--dir", a, proposal)).startsWith("accepted");
        assertThat(System.getProperty(PinnedEcho.RAN + "unapproved")).isNull();

        certify(a);
        CommandRun incomplete = replay(a, first.getParent());
        assertThat(incomplete.exit()).isEqualTo(Exit.USAGE);
        assertThat(incomplete.err())
                .contains("cannot check", "version 2", TestJars.sha256(second))
                .doesNotContain("wrong");
        assertReplays(a, first.getParent(), second);
    }

    private void assertProposalNotesNativeCode(Path a) throws IOException {
        Map<String, String> entries = TestJars.pinnedEntries(2, "native");
        entries.put("libfast.so", "");
        Path doubtful = TestJars.write(temp.resolve("native.jar"), entries);
        assertThat(CommandRun.of(
                                "service",
                                "activate",
                                "--dir",
                                a,
                                doubtful,
                                "--propose",
                                temp.resolve("native.proposal"))
                        .out())
                .contains("Note: native.jar: libfast.so: native code");
    }

    @Test
    void serviceWithReleasesMovesToPinnedJarsWithoutDowntime() throws IOException {
        Path dir = createCluster();
        Path first = TestJars.of(temp, TestJars.First.class);
        Path both = TestJars.of(temp, TestJars.BothWithAChangedFirst.class);
        Path third = TestJars.pinned(jars(0), 3, "three");
        for (int id = 0; id < 4; id++) {
            start(dir, id, first);
        }
        assertThat(call()).isEqualTo("one");
        certify(dir);
        assertThat(backupNotes(dir)).contains("Copy the jar with the service echo (SHA-256 " + TestJars.sha256(first));
        for (int id = 3; id >= 0; id--) {
            start(dir, id, both, jars(0));
        }
        assertThat(CommandRun.of("service", "activate", "--dir", dir, third).err())
                .contains("must have version 2");
        run("upgrade", "activate", "--dir", dir, "--service", "echo=2");
        assertThat(call()).isEqualTo("two");
        assertThat(run("config", "--dir", dir))
                .contains("echo: version 2, not pinned, sha256 " + TestJars.sha256(both));
        assertThat(run("service", "activate", "--dir", dir, third, "--accept-risks", "--min-steps=65536"))
                .contains(TestJars.sha256(third));
        assertThat(call()).isEqualTo("three");

        certify(dir);
        assertThat(backupNotes(dir))
                .contains("version 3 of the service echo (SHA-256 " + TestJars.sha256(third))
                .contains("Copy " + dir.resolve("replica-0/kept-jars"))
                .doesNotContain(TestJars.sha256(both));
        for (int id = 3; id >= 0; id--) {
            start(dir, id, jars(0));
            assertThat(call()).isEqualTo("three");
            awaitCaughtUp(id);
            assertThat(replicas.status(id).otherConfigurations()).isEmpty();
        }

        certify(dir);
        assertReplays(dir, both, jars(0), first);
        for (CommandRun incomplete :
                List.of(replay(dir, jars(0)), replay(dir, both, jars(0)), replay(dir, first, jars(0)))) {
            assertThat(incomplete.exit()).isNotZero();
            assertThat(incomplete.err()).contains("cannot check", "echo").doesNotContain("wrong");
        }
    }

    @Test
    void failedTimerIsReportedAfterARestartAndFiresInTheNextVersion() throws IOException {
        Path dir = createCluster();
        Path jars = Files.createDirectories(jars(0));
        Path first = TestJars.write(jars.resolve("1.jar"), TestJars.pinnedEntries(TimedEcho.class, 1, ""));
        Path second = TestJars.write(jars.resolve("2.jar"), TestJars.pinnedEntries(TimedEcho.class, 2, ""));
        IntStream.range(0, 4).forEach(id -> start(dir, id, jars));
        run("service", "activate", "--dir", dir, first);
        assertThat(List.of(call(), call())).containsOnly("open");
        certify(dir);
        URI metrics = URI.create("http://127.0.0.1:" + replicas.get(0).adminPort() + "/metrics");
        try (InputStream body = metrics.toURL().openConnection(Proxy.NO_PROXY).getInputStream()) {
            assertThat(new String(body.readAllBytes(), StandardCharsets.UTF_8))
                    .contains("pbft_service_operations_total{kind=\"operation\",service=\"echo\"} 2.0")
                    .contains("pbft_service_operations_total{kind=\"timer\",service=\"echo\"} 1.0")
                    .contains("pbft_service_rejections_total{kind=\"timer\",service=\"echo\"} 1.0")
                    .containsPattern("pbft_service_steps_total.* [1-9]");
        }

        for (int id = 3; id >= 0; id--) {
            start(dir, id, jars);
            awaitCaughtUp(id);
        }
        awaitConditions(1);
        assertThat(CommandRun.of("doctor", "--dir", dir).out()).contains("TIMERS_FAILED");
        assertThat(run("status", "--dir", dir)).contains("service echo has 1 failed timer");
        assertThat(Json.parse(run("status", "--dir", dir, "--json")).at("/serviceConditions/0/count"))
                .hasToString("1");

        run("service", "activate", "--dir", dir, second);
        awaitConditions(0);
        assertThat(call()).isEqualTo("paid");
        certify(dir);
        assertReplays(dir, jars);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void jarThatIsLostOrDoesNotStartMustBeRetiredBeforeItIsReplaced(boolean isLost) throws IOException {
        Path first = TestJars.write(temp.resolve("first.jar"), TestJars.pinnedEntries(NoProvider.class, 1, ""));
        found(first, !isLost);
        Eventually.holds(
                "all replicas report that they cannot run the jar",
                () -> replicas.statuses().stream()
                        .noneMatch(status -> status.services().missingJars().isEmpty()));
        for (int id = 0; id < 4; id++) {
            TestJars.pinned(jars(id), 2, "two");
        }
        Path second = jars(0).resolve("echo-2.jar");
        assertThat(submit(propose("service", "activate", second)).err()).contains("retire the service first");
        assertThat(submit(propose("service", "retire", "echo")).exit()).isZero();
        replicas.awaitAll(
                "all replicas have retired the service",
                status -> status.services().missingJars().isEmpty());
        assertThat(submit(propose("service", "activate", second)).exit()).isZero();
        assertThat(call()).isEqualTo("two");
    }

    private void awaitConditions(int count) {
        replicas.awaitAll(
                "all replicas report " + count + " conditions",
                status -> status.state().equals("NORMAL")
                        && status.services().conditions().size() == count);
    }

    @Test
    void addedServiceReplaysAndReachesALearnerAndARestoredCluster() throws IOException {
        Path dir = createCluster();
        Path first = TestJars.pinned(jars(0), 1, "one");
        Files.createDirectories(jars(3));
        for (int id = 0; id < 4; id++) {
            start(dir, id, jars(id < 3 ? 0 : 3));
        }
        assertThat(call()).isEqualTo("this cluster has no service of that name");
        assertThat(CommandRun.of("service", "activate", "--dir", dir, first).err())
                .contains("replica 3 lacks the jar");
        Path late = TestJars.pinned(jars(3), 1, "one");
        assertThat(run("service", "activate", "--dir", dir, first, "--dry-run")).contains("Nothing was changed");
        run("service", "activate", "--dir", dir, first);
        assertThat(call()).isEqualTo("one");
        assertLinesTravelInBundles(dir);
        Path backup = certify(dir);
        assertReplays(dir, first);

        assertLearnerWaitsFor(first, dir);

        replicas.stopAll();
        Path restored = temp.resolve("restored");
        List<Object> restore =
                new ArrayList<>(List.of("restore", "--accept-risks", "--trust-backup-keys", "--dir", restored, backup));
        FreePorts.reserveOn("127.0.0.1", 4).forEach(port -> restore.add("--replica=127.0.0.1:" + port));
        run(restore.toArray());
        client = ClientConfig.fromDirectory(restored, 0);
        for (int id = 0; id < 3; id++) {
            start(restored, id, jars(0));
        }
        assertThat(call()).isEqualTo("one");

        // The activation precedes the restored cluster, so only a state transfer can reveal it to replica 3.
        Files.delete(late);
        Path lost = Files.move(restored.resolve("replica-3"), temp.resolve("lost"));
        Files.move(
                lost.resolve("key.pem"),
                Files.createDirectory(restored.resolve("replica-3")).resolve("key.pem"));
        start(restored, 3, ServerOptions.DEFAULT.withRejoin(true), jars(3));
        Eventually.holds(
                "replica 3 executes",
                () -> call().equals("one") && replicas.status(3).halted() != null);
        awaitHalt(3, first);
        assertThat(run("status", "--dir", restored)).contains("lacks the jar with version 1 of the service echo");
        TestJars.pinned(jars(0), 2, "two");
        assertThat(CommandRun.of("service", "activate", "--dir", restored, TestJars.pinned(jars(3), 2, "two"))
                        .err())
                .contains("replica 3 lacks or cannot start the active jar");
        TestJars.pinned(jars(3), 1, "one");
        awaitCaughtUp(3);
    }

    private void assertLinesTravelInBundles(Path dir) throws IOException {
        long before = lastCallSeq;
        run(
                "call",
                "--dir",
                dir,
                "--service=echo",
                "--lines",
                Files.writeString(temp.resolve("rows"), "{}\n".repeat(200)));
        assertThat(call()).isEqualTo("one");
        assertThat(lastCallSeq - before).isLessThan(50);
    }

    private void assertOptOutIsRefused(Path dir, Path jar) {
        String proposal = "--propose=" + temp.resolve("refused");
        CommandRun refused = CommandRun.of(
                "service", "activate", "--dir", dir, jar, "--no-confirm-outcomes", "--accept-risks", proposal);
        assertThat(refused.err()).contains("feature level 7", "Omit the option");
    }

    private void assertNextVersionKeepsThePrice(Path dir) throws IOException {
        Path proposal = propose("service", "activate", TestJars.pinned(temp.resolve("third"), 3, "three"));
        assertThat(run("proposal", "show", "--dir", dir, proposal)).contains("at least 65536 steps");
    }

    private void assertLearnerWaitsFor(Path jar, Path dir) throws IOException {
        Bytes secret = Digest.of(Bytes.utf8("learner")).toBytes();
        ReplicaInfo joining = new ReplicaInfo(
                4,
                "127.0.0.1",
                FreePorts.reserveOn("127.0.0.1", 1).get(0),
                new Ed25519().signer(secret).publicKey());
        ReplicaFolder folder = ReplicaFolder.of(dir, 4);
        Files.createDirectory(folder.path());
        KeyFiles.writePrivate(folder.key(), secret);
        folder.markNew();
        folder.markJoining(joining.address());
        try (AdminClient admin = AdminClient.fromDirectory(dir)) {
            admin.addMember(joining);
            start(dir, 4, Files.createDirectory(jars(4)));
            awaitHalt(4, jar);
            assertThat(admin.pendingMembers()).isPresent();
            Files.copy(jar, jars(4).resolve("any-name.jar"));
            assertThat(admin.awaitMembers(Duration.ofMinutes(2)).replicas()).contains(joining);
        }
    }

    @Test
    void upgradeNamesAPinnedJarAndTheProblemOfAnUnreachableReplica() throws IOException {
        Path dir = createCluster();
        Path jar = TestJars.pinned(jars(0), 1, "one");
        for (int id = 0; id < 4; id++) {
            start(dir, id, jars(0));
        }
        run("service", "activate", "--dir", dir, jar, "--max-depth", 900);
        replicas.awaitAll(
                "all replicas report the jar",
                status -> status.services().active().stream()
                        .anyMatch(service -> service.name().equals("echo")));
        Path next = TestJars.pinned(jars(0), 2, "two");
        assertThat(CommandRun.of("service", "activate", "--dir", dir, next, "--max-steps", 2_000_000)
                        .err())
                .contains("from 10000000 to 2000000", "Nothing was changed")
                .doesNotContain("--max-depth");
        try (AdminClient admin = AdminClient.fromDirectory(dir)) {
            assertThat(admin.jarActivation(PinnedJar.read(next).version()).limits())
                    .contains(new WorkLimits(WorkLimits.DEFAULT.steps(), 900));
        }
        String pinned = CommandRun.of("upgrade", "activate", "--dir", dir, "--service", "echo=2")
                .err();
        replicas.stop(3);
        String unreachable = CommandRun.of("upgrade", "activate", "--dir", dir, "--service", "guest=3")
                .err();

        assertThat(pinned + unreachable).contains("runs from a pinned jar", "replica 3: connection refused");
    }

    @Test
    void learnerDoesNotWarnAboutTheJarOfTheGenesis() throws IOException {
        found(TestJars.pinned(temp, 1, "one"), true);
        Path dir = temp.resolve("a");
        ReplicaFolder folder = ReplicaFolder.of(dir, 4);
        Files.createDirectory(folder.path());
        KeyFiles.writePrivate(folder.key(), Digest.of(Bytes.utf8("learner")).toBytes());
        folder.markNew();
        folder.markJoining("127.0.0.1:" + FreePorts.reserveOn("127.0.0.1", 1).get(0));
        Path noJars = Files.createDirectory(jars(4));

        assertThat(logOfStart(dir, 4, noJars)).contains("is joining").doesNotContain("lacks the jar");
    }

    @Test
    void replicaWarnsThatItsClusterCannotBeRepaired() {
        NewCluster.local(4)
                .withParameters(
                        ProtocolParameters.builder().checkpointInterval(1).build())
                .in(temp);

        assertThat(logOfStart(temp, 0)).contains("checkpointInterval=1 cannot be repaired");
    }

    private String logOfStart(Path dir, int id, Path... services) {
        Logger logger = (Logger) LoggerFactory.getLogger("io.pbft.replica.server");
        ListAppender<ILoggingEvent> lines = new ListAppender<>();
        lines.list = new CopyOnWriteArrayList<>();
        lines.start();
        logger.addAppender(lines);
        logger.setLevel(Level.INFO);
        try {
            start(dir, id, services);
            return lines.list.toString();
        } finally {
            logger.setLevel(null);
            logger.detachAppender(lines);
        }
    }

    @Test
    void twoReplicasCannotShareTheJarsThatTheyHaveLoaded() {
        Path dir = createCluster();
        StateMachine shared = new ServiceOptions().load(BuiltInServices.of(client.cluster()));
        replicas.start(dir, 0, shared);
        assertThatThrownBy(() -> ReplicaServer.fromDirectory(dir, 1, shared))
                .hasMessageContaining("once for each replica");
        replicas.stop(0);
        replicas.start(dir, 1, shared);
    }

    private Path createCluster() {
        Path dir = temp.resolve("cluster");
        NewCluster.local(4)
                .withParameters(
                        ProtocolParameters.NEW_CLUSTER.toBuilder().ledger(1).build())
                .in(dir);
        client = ClientConfig.fromDirectory(dir, 0);
        return dir;
    }

    /** Founds and starts a cluster of four organizations, and registers a client. */
    private void found(Path jar, boolean installsJar) throws IOException {
        List<Integer> ports = List.copyOf(FreePorts.reserveOn("127.0.0.1", 4));
        List<Object> build = new ArrayList<>(List.of(
                "genesis", "build", "--accept-risks", "--threshold=3", "--parameter=ledger=1", "--service", jar));
        for (int id = 0; id < 4; id++) {
            String name = ORGANIZATIONS.get(id);
            build.add(save(run(
                    "org",
                    "create",
                    "--dir",
                    temp.resolve(name),
                    "--name",
                    name,
                    "--replica",
                    "127.0.0.1:" + ports.get(id))));
        }
        Path genesis = save(run(build.toArray()));
        assertThat(run("proposal", "show", "--dir", temp.resolve("a"), genesis)).contains(TestJars.sha256(jar));
        List<Path> approvals = approve("genesis", genesis);
        for (int id = 0; id < 4; id++) {
            Path dir = temp.resolve(ORGANIZATIONS.get(id));
            run(Stream.concat(Stream.of("genesis", "install", "--dir", dir, genesis), approvals.stream())
                    .toArray());
            Files.createDirectories(jars(id));
            if (installsJar) {
                Files.copy(jar, jars(id).resolve("echo-1.jar"));
            }
            start(dir, id, jars(id));
        }
        replicas.awaitConnected();
        Bytes secret = Digest.of(Bytes.utf8("client")).toBytes();
        assertThat(submit(
                                propose(
                                        "client",
                                        "add",
                                        "--accept-risks",
                                        "--public-key",
                                        new Ed25519().signer(secret).publicKey()),
                                "--accept-risks")
                        .exit())
                .isZero();
        client = ClientConfig.of(config(temp.resolve("a")), 0, secret);
    }

    private Path propose(Object... command) {
        Path file = temp.resolve("file-" + files++);
        run(Stream.concat(Stream.of(command), Stream.of("--dir", temp.resolve("a"), "--propose", file))
                .toArray());
        return file;
    }

    /** The approvers have saved no configuration, so they cannot compare an activation with the active version. */
    private List<Path> approve(String kind, Path file) throws IOException {
        List<Path> approvals = new ArrayList<>();
        for (String name : ORGANIZATIONS) {
            approvals.add(save(run(kind, "approve", "--accept-risks", "--dir", temp.resolve(name), file)));
        }
        return approvals;
    }

    private CommandRun submit(Path proposal, String... options) throws IOException {
        Stream<Object> command = Stream.concat(
                Stream.of("proposal", "submit", "--dir", temp.resolve("a"), proposal), Stream.of(options));
        return CommandRun.of(
                Stream.concat(command, approve("proposal", proposal).stream()).toArray());
    }

    private Path save(String text) throws IOException {
        return Files.writeString(temp.resolve("file-" + files++), text);
    }

    private Path jars(int id) {
        return temp.resolve("jars-" + id);
    }

    private static ClusterConfig config(Path dir) {
        return ClusterConfig.read(dir.resolve("cluster.json"), new Ed25519());
    }

    private void start(Path dir, int id, Path... services) {
        start(dir, id, ServerOptions.DEFAULT, services);
    }

    private void start(Path dir, int id, ServerOptions options, Path... services) {
        replicas.stopIfRunning(id);
        StateMachine machine = CommandLine.populateCommand(new ServiceOptions(), serviceOptions(services))
                .load(BuiltInServices.of(config(dir)));
        replicas.start(dir, id, machine, options.withOnHalt(halts::add));
    }

    private static String[] serviceOptions(Path... services) {
        return Stream.of(services).map(path -> "--service=" + path).toArray(String[]::new);
    }

    private String call() {
        try (PbftClient connected = PbftClient.connect(client)) {
            Reply reply = connected.call(TestJars.CALL);
            lastCallSeq = reply.seq();
            return reply.result().toUtf8();
        } catch (OperationFailedException e) {
            return e.getMessage();
        }
    }

    private void awaitHalt(int id, Path jar) throws IOException {
        Eventually.holds("replica " + id + " halts", () -> replicas.status(id).halted() != null);
        assertThat(replicas.status(id).halted()).contains(TestJars.sha256(jar), jars(id) + ". Obtain that jar");
    }

    private void awaitCaughtUp(int id) {
        long executed = replicas.statuses().stream()
                .mapToLong(ReplicaStatus::lastExecuted)
                .max()
                .orElseThrow();
        Eventually.holds(
                "replica " + id + " catches up",
                () -> replicas.status(id).state().equals("NORMAL")
                        && replicas.status(id).lastExecuted() >= executed);
    }

    /** Takes a backup, and waits until all replicas have its checkpoint and replica 0 has certified its ledger. */
    private Path certify(Path dir) {
        replicas.awaitExecuted(0, lastCallSeq);
        Path backup = temp.resolve("file-" + files++);
        long seq = Json.parse(run("backup", "--dir", dir, "--id", 0, backup, "--json"))
                .required("seq")
                .asLong();
        replicas.awaitAll("the checkpoint is stable", status -> status.stableCheckpoint() >= seq);
        LedgerReader ledger = new LedgerReader(
                LedgerLocation.open(dir.resolve("replica-0/ledger").toString()));
        Eventually.holds("the ledger has its head", () -> ledger.head().join().seq() >= seq);
        return backup;
    }

    /** Takes a backup, and returns its standard error. */
    private String backupNotes(Path dir) {
        CommandRun backup = CommandRun.of("backup", "--dir", dir, "--id", 0, temp.resolve("file-" + files++));
        assertThat(backup.exit()).as(backup.err()).isZero();
        assertThat(backup.out()).hasLineCount(2).doesNotContain("SHA-256");
        return backup.err();
    }

    private CommandRun replay(Path dir, Path... services) {
        Stream<Object> command = Stream.of(
                "ledger",
                "replay",
                dir.resolve("replica-0/ledger"),
                "--genesis",
                dir.resolve("cluster.json"),
                "--work-dir",
                temp);
        return CommandRun.of(
                Stream.concat(command, Stream.of(serviceOptions(services))).toArray());
    }

    private void assertReplays(Path dir, Path... services) {
        CommandRun replay = replay(dir, services);
        assertThat(replay.out()).as(replay.err()).contains("All outcomes match");
    }

    private static String run(Object... words) {
        CommandRun run = CommandRun.of(words);
        assertThat(run.exit()).as(run.err()).isZero();
        return run.out();
    }
}
