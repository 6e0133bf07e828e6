package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.simulator.check.Check;
import io.pbft.simulator.node.World;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SimulationTest {
    @Test
    void defaultRunHasTheRegistryOfANewCluster() {
        GenesisRegistry genesis = new World(SimOptions.defaults(), false).genesis();
        assertThat(genesis.hasAdministrators()).isTrue();
        assertThat(genesis.activeAfterSeq()).isZero();
        SimResult result = Simulation.run(SimOptions.parse(List.of("--byzantine", "0=own-keys")), false);
        assertThat(result.violations()).isEmpty();
        assertThat(result.isInconclusive()).isFalse();
        assertThat(result.runEvents().activeChecks()).contains(Check.ACCESS);
    }

    /** All replicas crash below the first checkpoint, so they replay batches of both versions from their journals. */
    @Test
    void journalOfProtocolVersionOneIsReplayedUpToItsActivation() {
        StringBuilder line =
                new StringBuilder("--administrators-after 6 --parameters checkpointInterval=64,window=128");
        for (int i = 0; i < 4; i++) {
            line.append(" --crash " + i + "@200 --restart " + i + "@250");
        }
        SimResult result =
                Simulation.run(SimOptions.parse(List.of(line.toString().split(" "))), false);
        assertThat(result.violations()).isEmpty();
        assertThat(result.isInconclusive()).isFalse();
        assertThat(result.replyCount()).isEqualTo(48);
    }

    private static SimResult run(String line) {
        return Simulation.run(SimOptions.parse(List.of(line.split(" "))), true);
    }

    private static void ok(SimResult result) {
        assertThat(result.verdict())
                .as("%s: %s", result.reproduceCommand(), result.violations())
                .isEqualTo(SimResult.Verdict.OK);
    }

    @ParameterizedTest
    @ValueSource(strings = {"kv", "append", "counter"})
    void faultFreeRunCompletesInFirstView(String workload) {
        SimResult result = run("--seed 1 --workload " + workload);
        ok(result);
        assertThat(result.replyCount()).isEqualTo(48);
        assertThat(result.highestView()).isZero();
    }

    @Test
    void faultFreeRunPassesWithSevenReplicas() {
        ok(run("--seed 2 --replicas 7"));
    }

    @Test
    void wanRunTakesLongerThanLanRun() {
        SimResult near = run("--seed 3 --ops 12");
        SimResult far = run("--seed 3 --ops 12 --replicas 5 --topology wan5 --parameters requestTimeoutMillis=1000,"
                + "fairnessTimeoutMillis=4000,viewChangeTimeoutMillis=1500");
        ok(near);
        ok(far);
        assertThat(far.virtualMillis()).isGreaterThan(near.virtualMillis() + 200);
    }

    @Test
    void seedDeterminesTheTrace() {
        String line = "--seed 7 --drop 0.1 --reorder 0.1 --duplicate 0.1 --gst 300 --byzantine 0=equivocate,random";
        SimResult first = run(line);
        SimResult second = run(line);
        assertThat(first.trace()).isNotEmpty().isEqualTo(second.trace());
        assertThat(first.traceHash()).isEqualTo(second.traceHash());
        assertThat(run(line.replace("--seed 7", "--seed 8")).traceHash()).isNotEqualTo(first.traceHash());
    }

    @Test
    void traceHashIsIndependentOfTextRetention() {
        SimOptions options = SimOptions.parse(List.of("--seed", "9", "--drop", "0.1"));
        assertThat(Simulation.run(options, false).traceHash())
                .isEqualTo(Simulation.run(options, true).traceHash());
    }

    @Test
    void removingAFaultPreservesEarlierFaults() {
        SimResult all = run("--seed 11 --drop 0.1 --gst 300 --ops 12");
        assertThat(all.firedFaults()).isNotEmpty();
        String last = Long.toHexString(
                all.firedFaults().get(all.firedFaults().size() - 1).id());
        SimResult without = run("--seed 11 --drop 0.1 --gst 300 --ops 12 --without " + last);
        // The two runs are identical up to that fault.
        assertThat(without.firedFaults())
                .containsAll(all.firedFaults().subList(0, all.firedFaults().size() - 1));
        assertThat(without.firedFaults())
                .doesNotContain(all.firedFaults().get(all.firedFaults().size() - 1));
    }

    @Test
    void codecDoesNotChangeTheTrace() {
        SimResult objects = run("--seed 12");
        SimResult bytes = run("--seed 12 --codec");
        ok(bytes);
        assertThat(bytes.traceHash()).isEqualTo(objects.traceHash());
    }

    @Test
    void runCompletesWithRealSignatures() {
        SimResult result = run("--seed 13 --ops 6 --crypto real");
        ok(result);
        assertThat(result.replyCount()).isEqualTo(6);
    }

    @Test
    void moreThanFMuteReplicasAreNotALivenessViolation() {
        SimResult result = run("--seed 14 --ops 6 --byzantine 1=mute --byzantine 2=mute");
        assertThat(result.tooManyFaulty()).isTrue();
        assertThat(result.verdict()).isEqualTo(SimResult.Verdict.OK);
        assertThat(result.replyCount()).isZero();
    }

    @Test
    void moreThanFColludersBreakSafety() {
        SimResult result = run("--seed 1 --byzantine 0=collude --byzantine 1=collude");
        assertThat(result.tooManyFaulty()).isTrue();
        assertThat(result.verdict()).isEqualTo(SimResult.Verdict.SAFETY);
    }

    @Test
    void jsonContainsTheExpectedFields() {
        JsonNode json = run("--seed 15 --ops 6").toJson();
        assertThat(json.path("seed").asLong()).isEqualTo(15);
        assertThat(json.path("replicas").asInt()).isEqualTo(4);
        assertThat(json.path("f").asInt()).isEqualTo(1);
        assertThat(json.path("verdict").asText()).isEqualTo("ok");
        assertThat(json.path("violations").isArray()).isTrue();
        assertThat(json.path("committed").asInt()).isPositive();
        for (String field : List.of("views", "virtualMillis", "wallMillis", "messages")) {
            assertThat(json.path(field).isNumber()).as(field).isTrue();
        }
        assertThat(json.path("checks").path("agreement").asBoolean()).isTrue();
    }

    @Test
    void generatedOptionsRoundTrip() {
        for (long seed = 0; seed < 300; seed++) {
            SimOptions drawn = SwarmGenerator.generate(seed, SimOptions.defaults());
            assertThat(SimOptions.parse(drawn.toArguments())).isEqualTo(drawn);
            assertThat(drawn.faultyReplicas().size()).isLessThanOrEqualTo(1);
        }
    }
}
