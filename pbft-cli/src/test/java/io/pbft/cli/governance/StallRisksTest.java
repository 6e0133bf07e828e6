package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.admin.internal.review.StallRisks;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.ParameterValues;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import io.pbft.simulator.Simulation;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks the classification of the parameters against simulated sites that are 60 to 150 ms apart. */
class StallRisksTest {
    /** The parameters whose valid values can slow a cluster down, but cannot prevent their own correction. */
    private static final List<String> HARMLESS = List.of(
            "window",
            "pipelineDepth",
            "batchOperationsMax",
            "batchBytesMax",
            "tickMillis",
            "disconnectedTimeoutMillis",
            "sessionWindow",
            "sessionsPerClient",
            "preferredPrimary");

    /** The parameters that cannot be changed back by design, as the review states. */
    private static final List<String> PERMANENT = List.of("ledger");

    @Test
    void everyParameterIsClassified() {
        List<String> ranged = StallRisks.RANGES.stream()
                .map(StallRisks.SafeRange::parameter)
                .distinct()
                .toList();
        assertThat(Stream.of(ranged, HARMLESS, PERMANENT).flatMap(List::stream))
                .containsExactlyInAnyOrderElementsOf(ParameterValues.names());
    }

    @Test
    void checkpointIntervalThatPreventsRepairsCausesAWarning() {
        assertThat(StallRisks.of(
                        ProtocolParameters.builder().checkpointInterval(1).build()))
                .singleElement()
                .asString()
                .contains("cannot be repaired", "at least 2");
    }

    @Test
    void defaultsCauseNoWarning() {
        assertThat(StallRisks.of(ProtocolParameters.NEW_CLUSTER)).isEmpty();
    }

    @Tag("slow")
    @ParameterizedTest
    @ValueSource(
            strings = {
                "checkpointInterval=2,window=4,pipelineDepth=1,batchOperationsMax=1,batchBytesMax=1,sessionWindow=1,"
                        + "sessionsPerClient=1,preferredPrimary=0",
                "tickMillis=1,disconnectedTimeoutMillis=2,fairnessTimeoutMillis=500,viewChangeTimeoutMillis=2,"
                        + "statusIntervalMillis=10",
                "tickMillis=1000,disconnectedTimeoutMillis=20000,requestTimeoutMillis=20000,"
                        + "fairnessTimeoutMillis=60000,viewChangeTimeoutMillis=20000,"
                        + "viewChangeTimeoutMaxMillis=3600000,"
                        + "statusIntervalMillis=60000",
                "pipelineDepth=32,batchOperationsMax=4096,batchBytesMax=2097152,sessionWindow=8192,"
                        + "sessionsPerClient=64,clockSkewMillis=3600000,preferredPrimary=254"
            })
    void extremesWithoutAWarningCanBeChangedAfterThePrimaryCrashes(String values) {
        SimOptions options = changeAfterCrash(values);
        assertThat(StallRisks.of(options.parameters())).isEmpty();
        assertThat(Simulation.run(options).violations()).isEmpty();
    }

    @Tag("slow")
    @ParameterizedTest
    @ValueSource(
            strings = {
                "clockSkewMillis=30",
                "disconnectedTimeoutMillis=20,requestTimeoutMillis=20,fairnessTimeoutMillis=20,"
                        + "viewChangeTimeoutMillis=20,viewChangeTimeoutMaxMillis=20"
            })
    void valuesThatStallTheClusterCauseAWarning(String values) {
        SimOptions options = changeAfterCrash("checkpointInterval=2,window=4," + values);
        assertThat(StallRisks.of(options.parameters())).anyMatch(risk -> risk.contains("cannot order a correction"));
        assertThat(Simulation.run(options).verdict()).isEqualTo(SimResult.Verdict.LIVENESS);
    }

    /** Starts from the lowest values that cause no warning. */
    private static SimOptions changeAfterCrash(String values) {
        String line = "--seed 1 --ops 4 --clients 1 --administrators 1 --latency 60..150 --crash 0@0"
                + " --change-parameters 1000=sessionsPerClient=9 --parameters clockSkewMillis=2000,"
                + "requestTimeoutMillis=500,viewChangeTimeoutMaxMillis=10000," + values;
        return SimOptions.parse(List.of(line.split(" ")));
    }
}
