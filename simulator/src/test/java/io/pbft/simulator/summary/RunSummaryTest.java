package io.pbft.simulator.summary;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.MappingIterator;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import io.pbft.simulator.Simulation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RunSummaryTest {
    static SimResult run(String line) {
        return Simulation.run(parse(line));
    }

    private static SimOptions parse(String line) {
        return SimOptions.parse(List.of(line.replace("'", "").split(" ")));
    }

    private static String text(SimResult result) {
        return RunSummary.headline(result) + "\n" + String.join("\n", RunSummary.details(result));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = ';',
            value = {
                "--byzantine 1=equivocate; replica 1 was never the primary",
                "--byzantine 0=censor=0,censor=99; the run has no client 99",
                "--byzantine 0=bad-new-view; it acts only if a view change makes the replica the primary",
                "--byzantine 0=mute@60s..61s; the run ended at",
                "--byzantine-client 0=replay@60s..61s; the run ended at",
                "--drop 0.5 --gst 0; the network is stable from 0 ms on",
                "--drop-type new-view=1; it acts only in a view change",
                "--restart 1@10; it acts only on a replica that is down",
                "--crash 1@10 --crash 1@20; it acts only on a running replica",
                "--crash 1@10 --fail-disk 1@20..50; it acts only on writes",
                "--configure 10=window=64; it acts only while all replicas are stopped",
                "--install-jars 1@10; it acts only in a rollout",
            })
    void faultThatNeverActsIsExplained(String options, String reason) {
        SimResult result = run("--ops 6 " + options);
        assertThat(text(result))
                .startsWith("inconclusive: ")
                .containsOnlyOnce("never acted")
                .contains("never acted, because " + reason, "Try: pbft sim --");
        assertThat(result.toJson().path("verdict").asText()).isEqualTo("inconclusive");
        assertThat(result.toJson().path("requestedFaults").findValuesAsText("reason"))
                .singleElement()
                .asString()
                .startsWith(reason);
    }

    @ParameterizedTest
    @CsvSource({
        "--byzantine 0=equivocate, lie",
        "--byzantine 3=mute, withhold",
        "--byzantine-client 1=partial-send, withhold",
        "--drop .05, drop",
        "--drop-type pre-prepare=1 --gst 100, drop",
        "--cut 0..50:0>1, cut",
        "--cut 0..50:0>1:pre-prepare, cut",
        "--byzantine 1=equivocate=2, lie",
        "--flip 0.05, spoilt",
    })
    void countMatchesTheTrace(String options, String event) {
        SimResult result = Simulation.run(parse("--ops 6 " + options), true);
        assertThat(result.runEvents().faults().get(0).count().actions())
                .isPositive()
                .isEqualTo(result.trace()
                        .lines()
                        .filter(line -> line.contains("\"e\":\"" + event + "\""))
                        .count());
    }

    @Test
    void summaryNamesTheFaultTheEvidenceAndTheNewPrimary() {
        assertThat(text(run("--seed 7 --byzantine 0=equivocate")))
                .containsSubsequence(
                        "ok: 48 of 48",
                        "--byzantine 0=equivocate acted",
                        "replicas 1, 2, 3 stored evidence that replica 0 signed conflicting PRE-PREPAREs",
                        "replica 1 and later replicas 2, 3 requested view 1",
                        "replicas 1, 2, 3 entered view 1, whose primary is replica 1")
                .doesNotContain("No correct replica");
    }

    @Test
    void cutWithATypeDropsOnlyThatTypeOnThatLinkDuringItsInterval() throws IOException {
        SimResult result = Simulation.run(parse("--cut 50..150:0>1:COMMIT"), true);
        List<JsonNode> commits = new ArrayList<>();
        for (JsonNode event : events(result)) {
            boolean matches = event.path("from").asText().equals("r0")
                    && event.path("to").asText().equals("r1")
                    && event.path("m").asText().equals("COMMIT")
                    && event.path("t").asLong() >= 50_000
                    && event.path("t").asLong() < 150_000;
            String fate = event.path("e").asText();
            if (fate.equals("cut") || (matches && fate.equals("deliver"))) {
                assertThat(matches && fate.equals("cut")).as("%s", event).isTrue();
                commits.add(event);
            }
        }
        assertThat(commits).isNotEmpty();
        assertThat(SimOptions.parse(result.options().toArguments())).isEqualTo(result.options());
    }

    private static List<JsonNode> events(SimResult result) throws IOException {
        try (MappingIterator<JsonNode> events =
                new ObjectMapper().readerFor(JsonNode.class).readValues(result.trace())) {
            return events.readAll();
        }
    }

    @Test
    void backupVotesTwiceOnlyTowardsTheListedReplicas() {
        SimResult result = run("--ops 6 --byzantine 1=equivocate=2,3");
        assertThat(text(result))
                .startsWith("ok")
                .contains(
                        "replicas 2, 3 stored evidence that replica 1 signed conflicting PREPAREs",
                        "replicas 2, 3 stored evidence that replica 1 signed conflicting COMMITs");
    }

    @Test
    void latencyShowsTheCostOfASlowPrimary() {
        SimResult slow = run("--read-share 0 --byzantine 0=delay=50");
        assertThat(run("--read-share 0").toJson().at("/latencyMillis/max").asDouble())
                .isBetween(1.0, 50.0);
        assertThat(slow.toJson().at("/latencyMillis/p50").asDouble()).isGreaterThan(50);
        assertThat(slow.toJson().at("/latencyMillis/max").asDouble())
                .isEqualTo(Collections.max(slow.latenciesMicros()) / 1e3);
        assertThat(text(slow)).contains(String.format(Locale.ROOT, "median %.1f ms", slow.latencyMillis(50)));
    }

    @Test
    void latencyOmitsByzantineClients() {
        SimResult result = run("--ops 6 --clients 2 --byzantine-client 1=partial-send");
        assertThat(result.latenciesMicros()).hasSize(3);
    }

    @ParameterizedTest
    @CsvSource({
        "--drop 0.2 --gst 100, true",
        "--drop 0.02 --ops 6, false",
        "--drop-type commit=0.5 --gst 100, true",
        "--cut 0..200:0>1 --gst 100, true",
        "--cut 0..100:0>1, false",
        "--partition 0..200:{0}|{1} --gst 100, true",
        "--flip 0.02, false",
    })
    void gstIsNamedIfItEndsAFaultEarly(String options, boolean isEarly) {
        SimResult result = run(options);
        assertThat(text(result)).startsWith("ok");
        assertThat(text(result).contains("a later --gst")).isEqualTo(isEarly);
        assertThat(result.toJson().at("/requestedFaults/0/endedByGst").asBoolean())
                .isEqualTo(isEarly);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = ';',
            value = {
                "clockSkewMillis=100; clockSkewMillis=1000",
                "viewChangeTimeoutMaxMillis=50; viewChangeTimeoutMaxMillis=1000"
            })
    void slowNetworkNamesTheParameterThatIsTooSmall(String small, String raised) {
        String options = "--ops 1 --clients 1 --latency 200..300 --parameters viewChangeTimeoutMillis=50,"
                + "requestTimeoutMillis=100,fairnessTimeoutMillis=400,";
        SimResult stalled = run(options + small);
        assertThat(text(stalled))
                .startsWith("liveness violated")
                .contains(small.replace("=", " = "))
                .doesNotContain("wrong clock");
        assertThat(stalled.toJson().path("stallCause").asText()).contains(small.replace("=", " = "));
        assertThat(text(run(options + raised))).startsWith("ok").doesNotContain("Raise it");
    }

    @Test
    void messagesAreCountedByPhase() {
        SimResult result = Simulation.run(parse("--ops 1 --clients 1"), true);
        long commits = result.trace()
                .lines()
                .filter(line -> line.matches(".*\"send\".*\"COMMIT\".*"))
                .count();
        // One round orders the client's probe, and one its operation.
        assertThat(text(result))
                .contains(
                        " 6 PRE-PREPARE, ",
                        " " + commits + " COMMIT, 8 REPLY",
                        "No correct replica entered a new view");
    }

    @Test
    void manyViewChangesFitIntoAShortSummary() {
        SimResult result = run("--ops 6 --drop-type commit=1 --gst 20s");
        assertThat(result.runEvents().reactions()).hasSizeGreaterThan(10);
        assertThat(RunSummary.details(result))
                .hasSizeLessThan(13)
                .anyMatch(line -> line.contains("entered view " + result.highestView() + ","));
    }

    @Test
    void readmeShowsRealOutputAndARealFork() throws IOException {
        List<SimResult> results = new ArrayList<>();
        Matcher example = Pattern.compile("(?m)^    ./pbft sim (--[^#\\n]*).*(?:\\n\\n```text\\n([^`]*)\\n```)?")
                .matcher(Files.readString(Path.of("..", "README.md")));
        while (example.find()) {
            SimResult result = run(example.group(1));
            if (results.isEmpty()) {
                // The README shows the output of its first run only.
                assertThat(example.group(2)).isEqualTo(text(result));
            }
            results.add(result);
        }
        assertThat(results).map(RunSummary::outcome).containsExactly("ok", "safety violated");
        assertThat(results.get(1).runEvents().forkedHistories()).isNotEmpty();
    }

    @Test
    void correctReplicasAreNotBlamed() {
        SimResult result = run("--organizations a,b,c,d");
        assertThat(result.probeHits()).containsKey("rejected UNKNOWN_SIGNER");
        assertThat(result.runEvents().reactions()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({
        "--byzantine 0=wrong-digest, rejected messages from replica 0 (digest mismatch)",
        "--rotate-replica 2@100, started era 1",
        "--feature-level 7 --rotate-replica 2@60, abandoned when their client restarted",
        "--byzantine 0=lie-reply --trust-replica 0@0, Clients trust a faulty replica",
        "--byzantine 0=lie-reply --byzantine 1=lie-reply, check \"linearizability\" failed",
        "--break-in 1@100 --break-in 2@100 --break-in 3@100, stolen keys of a quorum",
        "--lose-disk 1@100 --byzantine 2=lie-read --parameters ledger=1, faulty replicas: ledger",
    })
    void summaryExplainsTheOutcome(String options, String explanation) {
        assertThat(text(run(options))).containsOnlyOnce(explanation);
    }

    @Test
    void stalledRunIsNotCalledOk() {
        SimResult result = run("--ops 3 --byzantine 0=mute --byzantine 1=mute");
        assertThat(text(result)).startsWith("stalled: 0 of 3");
        assertThat(result.toJson().path("verdict").asText()).isEqualTo("ok");
        assertThat(result.toJson().path("stalled").asBoolean()).isTrue();
    }

    @Test
    void deliberateForkIsNotCalledOk() {
        assertThat(text(run("--parameters ledger=1 --byzantine 0=twin=300ms --byzantine 1=twin")))
                .startsWith("forked")
                .contains("Only the check \"blame\" applies");
    }
}
