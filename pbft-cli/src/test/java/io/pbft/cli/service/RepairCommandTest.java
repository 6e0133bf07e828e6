package io.pbft.cli.service;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.admin.internal.AdminConnection;
import io.pbft.client.admin.internal.JarManager;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.JarChange;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.protocol.repair.KeptState;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.protocol.service.Service;
import io.pbft.replica.core.admin.RepairRules;
import io.pbft.replica.core.replicated.SystemEntry;
import io.pbft.replica.driver.ReplayDriver;
import io.pbft.replica.journal.JournalContents;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.disk.ExecutedBatchesFile;
import io.pbft.support.Exit;
import io.pbft.support.jar.ServiceFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Follows the guide for repairs in a cluster with an administrator and a ledger. */
@Tag("slow")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class RepairCommandTest {
    private static final int UNCONFIRMED = 4;
    private static final int CONFIRMED = 5;
    private static final int LAST_WITH_OPT_OUT = 6;

    private final Replicas replicas = new Replicas();

    @TempDir
    private Path temp;

    private Path dir;
    private Path jars;
    private Path nextJar;
    private Path repair;
    private ClusterConfig cluster;

    /** Starts a cluster at a feature level, and waits for a stable checkpoint. */
    private void start(int level, boolean hasLedger) throws IOException {
        start(level, hasLedger, true);
    }

    private void start(int level, boolean hasLedger, boolean confirms) throws IOException {
        dir = temp.resolve("cluster");
        repair = temp.resolve("repair");
        jars = Files.createDirectory(temp.resolve("jars"));
        Path buggy = TestJars.buggy(jars);
        nextJar =
                confirms ? TestJars.pinned(jars, 2, "corrected") : TestJars.withNestedClasses(jars, BuggyEcho.class, 2);
        run("init", "--dir", dir, "--base-port", ClusterFixture.reserveFourPorts(), "--ledger=" + hasLedger);
        Path file = dir.resolve("cluster.json");
        String id = ClusterConfig.read(file, new Ed25519()).clusterId().toHex();
        Files.writeString(file, Files.readString(file).replace(id, id.substring(0, id.length() - 1) + level));
        cluster = ClusterConfig.read(file, new Ed25519());
        IntStream.range(0, 4).forEach(each -> ReplicaFolder.of(dir, each).keepFirstCluster(cluster));
        IntStream.range(0, 4).forEach(this::restart);
        run("service", "activate", "--dir", dir, buggy, "--accept-risks", "--no-confirm-outcomes=" + !confirms);
        run("put", "--dir", dir, "deleted", "1");
        run("backup", "--dir", dir, temp.resolve("early.backup"));
        long stable = cluster.parameters().checkpointInterval();
        replicas.awaitAll("a stable checkpoint", status -> status.stableCheckpoint() >= stable);
    }

    @AfterEach
    void stop() {
        System.setProperty(BuggyEcho.RELEASED, "true");
        replicas.stopAll();
        System.clearProperty(BuggyEcho.RELEASED);
    }

    @Test
    void divergedClusterKeepsOneStateAndItsLedgerReplays() throws IOException {
        start(UNCONFIRMED, true);
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            client.submit(Service.prefix("echo").concat(Bytes.utf8("differ"))).join();
        }
        run("delete", "--dir", dir, "deleted");
        run("put", "--dir", dir, "acknowledged", "kept");

        assertThat(failure("repair", "prepare", "--dir", dir, "--id", 0, repair))
                .contains("does not report a stuck call");
        assertThat(failure("repair", "prepare", "--dir", dir, "--id", 0, "--suspend", "ecko", "--keep", repair))
                .contains("runs no service ecko");
        // The replicas detect the divergence only at the checkpoint that this attempt requests.
        run("repair", "prepare", "--dir", dir, "--id", 0, "--keep", temp.resolve("first"));
        long next = replicas.status(0).stableCheckpoint() + 1;
        assertThat(failure("repair", "prepare", "--dir", dir, "--id", 0, "--at", next, repair))
                .contains("would drop batches that were executed");
        assertThat(run("repair", "prepare", "--dir", dir, "--id", 0, repair))
                .contains("Replica 0 has the kept state", "the service echo")
                .doesNotContain("Dropped operations");
        Eventually.holds(
                "the review compares with all replicas",
                () -> run("proposal", "show", "--dir", dir, repair).split("echoorder\" is ", -1).length == 4);

        RepairFile file = RepairFile.decode(Bytes.wrap(Files.readAllBytes(repair)));
        requireReviewToRejectForgeries(file);
        requireReplayToReject(file.approved());
        Path elsewhere = Files.createDirectory(temp.resolve("elsewhere"));
        Files.copy(dir.resolve("cluster.json"), elsewhere.resolve("cluster.json"));
        Path key = dir.resolve("admin-0/key.pem");
        assertThat(failure("proposal", "approve", "--dir", elsewhere, "--admin", key, repair))
                .contains("its kept state is unverified");
        assertThat(failure("proposal", "approve", "--dir", dir, "--admin", dir.resolve("client-0/key.pem"), repair))
                .contains("not a current approval key");
        Path approval = Files.writeString(
                temp.resolve("approval"),
                run(
                        "proposal",
                        "approve",
                        "--dir",
                        elsewhere,
                        "--admin",
                        key,
                        "--digest",
                        file.repair().digest().toHex(),
                        repair));

        assertThat(failure("proposal", "submit", "--dir", dir, repair, approval))
                .contains("pbft repair apply");
        apply(0, approval);
        Eventually.holds(
                "the doctor names the repair",
                () -> CommandRun.of("doctor", "--dir", dir).out().contains("REPAIR_PENDING"));
        // A restart must neither forget the repair nor sign a different state.
        restart(0);
        apply(1, approval);
        apply(2, approval);

        assertThat(run("get", "--dir", dir, "--timeout", PbftProcess.TIMEOUT_SECONDS, "acknowledged"))
                .isEqualTo("kept");
        assertThat(CommandRun.of("get", "--dir", dir, "deleted").exit()).isEqualTo(Exit.NEGATIVE_RESULT);
        Eventually.holds(
                "the replica without the repair follows",
                () -> replicas.status(3).stableCheckpoint() >= file.repair().resumeSeq());
        assertThat(run("repair", "apply", "--dir", dir, "--id", 3, repair, approval))
                .contains("Nothing was changed");
        correctAndAudit();
    }

    @Test
    void restartedReplicaKeepsTheStateOfItsFirstExecution() throws IOException {
        start(UNCONFIRMED, true);
        run("put", "--dir", dir, "acknowledged", "kept");
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            client.submit(Service.prefix("echo").concat(Bytes.utf8("released"))).join();
            client.submit(Service.prefix("echo").concat(Bytes.utf8("differ"))).join();
        }
        Path first = temp.resolve("first");
        run("repair", "prepare", "--dir", dir, "--id", 1, "--keep", first);
        KeptState before = keptState(first);

        System.setProperty(BuggyEcho.RELEASED, "true");
        restart(1);
        Eventually.holds(
                "the second execution has replaced the ledger's entries",
                () -> Files.exists(dir.resolve("replica-1/ledger/superseded"))
                        && SegmentJournal.readWithoutLock(dir.resolve("replica-1"), loss -> {}).stream()
                                .anyMatch(entry ->
                                        entry.kind() == JournalEntry.Kind.CHECKPOINT && entry.seq() > before.seq()));

        assertThat(run("repair", "prepare", "--dir", dir, "--id", 1, "--suspend", "echo", "--keep", repair))
                .contains("If replicas were restarted");
        assertThat(keptState(repair).root()).isEqualTo(before.root());
        completeRepair();
    }

    @Test
    void stoppedReplicaCannotDropWritesAfterItsLastCheckpoint() throws IOException {
        start(UNCONFIRMED, true);
        run("put", "--dir", dir, "acknowledged", "kept");
        Path first = temp.resolve("first");
        long write;
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            client.submit(Service.prefix("echo").concat(Bytes.utf8("differ"))).join();
            awaitExecution(1, "differ");
            // The first attempt makes the replicas take a checkpoint, which does not cover the next write.
            run("repair", "prepare", "--dir", dir, "--id", 1, "--keep", first);
            var unused = client.submit(Service.prefix("echo").concat(Bytes.utf8("store")));
            write = awaitExecution(1, "store");
            client.close(Duration.ofMillis(1));
        }
        replicas.stopAll();

        assertThat(failure("repair", "prepare", "--dir", dir, "--id", 1, "--at", write, repair))
                .contains("would drop batches that were executed");
        assertThat(failure("repair", "prepare", "--dir", dir, "--id", 1, "--keep", repair))
                .containsOnlyOnce("cannot request a checkpoint from replica 1: it is not running");
        // A power failure can lose the record of the last executed batches.
        Path record = Files.move(dir.resolve("replica-1/repair.batches"), temp.resolve("record"));
        assertThat(List.of(
                        failure("repair", "prepare", "--dir", dir, "--id", 1, "--keep", repair),
                        failure("repair", "prepare", "--dir", dir, "--id", 1, "--keep", "--at", write, repair),
                        failure("repair", "prepare", "--dir", dir, "--id", 1, "--from", first, repair)))
                .allSatisfy(error -> assertThat(error).contains("may have been acknowledged"));
        assertThat(repair).doesNotExist();
        assertThat(run("repair", "prepare", "--dir", dir, "--id", 1, "--keep", "--allow-loss", temp.resolve("lossy")))
                .contains("Dropped operations");

        Files.move(record, dir.resolve("replica-1/repair.batches"));
        IntStream.range(0, 4).forEach(this::restart);
        Eventually.holds("the rollback", () -> replicas.status(1).events().getOrDefault("WENT_BACK", 0L) > 0);
        awaitExecution(1, "store");
        assertThat(failure("repair", "prepare", "--dir", dir, "--id", 1, repair))
                .contains("changed when a restart");
        assertThat(run("repair", "prepare", "--dir", dir, "--id", 1, "--allow-loss", repair))
                .doesNotContain("Dropped operations");
        assertThat(failure("proposal", "approve", "--dir", dir, repair)).contains("permits the loss");
        completeRepair("--accept-risks");
    }

    @Test
    void repairOfDivergedOutcomesNeedsEveryMemberOrASignedPermission() throws IOException {
        start(CONFIRMED, false);
        run("put", "--dir", dir, "acknowledged", "kept");
        awaitCertificates("acknowledged");
        submitUntil("differ", () -> replicas.ids().stream().allMatch(id -> events(id, "STATES_DIFFER") > 0));
        replicas.stopAll();

        assertThat(run("repair", "prepare", "--dir", dir, "--id", 0, "--keep", repair))
                .contains("the service echo", "Every replica must apply", "3] are offline");
        Repair first = prepared();
        assertThat(first.kept()).isEmpty();
        assertThat(preparedSeq(0, "differ")).contains(first.firstDroppedSeq());
        apply(1, approve());

        Files.delete(repair);
        assertThat(run("repair", "prepare", "--dir", dir, "--allow-loss", repair))
                .contains("only an absent replica");
        assertThat(prepared().resumeSeq()).isGreaterThan(first.resumeSeq());
        completeRepair("--accept-risks");
    }

    @Test
    void replicaRejectsARepairIfTheSlowCallHasReturned() throws IOException {
        start(UNCONFIRMED, false);
        submitUntil("loop", () -> replicaInCall("loop").isPresent());
        int id = replicaInCall("loop").orElseThrow();
        assertThat(run("repair", "prepare", "--dir", dir, "--id", id, repair)).contains("the service echo");
        run("repair", "apply", "--dir", dir, "--id", id, repair, approve());
        System.setProperty(BuggyEcho.RELEASED, "true");
        long slow = awaitExecution(id, "loop");
        assertThat(failure("proposal", "approve", "--dir", dir, repair))
                .contains("cannot accept this repair", "--accept-risks");

        restart(id);

        assertThat(dir.resolve("replica-" + id + "/repair.rejected")).exists();
        run("repair", "prepare", "--dir", dir, "--id", id, repair);
        assertThat(prepared().firstDroppedSeq()).isGreaterThan(slow);
    }

    @Test
    void changedWriteStopsARepairWithoutPermission() throws IOException {
        start(UNCONFIRMED, false);
        run("put", "--dir", dir, "acknowledged", "kept");
        run("call", "--dir", dir, "--service", "echo", "--encoding", "text", "store");
        awaitExecution(0, "store");
        submitUntil("exhaust", () -> haltedReplica().isPresent());
        replicas.stopAll();
        run("repair", "prepare", "--dir", dir, "--allow-loss", repair);
        assertThat(prepared().permittedLoss()).isEqualTo(Repair.Loss.NONE);

        // The property has the effect of a corrected build.
        System.setProperty(BuggyEcho.RELEASED, "true");
        apply(0, approve());
        Eventually.holds("the end of the attempt", () -> events(0, "REPAIR") == 2);
        long changed = awaitExecution(0, "store");
        assertThat(replicas.status(0).lastExecuted()).isEqualTo(changed);

        assertThat(run("repair", "prepare", "--dir", dir, "--allow-loss", repair))
                .contains("any acknowledged result");
        completeRepair("--accept-risks");
    }

    @Test
    @Tag("long")
    void stateIsKeptIfAnActivationFollowsTheDivergence() throws IOException {
        start(CONFIRMED, false, false);
        run("call", "--dir", dir, "--service", "echo", "--encoding", "text", "store");
        run("call", "--dir", dir, "--service", "echo", "--encoding", "text", "differ");
        run("put", "--dir", dir, "acknowledged", "kept");
        Path first = temp.resolve("first");
        List<Bytes> keys = List.of(KeyFiles.readPrivate(dir.resolve("admin-0/key.pem")));
        // Replicas hold all replies once their checkpoints differ, so the activation's checks must precede that.
        try (AdminConnection admin = new AdminConnection(cluster, keys, ClientConfig.DEADLINE) {
            @Override
            protected <R extends AdminResult> R call(AdminOperation operation, Class<R> type) {
                if (operation instanceof ApprovedChange(JarChange _, var _)) {
                    run("repair", "prepare", "--dir", dir, "--keep", first);
                }
                return super.call(operation, type);
            }
        }) {
            JarManager changes = new JarManager(admin);
            var change = changes.activation(ServiceFiles.readPinned(nextJar).version());
            var unused = CompletableFuture.runAsync(() -> changes.apply(change, false));
            awaitHeldOutcomes();
        }

        run("repair", "prepare", "--dir", dir, "--id", 0, "--keep", first);
        assertThat(keptState(first)).isNotNull();
        assertThat(run("repair", "prepare", "--dir", dir, repair)).contains("Dropped operations");
        Digest root = keptState(repair).root();
        run("repair", "prepare", "--dir", dir, "--id", 3, repair);
        assertThat(keptState(repair).root()).isEqualTo(root);
        completeRepairOnAllReplicas();
    }

    @Test
    @Tag("long")
    void heldBatchIsDroppedWithADivergedActivation() throws IOException {
        start(CONFIRMED, false, false);
        run("call", "--dir", dir, "--service", "echo", "--encoding", "text", "store");
        run("put", "--dir", dir, "acknowledged", "kept");
        List<Bytes> keys = List.of(KeyFiles.readPrivate(dir.resolve("admin-0/key.pem")));
        // The primary stops proposing soon after the divergence, so the client is already connected.
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0));
                AdminConnection admin = new AdminConnection(cluster, keys, ClientConfig.DEADLINE)) {
            client.submit(TestJars.CALL).join();
            JarManager changes = new JarManager(admin);
            var change = changes.activation(ServiceFiles.readPinned(nextJar).version());
            var unused = CompletableFuture.runAsync(() -> changes.apply(change.withoutConfirmation(), false));
            awaitHeldOutcomes();
            var unusedReply = client.submit(TestJars.CALL);
            Eventually.holds(
                    "the divergence", () -> replicas.ids().stream().allMatch(id -> events(id, "STATES_DIFFER") > 0));
            client.close(Duration.ofMillis(1));
        }

        run("repair", "prepare", "--dir", dir, repair);
        assertThat(prepared().firstDroppedSeq()).isEqualTo(lastJournaled(0, JournalEntry.Kind.OUTCOME));
        completeRepairOnAllReplicas();
    }

    @Test
    @Tag("long")
    void nextAttemptDropsTheDivergedOutcomeThatARepairKept() throws IOException {
        start(CONFIRMED, false);
        run("put", "--dir", dir, "acknowledged", "kept");
        awaitCertificates("acknowledged");
        submitUntil("differ", () -> replicas.ids().stream().allMatch(id -> events(id, "STATES_DIFFER") > 0));
        replicas.stopAll();
        long seq = preparedSeq(0, "differ").orElseThrow();
        // A repair from the next batch is the result of a call that never returned there.
        run("repair", "prepare", "--dir", dir, "--at", seq + 1, repair);
        Path late = Files.copy(repair, temp.resolve("late"));

        run("repair", "prepare", "--dir", dir, repair);
        assertThat(prepared().firstDroppedSeq()).isEqualTo(seq);

        repair = late;
        apply(0, approve());
        long end = prepared().resumeSeq();
        Eventually.holds("the end of the attempt", () -> lastJournaled(0, JournalEntry.Kind.CHECKPOINT) == end);
        replicas.stop(0);
        run("repair", "prepare", "--dir", dir, "--id", 0, repair);
        assertThat(prepared().firstDroppedSeq()).isEqualTo(seq);
        completeRepairOnAllReplicas();
    }

    @Test
    @Tag("long")
    void writesBetweenADivergenceAndAnActivationSurviveWithoutPermission() throws IOException {
        start(LAST_WITH_OPT_OUT, false, false);
        run("call", "--dir", dir, "--service", "echo", "--encoding", "text", "store");
        run("call", "--dir", dir, "--service", "echo", "--encoding", "text", "differ");
        run("put", "--dir", dir, "acknowledged", "kept");
        List<Bytes> keys = List.of(KeyFiles.readPrivate(dir.resolve("admin-0/key.pem")));
        try (AdminConnection admin = new AdminConnection(cluster, keys, ClientConfig.DEADLINE)) {
            JarManager changes = new JarManager(admin);
            var change = changes.activation(ServiceFiles.readPinned(nextJar).version());
            var unused = CompletableFuture.runAsync(() -> changes.apply(change, false));
            Eventually.holds(
                    "the divergence", () -> replicas.ids().stream().allMatch(id -> events(id, "STATES_DIFFER") > 0));
        }

        run("repair", "prepare", "--dir", dir, repair);
        assertThat(prepared().kept()).isPresent();
        assertThat(prepared().permittedLoss()).isEqualTo(Repair.Loss.NONE);
        completeRepair();
    }

    private void awaitHeldOutcomes() {
        Eventually.holds(
                "an outcome without a certificate",
                () -> replicas.ids().stream()
                        .allMatch(id -> lastJournaled(id, JournalEntry.Kind.OUTCOME)
                                > replicas.status(id).stableCheckpoint()));
    }

    private long lastJournaled(int id, JournalEntry.Kind kind) {
        return SegmentJournal.readWithoutLock(dir.resolve("replica-" + id), loss -> {}).stream()
                .filter(entry -> entry.kind() == kind)
                .mapToLong(JournalEntry::seq)
                .reduce(0, Math::max);
    }

    /** Approves only once, because a review warns about a replica that has already signed the repaired state. */
    private void completeRepairOnAllReplicas() throws IOException {
        Path approval = approve();
        apply(3, approval);
        completeRepair(approval);
    }

    private void completeRepair(String... options) throws IOException {
        completeRepair(approve(options));
    }

    private void completeRepair(Path approval) {
        IntStream.range(0, 3).forEach(id -> apply(id, approval));
        assertThat(run("get", "--dir", dir, "--timeout", PbftProcess.TIMEOUT_SECONDS, "acknowledged"))
                .isEqualTo("kept");
    }

    private Path approve(String... options) throws IOException {
        Stream<Object> command = Stream.of("proposal", "approve", "--dir", dir, repair);
        return Files.writeString(
                temp.resolve("approval"),
                run(Stream.concat(command, Stream.of(options)).toArray()));
    }

    private Repair prepared() throws IOException {
        return RepairFile.decode(Bytes.wrap(Files.readAllBytes(repair))).repair();
    }

    private long events(int id, String name) {
        return replicas.status(id).events().getOrDefault(name, 0L);
    }

    private void submitUntil(String operation, BooleanSupplier hasEffect) {
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            var unused = client.submit(Service.prefix("echo").concat(Bytes.utf8(operation)));
            Eventually.holds("the effect of " + operation, hasEffect);
            client.close(Duration.ofMillis(1));
        }
    }

    private Optional<Integer> replicaInCall(String text) {
        return replicas.ids().stream()
                .filter(id -> preparedSeq(id, text)
                        .flatMap(ExecutedBatchesFile.read(ReplicaFolder.of(dir, id))::unfinishedCall)
                        .isPresent())
                .findFirst();
    }

    /** A reply shows only that f + 1 replicas have the certificate of its batch. */
    private void awaitCertificates(String text) {
        long seq = replicas.ids().stream()
                .flatMap(id -> preparedSeq(id, text).stream())
                .findFirst()
                .orElse(0L);
        for (int id : replicas.ids()) {
            Eventually.holds(
                    "the certificate",
                    () -> replicas.status(id).stableCheckpoint() >= seq
                            || SegmentJournal.readWithoutLock(dir.resolve("replica-" + id), loss -> {}).stream()
                                    .anyMatch(entry ->
                                            entry.kind() == JournalEntry.Kind.CONFIRMED && entry.seq() >= seq));
        }
    }

    /** Returns the sequence number of the batch that contains the text, once the replica has executed it. */
    private long awaitExecution(int id, String text) {
        Eventually.holds(
                "replica " + id + " has executed " + text,
                () -> preparedSeq(id, text)
                        .filter(seq -> seq <= replicas.status(id).lastExecuted())
                        .isPresent());
        return preparedSeq(id, text).orElseThrow();
    }

    private static KeptState keptState(Path file) throws IOException {
        return RepairFile.decode(Bytes.wrap(Files.readAllBytes(file)))
                .repair()
                .kept()
                .orElseThrow();
    }

    @Test
    void haltedReplicaRejectsAnEarlyPositionAndAMisspelledService() throws IOException {
        start(CONFIRMED, true);
        run("put", "--dir", dir, "acknowledged", "kept");
        awaitCertificates("acknowledged");
        submitUntil("exhaust", () -> haltedReplica().isPresent());
        int id = haltedReplica().orElseThrow();
        replicas.stopAll();

        // On a slow machine, a stable checkpoint may already cover the write.
        long early = preparedSeq(id, "acknowledged").orElse(1L);
        assertThat(failure("repair", "prepare", "--dir", dir, "--id", id, "--at", early, repair))
                .containsAnyOf("would drop batches that were executed", "Check --at");
        long at = preparedSeq(id, "exhaust").orElseThrow();
        assertThat(failure("repair", "prepare", "--dir", dir, "--id", id, "--at", at, "--suspend", "ecko", repair))
                .contains("no pinned jar ecko");
        run("repair", "prepare", "--dir", dir, "--id", id, repair);
        assertThat(prepared().firstDroppedSeq()).isEqualTo(at);
        assertThat(prepared().service()).isEqualTo("echo");
        requireBackupToNameTheDroppedBatches(id, at);
    }

    private void requireBackupToNameTheDroppedBatches(int id, long at) throws IOException {
        apply(id, Files.writeString(temp.resolve("approval"), run("proposal", "approve", "--dir", dir, repair)));
        replicas.stop(id);
        Path backup = temp.resolve("pending.backup");
        String advice = "--replay-until " + (at - 1);

        run("backup", "--dir", dir, "--id", id, "--accept-risks", backup);
        assertThat(failure(
                        "restore",
                        "--config",
                        dir.resolve("cluster.json"),
                        "--dir",
                        temp.resolve("new"),
                        "--replay-until",
                        0,
                        backup))
                .contains("reports a pending repair");

        assertThat(failure(
                        "restore",
                        "--config",
                        dir.resolve("cluster.json"),
                        "--dir",
                        temp.resolve("new"),
                        "--replay-service",
                        jars,
                        backup))
                .contains("halts a replica", advice);
        assertThat(run(
                        "export",
                        "--dir",
                        dir,
                        "--backup",
                        backup,
                        "--accept-risks",
                        "--replay-service",
                        jars,
                        "--replay-until",
                        at - 1))
                .contains("acknowledged");
    }

    private Optional<Long> preparedSeq(int id, String text) {
        List<JournalEntry> journal = SegmentJournal.readWithoutLock(dir.resolve("replica-" + id), loss -> {});
        return JournalContents.read(journal, cluster.era()).batches().stream()
                .filter(each -> Bytes.wrap(Codec.encode(each.batch()))
                        .toHex()
                        .contains(Bytes.utf8(text).toHex()))
                .map(each -> each.certificate().seq())
                .findFirst();
    }

    private Optional<Integer> haltedReplica() {
        return replicas.ids().stream()
                .filter(id -> replicas.status(id).state().equals("HALTED"))
                .findFirst();
    }

    private void requireReviewToRejectForgeries(RepairFile file) throws IOException {
        assertThat(failure("proposal", "approve", "--dir", dir, withThreshold(file)))
                .contains("which a service cannot affect");
        RepairFile withoutEntries =
                new RepairFile(file.approved(), file.base(), file.batches(), List.of(), OutcomeHistory.EMPTY);
        assertThat(failure("repair", "prepare", "--dir", dir, "--id", 0, "--from", write(withoutEntries), repair))
                .contains("do not lead to its kept state");
        RepairFile unknown = keeping(file, new KeptState(file.repair().baseSeq() + 1, Digest.ZERO, Map.of(), Map.of()));
        String digest = unknown.repair().digest().toHex();
        assertThat(failure("proposal", "approve", "--dir", dir, "--digest", digest, write(unknown)))
                .contains("its kept state is unverified");
    }

    private void requireReplayToReject(ApprovedRepair unapproved) {
        ReplayDriver driver = new ReplayDriver(
                cluster, cluster, new MemoryStateStore(new MemoryStateStore.Disk()), new KvStateMachine());
        assertThat(driver.recordRepair(unapproved)).isEmpty();
        assertThat(driver.installKeptState(unapproved)).contains(RepairRules.NOT_APPROVED);
    }

    /** Writes the repair of a Byzantine replica, whose kept state changes the number of necessary approvals. */
    private Path withThreshold(RepairFile file) throws IOException {
        KeptState kept = file.repair().kept().orElseThrow();
        Map<Bytes, Optional<Bytes>> system = new TreeMap<>(kept.system());
        system.put(SystemEntry.CONFIGURATION_NUMBER.key(), Optional.of(Bytes.wrap(new byte[12])));
        return write(keeping(file, new KeptState(kept.seq(), kept.root(), system, kept.application())));
    }

    private static RepairFile keeping(RepairFile file, KeptState kept) {
        Repair old = file.repair();
        Repair forged = new Repair(
                old.clusterId(),
                old.era(),
                old.baseSeq(),
                kept.seq() + 1,
                old.resumeSeq(),
                old.service(),
                old.batches(),
                Optional.of(kept));
        return new RepairFile(
                new ApprovedRepair(forged, List.of()),
                file.base(),
                file.batches(),
                file.keptEntries(),
                OutcomeHistory.EMPTY);
    }

    private Path write(RepairFile forged) throws IOException {
        return Files.write(temp.resolve("forged"), forged.encode().toByteArray());
    }

    private void correctAndAudit() {
        String effect = "keeps the state";
        assertThat(failure("call", "--dir", dir, "--service", "echo", "--encoding", "text", "call"))
                .contains("a repair has suspended it");
        run("service", "activate", "--dir", dir, jars.resolve("echo-2.jar"));
        assertThat(run("call", "--dir", dir, "--service", "echo", "--encoding", "text", "call"))
                .contains("corrected");
        run("backup", "--dir", dir, "--id", 1, temp.resolve("late.backup"));
        long stable = replicas.status(1).stableCheckpoint();
        Eventually.holds("the last replica has copied the ledger", () -> {
            ReplicaStatus status = replicas.status(3);
            return status.stableCheckpoint() >= stable && !status.ledger().hasGaps();
        });
        replicas.stopAll();

        Path ledger = dir.resolve("replica-3/ledger");
        Path genesis = dir.resolve("replica-3/cluster.first.json");
        run("ledger", "verify", ledger, "--genesis", genesis);
        assertThat(run("ledger", "replay", ledger, "--genesis", genesis, "--service", jars, "--work-dir", temp))
                .contains("Reproduced the certified state root", effect, "suspends the service echo");
        assertThat(run("ledger", "show", ledger, "--genesis", genesis)).contains("acknowledged", effect);
        assertThat(run("ledger", "show", ledger, "--genesis", genesis, "--service", jars, "--work-dir", temp, "--json"))
                .contains("acknowledged", "\"approvedBy\"");
    }

    private void apply(int id, Path approval) {
        assertThat(run("repair", "apply", "--dir", dir, "--id", id, repair, approval))
                .contains("Restart replica " + id);
        restart(id);
    }

    private void restart(int id) {
        replicas.stopIfRunning(id);
        replicas.start(dir, id, ServiceFiles.of(List.of(jars)).forReplay(BuiltInServices.of(cluster)));
    }

    private static String failure(Object... words) {
        CommandRun run = CommandRun.of(words);
        assertThat(run.exit()).as(run.out()).isNotZero();
        return run.err();
    }
}
