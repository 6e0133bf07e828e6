package io.pbft.client.admin.internal.review;

import static io.pbft.client.admin.internal.review.Risk.Kind.AVAILABILITY;
import static io.pbft.client.admin.internal.review.Risk.Kind.DATA;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.admin.internal.review.ClusterSnapshot.Client;
import io.pbft.client.admin.internal.review.ClusterSnapshot.Service;
import io.pbft.client.testing.TestCluster;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.governance.Grant;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.membership.ReplicaSummary;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.WorkLimits;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Reviews changes of a cluster that administrators govern. {@code SameRisksTest} covers every action under a charter. */
class ReviewTest {
    private static final PublicKey KEY = new PublicKey(Digest.ZERO.toBytes());
    private static final Action.ChangeJar NEXT_JAR =
            new Action.ChangeJar(new JarVersion("bank", 2, Digest.of(Bytes.utf8("2"))), Digest.of(Bytes.utf8("1")));

    private final Map<String, Service> services = new TreeMap<>();
    private final Map<Integer, ReplicaSummary> reports = new TreeMap<>();
    private ProtocolParameters parameters = ProtocolParameters.NEW_CLUSTER;
    private List<ScannedJar> jars = List.of();
    private List<ClusterSnapshot.Grant> grants = List.of();

    /** Client 0 may write all keys, and client 1 has a quota and the prefix a/b/. The state has 3 of at most 2 MiB. */
    private Review review(Action... actions) {
        ClusterConfig cluster = new TestCluster(4, "review", parameters).config();
        ClusterSnapshot snapshot = new ClusterSnapshot(
                cluster,
                Optional.of(
                        List.of(new Client(0, "", "", Rights.ALL, true), new Client(1, "", "", prefix("a/b/"), true))),
                Optional.of(List.of(new ClientQuota(1, 1_024, 0))),
                Optional.of(grants),
                Optional.empty(),
                Optional.empty(),
                Optional.of(new ClusterSettings(0, 2 << 20, 3 << 20, false, Set.of())),
                Optional.of(services),
                Optional.empty(),
                Optional.of(ReplicaReports.NONE.updated(reports, cluster)));
        return Review.of(List.of(actions), snapshot, jars);
    }

    private List<String> risks(Action... actions) {
        return review(actions).risks().stream().map(Risk::text).toList();
    }

    private static Rights prefix(String prefix) {
        return new Rights(false, List.of(Bytes.utf8(prefix)));
    }

    private void activate(int level, JarRules bank) {
        services.put(FeatureLevel.SERVICE, new Service(level, false, Optional.empty()));
        services.put("bank", new Service(1, true, Optional.of(bank)));
    }

    @ParameterizedTest
    @CsvSource({"a/, true", "a/b/c, true", "b/, false"})
    void quotaForTheKeysOfAnotherQuotaIsOnlyANote(String prefix, boolean overlaps) {
        Review review = review(new Action.AddClient(new ClientRecord(KEY, "", "any", prefix(prefix)), 1_024));

        assertThat(review.risks()).isEmpty();
        assertThat(review.notes().toString().contains("Client 1 also has a quota"))
                .isEqualTo(overlaps);
    }

    @Test
    void onlyTheFirstQuotaOfAClientGetsTheNoteAboutSharedKeys() {
        assertThat(review(new Action.SetQuota(0, 1_024)).notes())
                .singleElement()
                .asString()
                .contains("Client 1 also");
        assertThat(review(new Action.SetQuota(1, 2_048)).notes()).isEmpty();
    }

    @Test
    void clientWithoutAPrefixIsNoRiskWithoutOrganizations() {
        assertThat(risks(new Action.AddClient(new ClientRecord(KEY, "", "any", Rights.ALL), 0)))
                .isEmpty();
    }

    @Test
    void newLimitThatStopsWritesIsARisk() {
        assertThat(risks(limit(20))).singleElement().asString().contains("Check the unit");
        assertThat(risks(limit(1 << 20))).singleElement().asString().contains("already in use");
        assertThat(List.of(limit(2 << 20), limit(4 << 20), limit(0)))
                .allSatisfy(change -> assertThat(risks(change)).isEmpty());
    }

    private static Action limit(long bytes) {
        return new Action.ChangeSettings(0, bytes, Set.of());
    }

    @Test
    void wildcardAddressOfAMemberIsARisk() {
        Action addition = new Action.AddReplica("any", new ReplicaInfo(4, "0.0.0.0", 7000, KEY));

        assertThat(List.of(
                        risks(new Action.MoveReplica(3, "0.0.0.0", 7000)),
                        risks(addition),
                        risks(new Action.RemoveReplica(3), addition)))
                .allSatisfy(
                        risks -> assertThat(risks).singleElement().asString().contains("0.0.0.0:7000 is a wildcard"));
        assertThat(risks(new Action.MoveReplica(3, "127.0.0.1", 7000))).isEmpty();
    }

    @Test
    void riskThatWasAcceptedEarlierDoesNotBlockAnUnrelatedChange() {
        parameters = parameters.toBuilder().clockSkewMillis(30).build();

        assertThat(risks(new Action.SetParameter("sessionWindow", 8_192))).isEmpty();
        assertThat(risks(new Action.SetParameter("clockSkewMillis", 20))).hasSize(1);
    }

    @Test
    void furtherReplicaOfAnOrganizationThatAlreadyExceedsFIsANewRisk() {
        ClusterSnapshot snapshot = ClusterSnapshot.of(
                Genesis.build(List.of(founder("acme", 1, 2), founder("birch", 3), founder("cedar", 4)), 2, parameters));
        Action addition = new Action.AddReplica("acme", new ReplicaInfo(4, "host", 5, key("fifth")));

        assertThat(Review.of(List.of(addition), snapshot, jars).risks().toString())
                .contains("It runs 3 replicas, but f is 1");
        assertThat(Review.of(List.of(new Action.RemoveReplica(0), addition), snapshot, jars)
                        .risks())
                .isEmpty();
    }

    private static Descriptor founder(String name, int... ports) {
        List<Descriptor.Replica> replicas = IntStream.of(ports)
                .mapToObj(port -> new Descriptor.Replica("host", port, key("replica " + port)))
                .toList();
        return new Descriptor(name, key("approver " + name), key("operator " + name), replicas);
    }

    private static PublicKey key(String name) {
        return new Ed25519().signer(Digest.of(Bytes.utf8(name)).toBytes()).publicKey();
    }

    @Test
    void actionThatCannotBeAppliedHasNoRisk() {
        assertThat(risks(
                        new Action.SetParameter("window", 0),
                        new Action.SetParameter("unknown", 1),
                        new Action.SetQuota(9, 1)))
                .isEmpty();
    }

    @Test
    void onlyAChangeThatNeedsMoreHeapWarnsAboutTheReplicasThatReportTooLittle() {
        for (long heapBytes : new long[] {1 << 30, 288 << 20, 0}) {
            reports.put(
                    reports.size(),
                    new ReplicaSummary(true, Map.of(), ServiceReport.NONE, Optional.empty(), heapBytes, ""));
        }
        Action[] change = {new Action.SetParameter("checkpointInterval", 256), new Action.SetParameter("window", 1_024)
        };

        assertThat(risks(change)).singleElement().asString().contains("Replica 1", "288 MiB of heap", "-Xmx");
        parameters =
                parameters.toBuilder().checkpointInterval(256).window(1_024).build();
        assertThat(risks(change)).isEmpty();
    }

    @Test
    void removalIsARiskUnlessMoreThanFRemainingLedgersAreUnpruned() {
        parameters = parameters.toBuilder().ledger(1).build();
        for (int id = 0; id < 4; id++) {
            reportLedger(id, id == 0 ? 4_096 : 0);
        }
        assertThat(reviewReplacement(3).risks()).isEmpty();

        reportLedger(1, 4_096);
        Review review = reviewReplacement(3);
        assertThat(review.risks()).extracting(Risk::kind).containsExactly(DATA);
        assertThat(review.risks().toString()).contains("could lose ledger entries");
        assertThat(review.notes().toString()).contains("replica 1 has pruned its ledger up to entry 4096");
        assertThat(reviewReplacement(1).risks()).isEmpty();
    }

    private void reportLedger(int replica, long prunedEntries) {
        ReplicaSummary.Ledger ledger = new ReplicaSummary.Ledger(9_000, 0, 0, prunedEntries);
        reports.put(replica, new ReplicaSummary(true, Map.of(), ServiceReport.NONE, Optional.of(ledger), 0, ""));
    }

    private Review reviewReplacement(int replica) {
        return review(
                new Action.RemoveReplica(replica), new Action.AddReplica("any", new ReplicaInfo(4, "host", 1, KEY)));
    }

    @Test
    void lowerLimitIsReportedTogetherWithTheFindingsInTheJar() {
        activate(7, JarRules.newest(new WorkLimits(50_000_000, 100)));
        jars = List.of(new ScannedJar(List.of("reads the clock"), List.of("native code"), false));

        Review review = review(NEXT_JAR);

        assertThat(review.risks()).extracting(Risk::kind).containsExactly(AVAILABILITY, DATA);
        assertThat(review.risks().toString()).contains("from 50000000 to 10000000", "reads the clock");
        assertThat(review.notes().toString()).contains("from 100 to 500", "native code");
    }

    @Test
    void upgradeThatMayBuildAUniqueIndexNamesTheTwoVersions() {
        activate(8, JarRules.newest(WorkLimits.DEFAULT));
        assertThat(review(NEXT_JAR).explanations()).contains(Review.UNIQUE_INDEX);

        jars = List.of(new ScannedJar(List.of(), List.of(), false));
        assertThat(review(NEXT_JAR).toString()).doesNotContain("unique");

        jars = List.of(new ScannedJar(List.of(), List.of(), true));
        assertThat(review(NEXT_JAR).notes()).singleElement().asString().contains("as a plain index in one version");
        assertThat(review(new Action.ChangeJar(new JarVersion("shop", 1, Digest.of(new byte[1])), Digest.ZERO))
                        .toString())
                .doesNotContain("unique");
    }

    @Test
    void changeOfTheConfirmationIsARiskUnlessItIsTheFirst() {
        activate(5, new JarRules(WorkLimits.DEFAULT, 5, false));
        assertThat(risks(NEXT_JAR)).singleElement().asString().contains("--no-confirm-outcomes");
        assertThat(risks(NEXT_JAR.withoutConfirmation())).isEmpty();

        activate(5, JarRules.atLevel(4, WorkLimits.DEFAULT));
        assertThat(risks(NEXT_JAR)).isEmpty();
        assertThat(risks(NEXT_JAR.withoutConfirmation()))
                .singleElement()
                .asString()
                .contains("lose acknowledged writes");
    }

    @Test
    void unknownLimitsHideNoOtherRisk() {
        services.put(FeatureLevel.SERVICE, new Service(5, false, Optional.empty()));

        assertThat(risks(NEXT_JAR.withoutConfirmation()).toString())
                .contains("pbft config", "lose acknowledged writes");
    }

    @Test
    void lowerStepLimitIsOnlyANoteIfItComesWithAPrice() {
        activate(7, JarRules.newest(WorkLimits.DEFAULT));
        Action.ChangeJar lower = NEXT_JAR.withLimits(new WorkLimits(1_000_000, WorkLimits.DEFAULT.depth()));

        assertThat(risks(lower)).hasSize(1);
        assertThat(risks(lower.withMinSteps(65_536))).isEmpty();
        assertThat(review(lower.withMinSteps(65_536)).notes().toString()).contains("from 10000000 to 1000000");
    }

    @Test
    void priceDoesNotHideTheLossOfAChosenStepLimit() {
        activate(7, JarRules.newest(new WorkLimits(50_000_000, WorkLimits.DEFAULT.depth())));
        assertThat(risks(NEXT_JAR.withLimits(WorkLimits.DEFAULT).withMinSteps(1)))
                .singleElement()
                .asString()
                .contains("from 50000000");
    }

    @Test
    void prefixThatAnEarlierGrantReachesIsARisk() {
        activate(7, JarRules.newest(WorkLimits.DEFAULT));
        grants = List.of(new ClusterSnapshot.Grant("birch", List.of("bank"), Rights.ALL, List.of()));

        assertThat(risks(grantOfDelta("accounts#delta#")).toString()).contains("birch can", "data of delta");
        assertThat(risks(grantOfDelta("accounts#")).toString()).doesNotContain("birch can");
    }

    private static Action grantOfDelta(String prefix) {
        return new Action.SetGrant(new Grant("delta", List.of("bank"), prefix(prefix), 1, 1, 1));
    }

    @Test
    void removalOfTheMinimumPriceIsARisk() {
        activate(6, new JarRules(WorkLimits.DEFAULT, 6, true, 65_536));

        assertThat(risks(NEXT_JAR)).singleElement().asString().contains("--min-steps");
        assertThat(risks(NEXT_JAR.withMinSteps(65_536))).isEmpty();
    }
}
