package io.pbft.replica.server.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.Signer;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.proof.Equivocation;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.doctor.Margin.Doubt;
import io.pbft.replica.server.doctor.StopCheck.Answer;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.replica.server.testing.HealthReports;
import io.pbft.replica.votes.VoteReport;
import io.pbft.replica.votes.VoteReport.Observation;
import io.pbft.replica.votes.VoteReport.Result;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class MarginTest {
    private static final long LAST_SEQ = 100;

    private final List<ProbeResult> seen = new ArrayList<>();
    private ClusterConfig cluster;

    private static Signer signer(int id) {
        return new Ed25519().signer(Digest.of(Bytes.utf8("key " + id)).toBytes());
    }

    private void healthy(int count) {
        List<ClusterConfig.ReplicaInfo> replicas = IntStream.range(0, count)
                .mapToObj(id -> new ClusterConfig.ReplicaInfo(
                        id, "host" + id, 7000, signer(id).publicKey()))
                .toList();
        cluster = new ClusterConfig(Digest.ZERO, replicas, List.of(), ProtocolParameters.DEFAULT);
        for (int id = 0; id < count; id++) {
            seen.add(withoutObservations(id));
            observes(id, 0, each -> false, Result.MATCHED);
        }
    }

    private ProbeResult withoutObservations(int id) {
        ReplicaStatus status = ReplicaStatus.parse("{\"id\":" + id + ",\"state\":\"NORMAL\",\"lastExecuted\":"
                + LAST_SEQ + ",\"connectedReplicas\":" + cluster.era().members().ids() + "}");
        return ProbeResult.of(id, "host" + id, HealthReports.of(status, true, "", "1", 0, 1L << 40, List.of()), 0, 2);
    }

    /** Reports {@code result} for the selected observations, or omits them if it is null. All others match. */
    private void observes(int id, long chainedSeq, Predicate<Observation> selected, Result result) {
        List<Observation> all = cluster.era().members().ids().stream()
                .flatMap(peer ->
                        VoteReport.TYPES.stream().map(type -> new Observation(peer, type, Result.MATCHED, LAST_SEQ)))
                .map(each -> selected.test(each) ? new Observation(each.peer(), each.type(), result, LAST_SEQ) : each)
                .toList();
        seen.set(id, Reports.with(seen.get(id), new VoteReport(chainedSeq, all, true), Map.of()));
    }

    private void misses(int reporter, int peer) {
        observes(reporter, 0, each -> each.peer() == peer, Result.MISSING);
    }

    private void holds(int id, int accused, String evidence) {
        seen.set(id, Reports.with(seen.get(id), seen.get(id).report().votes(), Map.of(accused, evidence)));
    }

    private static String evidence(int accused, Signer key) {
        Sealer sealer = new Sealer(Digest.ZERO, NodeId.replica(accused), key);
        Equivocation proof = new Equivocation(
                sealer.seal(new Commit(0, 1, Digest.ZERO, accused)).message(),
                sealer.seal(new Commit(0, 1, Digest.of(Bytes.EMPTY), accused)).message());
        return Base64.getEncoder().encodeToString(proof.encode().toByteArray());
    }

    private Margin margin() {
        return Margin.of(cluster, seen, new Ed25519());
    }

    private List<String> codes() {
        return ClusterHealth.of(-1, cluster, seen).findings().stream()
                .map(Finding::code)
                .toList();
    }

    private StopCheck stop(Integer... ids) {
        return StopCheck.of(cluster, seen, margin(), List.of(ids), LAST_SEQ);
    }

    @Test
    void healthyClusterHasItsFullMargin() {
        healthy(7);

        assertThat(margin()).isEqualTo(new Margin(2, List.of(0, 1, 2, 3, 4, 5, 6), List.of(), List.of(), List.of()));
        assertThat(stop(0, 6).answer()).isEqualTo(Answer.YES);
        assertThat(stop(0, 6).notObserved()).contains("a view change").doesNotContain("CHECKPOINT votes");
        assertThat(stop(0, 1, 2).answer()).isEqualTo(Answer.NO);
        assertThat(stop(0, 1, 2).mayChange()).isFalse();
    }

    @Test
    void singleComplaintIsADoubtThatAllowsStoppingEitherEnd() {
        healthy(4);
        misses(0, 2);

        assertThat(margin().spare()).isZero();
        assertThat(margin().verdicts()).isEmpty();
        assertThat(margin().notes()).singleElement().asString().contains("between replicas 0 and 2");
        assertThat(codes()).containsExactly("NO_FAULT_MARGIN");
        assertThat(List.of(stop(0), stop(1), stop(2)))
                .extracting(StopCheck::answer)
                .containsExactly(Answer.YES, Answer.UNKNOWN, Answer.YES);
    }

    @Test
    void verdictNeedsFPlusOneWitnessesAndAllowsStoppingOnlyThatReplica() {
        healthy(7);
        misses(0, 6);
        misses(1, 6);
        assertThat(margin().verdicts()).isEmpty();
        assertThat(margin().spare()).isOne();

        misses(2, 6);
        assertThat(margin().verdicts())
                .singleElement()
                .satisfies(verdict -> assertThat(verdict.describe())
                        .startsWith(
                                "Replica 6 is not contributing. Replicas [0, 1, 2] report that its votes are missing"));
        assertThat(stop(5, 6).answer()).isEqualTo(Answer.YES);
        assertThat(stop(4, 5).answer()).isEqualTo(Answer.NO);
    }

    @Test
    void oneValidProofIsEnoughButItsHolderCannotForgeOne() {
        healthy(4);
        for (String forged : List.of(evidence(3, signer(0)), evidence(0, signer(0)), "not Base64!", "AAAA", "")) {
            holds(0, 3, forged);
            assertThat(margin().verdicts()).isEmpty();
            assertThat(codes()).containsExactly("NO_FAULT_MARGIN");
        }

        holds(0, 3, evidence(3, signer(3)));
        assertThat(margin().verdicts()).extracting(Verdict::kind).containsExactly(Verdict.Kind.PROVEN_FAULTY);
        assertThat(margin().voters()).containsExactly(0, 1, 2);
        assertThat(codes()).containsExactly("NO_FAULT_MARGIN", "EQUIVOCATION");
    }

    @Test
    void replicaWithoutObservationsRaisesNoFindingButPreventsAYes() {
        healthy(4);
        seen.set(1, withoutObservations(1));

        assertThat(codes()).isEmpty();
        assertThat(margin().spare()).isOne();
        assertThat(margin().notes()).singleElement().asString().contains("replicas 0, 2 and 3");
        assertThat(stop(0).answer()).isEqualTo(Answer.UNKNOWN);
        assertThat(stop(1).answer()).isEqualTo(Answer.YES);
    }

    @Test
    void yesNeedsRecentVotesOfEveryTypeThatTheBatchRequires() {
        healthy(4);
        assertThat(StopCheck.of(cluster, seen, margin(), List.of(3), StopCheck.firstRecentSeq(cluster, seen))
                        .answer())
                .isEqualTo(Answer.UNKNOWN);

        for (MessageType type : List.of(MessageType.PREPARE, MessageType.COMMIT, MessageType.OUTCOME)) {
            observes(0, LAST_SEQ, each -> each.peer() == 1 && each.type() == type, null);
            assertThat(stop(3).answer()).as("%s", type).isEqualTo(Answer.UNKNOWN);
        }
        observes(
                0,
                LAST_SEQ - 1,
                each -> each.type() == MessageType.OUTCOME || each.type() == MessageType.CHECKPOINT,
                null);
        assertThat(stop(3).answer()).isEqualTo(Answer.YES);
        assertThat(stop(3).notObserved()).contains("CHECKPOINT votes");
    }

    @Test
    void yesListsTheSignaturesIfARemainingReplicaDoesNotVerifyThem() throws IOException {
        healthy(4);
        ObjectMapper json = new ObjectMapper();
        ObjectNode released = json.valueToTree(seen.get(0).report().votes());
        released.remove("verified");
        seen.set(0, Reports.with(seen.get(0), json.treeToValue(released, VoteReport.class), Map.of()));

        assertThat(stop(3).answer()).isEqualTo(Answer.YES);
        assertThat(stop(3).notObserved()).anyMatch(text -> text.contains("signatures"));
        assertThat(stop(0).notObserved()).containsExactly("a view change", "a state transfer", "replies to clients");
    }

    @Test
    void noteAboutUnobservedCommitsClaimsNoCause() {
        healthy(4);
        IntStream.range(0, 3)
                .forEach(id -> observes(id, 0, each -> each.peer() == 3 && each.type() == MessageType.COMMIT, null));

        assertThat(codes()).isEmpty();
        assertThat(margin().notes())
                .containsExactly(
                        "Not all peers report a COMMIT from replica 3. To test the votes, run pbft ok-to-stop.");
    }

    @Test
    void yesListsEveryTypeOfVoteThatDidNotMatchDuringTheCheck() {
        healthy(4);
        assertThat(stop(3).notObserved()).noneMatch(text -> text.endsWith(" votes"));

        for (MessageType type : List.of(MessageType.CHECKPOINT, MessageType.OUTCOME)) {
            for (Observation weak : List.of(
                    new Observation(1, type, Result.MATCHED, LAST_SEQ - 1),
                    new Observation(1, type, Result.INTERMITTENT, LAST_SEQ))) {
                observes(0, 0, each -> each.peer() == 1 && each.type() == type, null);
                List<Observation> all =
                        new ArrayList<>(seen.get(0).report().votes().observations());
                all.add(weak);
                seen.set(0, Reports.with(seen.get(0), new VoteReport(0, all, true), Map.of()));

                assertThat(stop(3).notObserved())
                        .filteredOn(text -> text.endsWith(" votes"))
                        .as("%s", weak)
                        .containsExactly(type + " votes");
            }
        }
    }

    @Test
    void replicaThatOnlyThisMachineCannotReachMakesTheAnswerUnknown() {
        healthy(4);
        seen.set(3, ProbeResult.unreachable(3, "host3", ProbeResult.CONNECT_TIMED_OUT));

        assertThat(stop(2).answer()).isEqualTo(Answer.UNKNOWN);
        assertThat(stop(3).answer()).isEqualTo(Answer.YES);
    }

    @Test
    void marginSurvivesItsJsonForm() throws IOException {
        healthy(7);
        IntStream.range(0, 3).forEach(id -> misses(id, 6));
        misses(3, 4);
        ObjectMapper json = new ObjectMapper();

        assertThat(json.readValue(json.writeValueAsString(margin()), Margin.class))
                .isEqualTo(margin());
        assertThat(json.valueToTree(margin()).get("notes")).hasSize(1);
    }

    @Test
    void largestGroupEqualsThatOfAnExhaustiveSearch() {
        Random random = new Random(1);
        List<Integer> all = IntStream.range(0, 8).boxed().toList();
        for (int round = 0; round < 300; round++) {
            List<Doubt> doubts = IntStream.range(0, random.nextInt(9))
                    .mapToObj(unused -> new Doubt(random.nextInt(8), random.nextInt(8), ""))
                    .filter(doubt -> doubt.reporter() != doubt.peer())
                    .toList();
            int best = IntStream.range(0, 1 << 8)
                    .filter(set -> doubts.stream()
                            .noneMatch(doubt -> (set >> doubt.reporter() & set >> doubt.peer() & 1) == 1))
                    .map(Integer::bitCount)
                    .max()
                    .orElseThrow();

            assertThat(Margin.largestGroup(all, doubts, 5)).as("%s", doubts).hasSize(best < 5 ? 0 : best);
        }
    }
}
