package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.cli.service.BuggyPayments;
import io.pbft.cli.service.BuggyPayments.Bug;
import io.pbft.cli.service.BuggyPayments.Quote;
import io.pbft.cli.service.TestJars;
import io.pbft.client.ClientConfig;
import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftClient;
import io.pbft.protocol.membership.ServiceCondition;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.net.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * A consortium with a ledger survives five bugs in its pinned jar, under load and on real processes. The repairs use the
 * commands of docs/how-to/troubleshoot.md.
 */
@Tag("long")
class ServiceBugsIT {
    private static final List<String> ORGS = FourFounders.NAMES;
    private static final int NO_REPLICA = -1;
    private static final String EXCEEDED = "the service exceeded its limit";

    private final Map<Integer, PbftProcess> replicas = new TreeMap<>();

    @TempDir
    private Path temp;

    private Consortium orgs;
    private PaymentLoad load;
    private Path jars;
    private int version;

    @AfterEach
    void stop() {
        replicas.keySet().forEach(this::kill);
    }

    @Test
    @Timeout(900)
    void consortiumSurvivesFiveBugsWithoutLosingAWrite() throws Exception {
        orgs = new Consortium(temp);
        jars = Files.createDirectory(temp.resolve("jars"));
        try (PaymentLoad running = new PaymentLoad(foundCluster())) {
            load = running;
            load.awaitProgress();
            exceedWorkLimits();
            // The repairs face the view changes of the default timeouts, in a later era.
            pass("params set requestTimeoutMillis=1000 fairnessTimeoutMillis=4000 disconnectedTimeoutMillis=150");
            repairStuckCall();
            repairExhaustedHeap();
            repairDivergence();
            load.stopAndVerify();
        }
        auditLedgers();
    }

    private ClientConfig foundCluster() throws Exception {
        // With these timeouts, only a call that does not end can cause a view change, however slow the machine is.
        List<Path> genesis = orgs.found(
                ORGS,
                FreePorts.reserveOn("127.0.0.1", ORGS.size()),
                "--threshold 3 --accept-risks --parameter ledger=1 --parameter eventBytesMax=4000000"
                        + " --parameter requestTimeoutMillis=120000 --parameter fairnessTimeoutMillis=120000"
                        + " --parameter disconnectedTimeoutMillis=120000 --service",
                nextJar());
        for (int id = 0; id < ORGS.size(); id++) {
            start(id);
        }
        orgs.run("shop", "genesis install", genesis);
        Files.copy(orgs.dir("shop").resolve("cluster.json"), temp.resolve("genesis.json"));
        awaitAll("the replicas start", status -> status.connectedReplicas().size() >= 3);
        pass("client add --accept-risks --name shop --public-key " + orgs.run("shop", "key generate"));
        orgs.run("shop", "key install client-0");
        return ClientConfig.fromDirectory(orgs.dir("shop"), 0)
                .withDeadline(Duration.ofSeconds(PbftProcess.TIMEOUT_SECONDS));
    }

    private void exceedWorkLimits() {
        List<Long> before = viewChanges();
        for (Bug bug : List.of(Bug.LOOP, Bug.RECURSION)) {
            assertFails(() -> PbftClient.await(load.pay(bug)), EXCEEDED);
            assertFails(() -> load.payments().query(new Quote(bug)), EXCEEDED);
            assertFails(() -> load.payments().call(new Quote(bug)), EXCEEDED);
            load.awaitProgress();
        }
        assertThat(viewChanges()).isEqualTo(before);
    }

    private void repairStuckCall() throws Exception {
        CompletableFuture<?> payment = load.pay(Bug.REGEX);
        int stuck = awaitLostQuorum(id -> replicas.get(id).err().contains("is stuck: the service payments"));
        assertThat(orgs.attempt(ORGS.get(stuck), "doctor").out()).contains("SERVICE_STUCK", "BuggyPayments.route");

        repair(prepare(stuck), 3);

        assertFails(() -> PbftClient.await(payment), PaymentLoad.SUSPENDED);
        activateNextJar();
    }

    private void repairExhaustedHeap() throws Exception {
        CompletableFuture<?> payment = load.pay(Bug.ALLOCATION);
        int halted = awaitLostQuorum(id -> !replicas.get(id).handle().isAlive());
        String log = replicas.get(halted).result().err();
        assertThat(log)
                .contains("OutOfMemoryError", "pbft repair prepare", "BuggyPayments.route")
                .doesNotContain("bug report");

        repair(prepare(halted), 0);

        assertFails(() -> PbftClient.await(payment), PaymentLoad.SUSPENDED);
        activateNextJar();
    }

    private void repairDivergence() throws Exception {
        CompletableFuture<?> payment = load.pay(Bug.SET_ORDER);
        awaitAll("the outcomes differ", status -> status.events().getOrDefault("STATES_DIFFER", 0L) > 0);
        assertThat(payment).isNotDone();
        repair(prepare(1), NO_REPLICA);
        assertFails(() -> PbftClient.await(payment), PaymentLoad.SUSPENDED);
        activateNextJar();
    }

    /** Returns a stopped replica. It may not have sent its COMMIT, so some peers may never execute the batch. */
    private int awaitLostQuorum(IntPredicate hasStopped) {
        load.await("two replicas stop", () -> ids().filter(hasStopped).count() >= 2);
        return ids().filter(hasStopped).findFirst().orElseThrow();
    }

    private Path prepare(int id) throws Exception {
        Path repair = orgs.newMail();
        System.out.println(orgs.run(ORGS.get(id), "repair prepare", repair));
        return repair;
    }

    /** Approves and applies a repair. The organization of the replica {@code absent} only restarts it afterwards. */
    private void repair(Path repair, int absent) throws Exception {
        int[] present = ids().filter(id -> id != absent).toArray();
        for (int id : present) {
            // Under load, a replica may have voted for more batches than the repair lists.
            if (orgs.run(ORGS.get(id), "proposal show", repair).contains("cannot accept this repair")) {
                orgs.run(ORGS.get(id), "repair prepare", repair);
            }
        }
        StringBuilder approvals = new StringBuilder();
        for (int id : present) {
            approvals.append(orgs.run(ORGS.get(id), "proposal approve", repair)).append('\n');
        }
        Path all = orgs.mail(approvals.toString());
        for (int id : present) {
            assertThat(orgs.run(ORGS.get(id), "repair apply", repair, all)).contains("Restart replica " + id);
            restart(id);
        }
        load.awaitIncrements();
        assertFails(() -> load.payments().query(new Quote(Bug.NONE)), PaymentLoad.SUSPENDED);
        ServiceCondition suspended = new ServiceCondition("payments", ServiceCondition.SUSPENDED, "", 0);
        load.await(
                "a replica reports the suspension",
                () -> status(present[0]).stream()
                        .anyMatch(status -> status.services().conditions().contains(suspended)));
        if (absent != NO_REPLICA) {
            restart(absent);
        }
    }

    private void activateNextJar() throws Exception {
        pass("service activate --accept-risks", nextJar());
        load.awaitProgress();
        long reached = status(1).orElseThrow().lastExecuted();
        awaitAll("all replicas follow", status -> status.lastExecuted() >= reached);
    }

    /** Replays the ledger of replica 2, which had its own results after the divergence. */
    private void auditLedgers() throws Exception {
        orgs.run("birch", "backup", orgs.newMail());
        long stable = status(1).orElseThrow().stableCheckpoint();
        awaitAll(
                "the ledgers are complete",
                status ->
                        status.stableCheckpoint() >= stable && !status.ledger().hasGaps());
        Path genesis = temp.resolve("genesis.json");
        for (int id = 0; id < ORGS.size(); id++) {
            terminate(id);
            assertThat(replicas.get(id).err()).doesNotContain("EQUIVOCATION");
            ClusterFixture.run("ledger", "verify", ledger(id), "--genesis", genesis);
        }
        String replay = ClusterFixture.run(
                "ledger", "replay", ledger(2), "--genesis", genesis, "--service", jars, "--work-dir", temp);
        Matcher end = Pattern.compile("Reproduced the certified state root \\w+ at sequence number (\\d+)")
                .matcher(replay);
        assertThat(end.find()).as(replay).isTrue();
        assertThat(Long.parseLong(end.group(1))).isGreaterThanOrEqualTo(stable);
        assertThat(replay).doesNotContain("keeps the state", "with permission");
        assertThat(replay.lines().filter(line -> line.contains("suspends the service payments")))
                .hasSize(3);
    }

    private Path ledger(int id) {
        return orgs.dir(ORGS.get(id)).resolve("replica-" + id).resolve("ledger");
    }

    /** Each version keeps the bugs, because the later steps need them. */
    private Path nextJar() throws IOException {
        return TestJars.withNestedClasses(jars, BuggyPayments.class, BuggyPayments.NAME, ++version);
    }

    private void pass(String command, Object... arguments) throws Exception {
        orgs.pass(orgs.propose("acme", command, arguments), "acme", "birch", "cedar");
    }

    private static void assertFails(ThrowingCallable call, String message) {
        assertThatThrownBy(call).isInstanceOf(OperationFailedException.class).hasMessageContaining(message);
    }

    private List<Long> viewChanges() {
        return ids().mapToObj(id -> status(id).orElseThrow().viewChanges()).toList();
    }

    private void awaitAll(String description, Predicate<ReplicaStatus> condition) {
        Eventually.holds(
                description,
                () -> ids().allMatch(id -> status(id).filter(condition).isPresent()));
    }

    private Optional<ReplicaStatus> status(int id) {
        return Optional.ofNullable(StatusResult.query(new ClusterDirectory(orgs.dir(ORGS.get(id))), id)
                .status());
    }

    private static IntStream ids() {
        return IntStream.range(0, ORGS.size());
    }

    private void start(int id) throws IOException {
        Object[] words = {"replica", "--dir", orgs.dir(ORGS.get(id)), "--id", id, "--service", jars};
        replicas.put(id, PbftProcess.startAfter("export JAVA_TOOL_OPTIONS=-Xmx192m", words));
    }

    private void restart(int id) throws Exception {
        terminate(id);
        kill(id);
        start(id);
    }

    private void terminate(int id) throws Exception {
        replicas.get(id).handle().destroy();
        replicas.get(id).result();
    }

    private void kill(int id) {
        replicas.get(id).close();
        System.out.println(replicas.get(id).err());
    }
}
