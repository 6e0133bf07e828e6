package io.pbft.replica.server.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.config.JarServices;
import io.pbft.replica.server.doctor.Finding.Kind;
import io.pbft.replica.server.status.AbuseReport;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.replica.server.status.ReplacedPrimaries;
import io.pbft.replica.server.status.ServiceReporter;
import io.pbft.replica.server.status.SettingsStatus;
import io.pbft.replica.server.status.Versions;
import io.pbft.replica.server.testing.HealthReports;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.votes.VoteReport;
import io.pbft.replica.votes.VoteReport.Result;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Has one scenario for each kind of finding. The exhaustive switch makes the compiler require one for a new kind. */
class FindingTest {
    private static final String TRANSFER =
            "'transfer':{'seq':128,'phase':'FETCHING','bytesReceived':1,'bytesExpected':2,'entriesMissing':1,"
                    + "'entries':9,'sources':[]}";

    private static final String OTHER_PROGRAM = "'otherConfigurations':{'3':['it runs version 2']}";

    @TempDir
    private Path folder;

    private final List<ProbeResult> seen = new ArrayList<>();
    private ClusterConfig cluster;

    @BeforeEach
    void healthy() {
        cluster = NewCluster.at(List.of("a:1", "b:2", "c:3", "d:4")).in(folder);
        IntStream.range(0, 4).forEach(id -> seen.add(sighting(id, "'state':'NORMAL'", "1", List.of())));
        assertThat(health().findings()).isEmpty();
    }

    /** {@code status} contains the fields that differ from the default, in the format of {@code GET /status}. */
    private static ProbeResult sighting(int id, String status, String version, List<Integer> liars) {
        List<Integer> others =
                IntStream.range(0, 4).filter(other -> other != id).boxed().toList();
        String whole = "{'id':" + id + ",'view':3,'lastExecuted':1000,"
                + (status.contains("connectedReplicas") ? "" : "'connectedReplicas':" + others + ",") + status + "}";
        return ProbeResult.of(
                id,
                "host" + id,
                HealthReports.of(ReplicaStatus.parse(whole.replace('\'', '"')), true, "", version, 0, 1L << 40, liars),
                0,
                2);
    }

    private void says(int id, String status) {
        seen.set(id, sighting(id, status, "1", List.of()));
    }

    /** Gives two replicas to each of two organizations, either of which can approve alone. */
    private Object[] charterScene(Kind kind) {
        List<Descriptor> founders = new ArrayList<>();
        for (String name : List.of("acme", "birch")) {
            founders.add(new Descriptor(
                    name,
                    newKey(),
                    newKey(),
                    List.of(new Descriptor.Replica(name, 1, newKey()), new Descriptor.Replica(name, 2, newKey()))));
        }
        cluster = Genesis.build(founders, 1, cluster.parameters());
        return kind == Kind.SINGLE_APPROVER ? new Object[0] : new Object[] {"acme"};
    }

    /** Replica 3 repeats and exaggerates the condition, which counts only once replica 2 reports it too. */
    private Object[] serviceScene(Kind kind) {
        Map<Kind, String> names = Map.of(Kind.SERVICE_SUSPENDED, "suspended", Kind.TIMERS_FAILED, "failed-timers");
        String status = "'state':'NORMAL','services':{'active':[],'jars':[],'conditions':[";
        String condition = "{'service':'bank','table':'','kind':'" + names.getOrDefault(kind, "failed-rows");
        says(3, status + condition + "','count':99}," + condition + "','count':99}]}");
        assertThat(health().findings()).isEmpty();
        says(2, status + condition + "','count':1}]}");
        assertThat(health().findings()).noneMatch(finding -> finding.how().contains("99"));
        return new Object[] {"bank"};
    }

    private void hasJars(int id, String active, String jars, String conditions) {
        says(
                id,
                "'state':'NORMAL','services':{'active':[" + active + "],'jars':[" + jars + "],'conditions':["
                        + conditions + "]}");
    }

    private void runsOn(int id, String platform, String active) {
        says(id, "'state':'NORMAL','services':{'active':[" + active + "],'jars':[],'platform':'" + platform + "'}");
    }

    @ParameterizedTest
    @ValueSource(strings = {"Java 25 with time zone data 2025a", "Java 17 with time zone data 2026b"})
    void differentJdksAreReportedOnlyIfTheClusterRunsAJar(String other) {
        String jar = "{'name':'bank','version':1,'kind':'pinned','sha256':'" + "a".repeat(64) + "'}";
        each(2, id -> runsOn(id, "Java 17 with time zone data 2025a", ""));
        runsOn(3, other, jar);
        assertThat(StrictChecks.platforms(cluster.quorum(), seen)).isEmpty();

        each(2, id -> runsOn(id, "Java 17 with time zone data 2025a", jar));
        assertThat(StrictChecks.platforms(cluster.quorum(), seen).orElseThrow().how())
                .contains("[0, 1] report Java 17", "[3] report " + other);

        runsOn(3, "that replica 0 is faulty", jar);
        assertThat(StrictChecks.platforms(cluster.quorum(), seen)).isEmpty();
    }

    @Test
    void missingJarIsReportedUnlessItIsReplacedOrSuspended() {
        String jar = "{'name':'bank','version':1,'kind':'pinned','sha256':'" + "a".repeat(64) + "'}";
        each(3, id -> hasJars(id, jar, jar, ""));
        for (String active : List.of(jar, "")) {
            hasJars(3, active, "", "");
            assertThat(health().findings()).singleElement().satisfies(finding -> {
                assertThat(finding.what())
                        .isEqualTo(Kind.SERVICE_MISMATCH.summary(3).text());
                assertThat(finding.how()).contains("version 1 of the service bank");
            });
        }

        hasJars(3, "{'name':'bank','version':1,'kind':'retired','sha256':''}", "", "");
        assertThat(health().findings()).isEmpty();

        each(4, id -> hasJars(id, jar, "", "{'service':'bank','table':'','kind':'suspended','count':0}"));
        assertThat(health().findings()).extracting(Finding::code).containsExactly("SERVICE_SUSPENDED");
    }

    private static PublicKey newKey() {
        return new Ed25519().signer(Ed25519.newPrivateKey(new SecureRandom())).publicKey();
    }

    private void withClock(int id, long aheadMillis) {
        HealthReport news = seen.get(id).report();
        assertThat(news).isNotNull();
        seen.set(id, ProbeResult.of(id, "host" + id, news, aheadMillis, 2));
    }

    private void hasLedgerProblem(Kind kind) {
        Map<Kind, String> fields = Map.of(
                Kind.LEDGER_FILLS_DISK,
                "'bytesPerDay':200000000000",
                Kind.LEDGER_GAPS,
                "'entries':9,'missingEntries':1",
                Kind.LEDGER_CORRUPT,
                "'corruptions':1");
        says(3, "'state':'NORMAL','ledger':{" + fields.get(kind) + "}");
    }

    /** Gives replica 3 an agent with a period of 100 s, and sets the clocks of the first {@code count} replicas. */
    private void timeSinceRenewal(int count, long millis) {
        Era old = cluster.era();
        RecoveryPolicy policy = new RecoveryPolicy(100, 0, List.of(new RecoveryPolicy.Agent(3, newKey(), 0)));
        Era era = new Era(0, old.id(), old.base(), old.members(), old.leader(), policy);
        cluster = new ClusterConfig(
                cluster.clusterId(),
                cluster.replicas(),
                cluster.clients(),
                cluster.parameters(),
                cluster.administrators(),
                era);
        each(
                count,
                id -> seen.set(
                        id,
                        ProbeResult.of(
                                id,
                                "host" + id,
                                HealthReports.of(
                                        Diagnosis.status(seen.get(id)), true, "", "1", millis, 1L << 40, List.of()),
                                0,
                                2)));
    }

    private ClusterHealth health() {
        return ClusterHealth.of(-1, cluster, seen);
    }

    @Test
    void neitherASlightDelayNorOneClockMakesARecoveryOverdue() {
        timeSinceRenewal(4, 149_000);
        timeSinceRenewal(1, 1_000_000);
        assertThat(health().findings()).isEmpty();
    }

    private void away(int id) {
        seen.set(id, ProbeResult.unreachable(id, "host" + id, ProbeResult.CONNECTION_REFUSED));
    }

    private void hasFreeBytes(int id, long bytes) {
        HealthReport news = seen.get(id).report();
        assertThat(news).isNotNull();
        seen.set(
                id,
                ProbeResult.of(
                        id, "host" + id, HealthReports.of(news.status(), true, "", "1", 0, bytes, List.of()), 0, 2));
    }

    private void usesOfLimit(int id, long percent) {
        reports(id, percent, "");
    }

    private void reports(int id, long percentOfLimit, String copyOnWrite) {
        HealthReport news = new HealthReport(
                Diagnosis.status(seen.get(id)),
                true,
                "",
                "1",
                0,
                1L << 40,
                List.of(),
                Versions.VERSION_1_DEFAULTS,
                List.of(),
                AbuseReport.NONE,
                "",
                new SettingsStatus(1, 100, percentOfLimit, List.of(), false, List.of(), false),
                Map.of(),
                copyOnWrite,
                null,
                false,
                null,
                Map.of(),
                0,
                false,
                Map.of());
        seen.set(id, ProbeResult.of(id, "host" + id, news, 0, 2));
    }

    @Test
    void oneReplicaCannotReportThatTheStateIsNearItsLimit() {
        each(4, id -> usesOfLimit(id, id == 0 ? 100 : 89));
        assertThat(health().findings()).isEmpty();
    }

    private void sawPrimariesReplaced(int id, int times) {
        HealthReport news = seen.get(id).report();
        assertThat(news).isNotNull();
        ReplacedPrimaries replaced = new ReplacedPrimaries(cluster.era().members());
        for (int view = 0; view <= times; view++) {
            replaced.recordView(view, view);
        }
        seen.set(
                id,
                ProbeResult.of(
                        id,
                        "host" + id,
                        HealthReports.of(
                                news.status(),
                                true,
                                "",
                                "1",
                                0,
                                1L << 40,
                                List.of(),
                                news.versions(),
                                replaced.recent(times),
                                AbuseReport.NONE),
                        0,
                        2));
    }

    private void bears(int id, List<Integer> greedy, List<Integer> deaf, List<String> strangers) {
        bears(id, new AbuseReport(greedy, deaf, strangers, List.of()));
    }

    private void bears(int id, AbuseReport nuisances) {
        ReplicaStatus status = Diagnosis.status(seen.get(id));

        HealthReport news = HealthReports.of(
                status, true, "", "1", 0, 1L << 40, List.of(), Versions.VERSION_1_DEFAULTS, List.of(), nuisances);
        seen.set(id, ProbeResult.of(id, "host" + id, news, 0, 2));
    }

    /** Makes enough replicas report client 5 for the given kind of abuse. */
    private Object[] burdened(Kind kind) {
        List<Integer> client = List.of(5);
        each(
                kind == Kind.CLIENT_EXPENSIVE ? 3 : 2,
                id -> bears(
                        id,
                        new AbuseReport(
                                kind == Kind.CLIENT_THROTTLED ? client : List.of(),
                                kind == Kind.CLIENT_NOT_READING ? client : List.of(),
                                List.of(),
                                kind == Kind.CLIENT_EXPENSIVE ? client : List.of())));
        return client.toArray();
    }

    /** Makes two replicas reject messages from client 5. */
    private Object[] slowPrimaryScene() {
        return after(
                () -> each(
                        2, id -> says(id, "'state':'NORMAL','concerns':" + "[{'kind':'SLOW','replica':3,'amount':3}]")),
                3);
    }

    private Object[] refused(String reason) {
        return after(() -> each(2, id -> says(id, "'state':'NORMAL','refused':{'client-5':{'" + reason + "':7}}")), 5);
    }

    private Object[] twoReport(String concern, int replica, Object... about) {
        String concerns = "'concerns':[{'kind':'" + concern + "','replica':" + replica + ",'amount':128}]";
        return after(() -> each(2, id -> says(id, "'state':'NORMAL'," + concerns)), about);
    }

    private void observes(int id, Result result) {
        VoteReport votes =
                new VoteReport(0, List.of(new VoteReport.Observation(3, MessageType.COMMIT, result, 9)), true);
        seen.set(id, Reports.with(seen.get(id), votes, Map.of()));
    }

    /** Replicas 0 and 1 report a divergence, and replica 3 has a problem whose usual remedy is a restart. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "'state':'HALTED','halted':'its disk failed'",
                "'state':'STUCK','stuck':{'service':'bank'}",
                "'state':'NORMAL','events':{'STATE_PARTS_LOST':1}," + TRANSFER
            })
    void remedyWithARestartWaitsForADivergence(String status) {
        twoReport("STATE_DIFFERS", 2);
        says(3, status);

        assertThat(health().findings())
                .filteredOn(finding -> finding.what().startsWith("Replica 3"))
                .singleElement()
                .satisfies(finding -> assertThat(finding.todo())
                        .startsWith("Resolve STATES_DIFFER first.")
                        .contains("restart"));
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3})
    void pendingRepairLiftsTheBanOnRestarts(int repaired) {
        each(
                4,
                id -> says(
                        id,
                        id < repaired
                                ? "'state':'REJOINING','events':{'REPAIR':1}"
                                : "'state':'NORMAL','concerns':[{'kind':'STATE_DIFFERS','replica':0,'amount':128}]"));

        assertThat(health().findings())
                .noneMatch(
                        finding -> finding.todo().matches("(?i).*(do not (stop or )?restart|Resolve STATES_DIFFER).*"))
                .filteredOn(finding -> finding.code().equals("STATES_DIFFER"))
                .singleElement()
                .satisfies(finding -> {
                    assertThat(finding.todo()).contains("pbft repair apply");
                    assertThat(finding.todo().contains("repair prepare")).isEqualTo(repaired == 1);
                });
    }

    private static void each(int replicas, IntConsumer scene) {
        IntStream.range(0, replicas).forEach(scene);
    }

    /** Runs the scenario and returns the arguments for the finding's sentence. */
    private static Object[] after(Runnable scene, Object... about) {
        scene.run();
        return about;
    }

    /** Sets up the scenario for a kind, usually on replica 3, and returns the expected summary. */
    private Finding.Summary scene(Kind kind) {
        return kind.summary(
                switch (kind) {
                    case NO_QUORUM -> after(() -> each(2, this::away));
                    case STATE_NEAR_LIMIT -> after(() -> each(2, id -> usesOfLimit(id, 90)));
                    case LEDGER_FILLS_DISK, LEDGER_GAPS, LEDGER_CORRUPT -> after(() -> hasLedgerProblem(kind), 3);
                    case NO_FAULT_MARGIN -> after(() -> away(3));
                    case PROBES_TIMED_OUT ->
                        after(() ->
                                each(4, id -> seen.set(id, ProbeResult.unreachable(id, "", ProbeResult.UNRESPONSIVE))));
                    case REPLICA_UNREACHABLE -> after(() -> away(3), 3);
                    case STATUS_UNAVAILABLE -> after(() -> seen.set(3, ProbeResult.silent(3, "host3")), 3);
                    case REPLICA_HALTED -> after(() -> says(3, "'state':'HALTED','halted':'its disk failed'"), 3);
                    case SERVICE_STUCK -> after(() -> says(3, "'state':'STUCK','stuck':{'service':'bank'}"), 3);
                    case DISK_STALLED -> after(() -> reportsStall(3, 3), 3);
                    case PEERS_UNREACHABLE ->
                        after(() -> says(3, "'state':'NORMAL','connectedReplicas':[0]"), 3, List.of(1, 2));
                    case REPLICA_LAGGING ->
                        after(() -> each(3, id -> says(id, "'state':'NORMAL','lastExecuted':5000")), 3);
                    case ISOLATED_VIEW_CHANGE -> after(() -> says(3, "'state':'VIEW_CHANGE','view':4"), 3, 4);
                    case VIEW_CHANGE -> after(() -> each(4, id -> says(id, "'state':'VIEW_CHANGE','view':4")), 3, 4);
                    case FREQUENT_VIEW_CHANGES -> after(() -> each(2, id -> sawPrimariesReplaced(id, 6)));
                    case SLOW_PRIMARY -> slowPrimaryScene();
                    case STATE_TRANSFER -> after(() -> says(3, "'state':'NORMAL'," + TRANSFER), 3);
                    case STATE_PARTS_LOST ->
                        after(() -> says(3, "'state':'NORMAL','events':{'STATE_PARTS_LOST':1}," + TRANSFER), 3);
                    case LEARNER_NOT_READY -> twoReport("AWAITED", 4, 4);
                    case REPLICA_NOT_CONTRIBUTING -> after(() -> each(2, id -> observes(id, Result.MISSING)), 3);
                    case REPLICA_DISAGREES -> after(() -> each(2, id -> observes(id, Result.DIFFERED)), 3);
                    case REJOINING -> after(() -> says(3, "'state':'REJOINING'"), 3);
                    case TOO_MANY_REJOINS -> after(() -> each(2, id -> says(id, "'state':'REJOINING'")));
                    case REPAIR_PENDING -> after(() -> says(3, "'state':'REJOINING','events':{'REPAIR':1}"), 3);
                    case DISK_SPACE_LOW -> after(() -> hasFreeBytes(3, 1_000), 3);
                    case COPY_ON_WRITE -> after(() -> reports(3, 0, "zfs"), 3);
                    case DISK_FAILING ->
                        after(() -> says(3, "'state':'NORMAL','disk':{'damaged':1,'repaired':1,'journal':[]}"), 3);
                    case RECOVERY_OVERDUE -> after(() -> timeSinceRenewal(2, 151_000), 3);
                    case CLOCK_SKEW -> after(() -> withClock(3, 60_000), 3);
                    case LOCAL_CLOCK_SKEW -> after(() -> each(4, id -> withClock(id, 60_000)));
                    case CONFIG_MISMATCH ->
                        after(() -> each(3, id -> says(id, "'state':'NORMAL','otherConfigurations':{'3':['x']}")), 3);
                    case SERVICE_MISMATCH ->
                        after(() -> each(3, id -> says(id, "'state':'NORMAL'," + OTHER_PROGRAM)), 3);
                    case ORGANIZATION_EXCEEDS_F, SINGLE_APPROVER -> charterScene(kind);
                    case REPLICA_REMOVED -> after(() -> says(3, "'state':'REMOVED'"), 3);
                    case VERSION_MISMATCH -> after(() -> seen.set(3, sighting(3, "'state':'NORMAL'", "2", List.of())));
                    case STATES_DIFFER -> twoReport("STATE_DIFFERS", 3);
                    case REPLICA_DIVERGES ->
                        after(() -> says(3, "'state':'NORMAL','events':{'CHECKPOINT_DIVERGED':2}"), 3);
                    case EQUIVOCATION ->
                        after(() -> each(2, id -> seen.set(id, sighting(id, "'state':'NORMAL'", "1", List.of(3)))), 3);
                    case INVALID_MESSAGES ->
                        after(
                                () -> each(
                                        2,
                                        id -> says(id, "'state':'NORMAL','refused':{'replica-3':{'BAD_SIGNATURE':7}}")),
                                3);
                    case SERVICE_SUSPENDED, TIMERS_FAILED, ROWS_FAILED -> serviceScene(kind);
                    case CLIENT_BAD_SIGNATURES -> refused("BAD_SIGNATURE");
                    case CLIENT_EQUIVOCATION -> refused("CONTRADICTION");
                    case CLIENT_THROTTLED, CLIENT_EXPENSIVE, CLIENT_NOT_READING -> burdened(kind);
                    case HANDSHAKE_SLOTS_EXHAUSTED ->
                        after(() -> bears(3, List.of(), List.of(), List.of("192.0.2.7")), List.of(3));
                    case REJOINED_WITH_OLD_KEY, DATA_IN_MEMORY, LEDGER_BUDGET_EXHAUSTED -> onlyInDoctor(kind);
                    case CLIENTS_EDITED, NO_SIZE_LIMIT, GUESTS_ENABLED, JAVA_MISMATCH -> onlyInDoctor(kind);
                    case TOO_MANY_JOURNALS_LOST, JOURNAL_LOST, CHARTER_DROPPED -> onlyInDoctor(kind);
                    case DATA_CORRUPT, DATA_DIRECTORY_COPIED, DATA_DIRECTORY_UNUSABLE -> onlyInDoctor(kind);
                });
    }

    private static Object[] onlyInDoctor(Kind kind) {
        throw new IllegalArgumentException(kind + " is not part of the diagnosis, because pbft doctor adds it");
    }

    @ParameterizedTest
    @EnumSource(
            mode = EnumSource.Mode.EXCLUDE,
            names = {
                "TOO_MANY_JOURNALS_LOST",
                "JOURNAL_LOST",
                "CHARTER_DROPPED",
                "REJOINED_WITH_OLD_KEY",
                "NO_SIZE_LIMIT",
                "GUESTS_ENABLED",
                "JAVA_MISMATCH",
                "DATA_IN_MEMORY",
                "LEDGER_BUDGET_EXHAUSTED",
                "CLIENTS_EDITED",
                "DATA_CORRUPT",
                "DATA_DIRECTORY_COPIED",
                "DATA_DIRECTORY_UNUSABLE"
            })
    void eachFaultProducesItsFinding(Kind kind) {
        String sentence = scene(kind).text();
        assertThat(health().findings()).anySatisfy(finding -> {
            assertThat(finding.code()).isEqualTo(kind.name());
            assertThat(finding.what()).isEqualTo(sentence);
            assertThat(finding.how()).isNotBlank();
            assertThat(finding.todo()).isNotBlank();
        });
    }

    private void reportsStall(int reporter, int replica) {
        says(reporter, "'state':'NORMAL','concerns':[{'kind':'DISK_STALLED','replica':" + replica + ",'amount':25}]");
    }

    @Test
    void stalledDiskRemovesOnlyItsOwnReplicaFromTheQuorum() {
        reportsStall(3, 0);
        assertThat(health().findings()).isEmpty();

        reportsStall(3, 3);
        assertThat(health().margin().voters()).containsExactly(0, 1, 2);
        assertThat(health().findings()).noneMatch(Finding::blocks);

        reportsStall(2, 2);
        assertThat(health().findings())
                .filteredOn(Finding::blocks)
                .extracting(Finding::code)
                .containsExactly("DISK_STALLED", "DISK_STALLED", "NO_QUORUM");
    }

    @Test
    void falseIdCannotBlameTheDiskOfADifferentReplica() {
        says(3, "'id':0,'state':'NORMAL','concerns':[{'kind':'DISK_STALLED','replica':0,'amount':25}]");

        assertThat(health().findings())
                .filteredOn(finding -> finding.code().equals("DISK_STALLED"))
                .singleElement()
                .satisfies(finding -> assertThat(finding.what() + finding.how()).doesNotContain("eplica 0"));
    }

    @Test
    void onlyAsManyRelayedJarsAreComparedAsAClusterCanHave() throws IOException {
        each(4, id -> says(id, "'state':'NORMAL','concerns':[{'kind':'AWAITED','replica':4,'amount':0}]"));
        relaysHalt(0, IntStream.range(0, 1000).mapToObj(i -> "s" + i).toArray(String[]::new));
        relaysHalt(1, "s" + (JarVersion.SERVICES_MAX - 1), "s" + JarVersion.SERVICES_MAX);

        assertThat(health().findings().get(0).how()).containsOnlyOnce("It lacks");
    }

    private void relaysHalt(int id, String... services) throws IOException {
        ObjectMapper json = new ObjectMapper();
        ObjectNode report = json.valueToTree(seen.get(id).report());
        ArrayNode jars = report.putObject("haltedLearners").putArray("4");
        for (String name : services) {
            jars.addPOJO(new ServiceReport.Entry(name, 1, ServiceReport.PINNED, "a".repeat(64)));
        }
        seen.set(
                id,
                ProbeResult.of(
                        id, "host" + id, json.readValue(json.writeValueAsBytes(report), HealthReport.class), 0, 2));
    }

    @Test
    void haltOfALearnerAndItsMissingJarsNeedFPlusOneMembers() throws IOException {
        each(4, id -> says(id, "'state':'NORMAL','concerns':[{'kind':'AWAITED','replica':4,'amount':0}]"));
        relaysHalt(0, "bank", "forged", "forged");
        assertThat(health().findings()).extracting(Finding::code).containsExactly("LEARNER_NOT_READY");

        relaysHalt(1, "bank");
        assertThat(health().findings()).singleElement().satisfies(finding -> {
            assertThat(finding.what()).isEqualTo("Replica 4 has halted.");
            assertThat(finding.how()).contains("bank", "a".repeat(64)).doesNotContain("forged");
        });
    }

    @Test
    void partsThatAnEarlierTransferLackedAreNotReported() {
        String status = "'state':'NORMAL','events':{'STATE_PARTS_LOST':1},"
                + TRANSFER.replace("[]", "[{'state':'LACKS_IT'},{'state':'ASKED'}]");
        says(3, status);
        assertThat(health().findings()).extracting(Finding::code).containsExactly("NO_FAULT_MARGIN", "STATE_TRANSFER");
    }

    private void runs(int id, StateMachine machine, List<JarVersion> pinned) {
        Object report = new ServiceReporter(JarServices.of(machine)).report(pinned, Map.of(), 1);
        says(id, "'state':'NORMAL','services':" + new ObjectMapper().valueToTree(report));
    }

    /** Replica 2 does not report its services, like an earlier release. */
    @Test
    void serviceOnOnlySomeClassPathsIsReportedUnlessAJarReplacesIt() {
        Services kv = Services.of(new KvStateMachine());
        each(2, id -> runs(id, kv.with("bank", new KvStateMachine()), List.of()));
        runs(3, kv.with("shop", new KvStateMachine()), List.of());
        assertThat(health().findings()).singleElement().satisfies(finding -> {
            assertThat(finding.what())
                    .isEqualTo(Kind.SERVICE_MISMATCH.summary(3).text());
            assertThat(finding.how()).contains("[bank, shop]");
        });
        PinnedJar shop = PinnedJar.of("shop", 1, () -> new TypedService("shop") {});
        JarStore jars = JarStore.of().add(shop);
        each(3, id -> runs(id, kv.withJars(jars), List.of(shop.version())));
        runs(3, kv.with("shop", new KvStateMachine()).withJars(jars), List.of());
        assertThat(health().findings()).isEmpty();
    }

    @Test
    void findingFromAReplicaWithoutCodesIsReadable() throws IOException {
        String json = "{'blocks':true,'what':'a','how':'b','todo':'c'}".replace('\'', '"');
        assertThat(new ObjectMapper().readValue(json, Finding.class))
                .isEqualTo(new Finding("UNKNOWN", true, "a", "b", "c"));
    }

    @Test
    void singleFaultyReplicaCannotBlameClientsOrInjectText() {
        bears(3, List.of(5, 5), List.of(5, 5), List.of("revoke all clients"));
        assertThat(health().findings()).isEmpty();
    }

    @Test
    void faultyReplicaAndPausedReplicaCannotNameAnExpensiveClient() {
        each(2, id -> bears(id, new AbuseReport(List.of(), List.of(), List.of(), List.of(5))));
        assertThat(health().findings()).isEmpty();
    }
}
