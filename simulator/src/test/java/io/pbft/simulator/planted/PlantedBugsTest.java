package io.pbft.simulator.planted;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.LongFunction;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Checks that the simulator detects a few injected bugs of different kinds, and that all patches still
 * apply. If a patch no longer matches the source, update it in {@code planted-bugs/} and confirm that the bug is still
 * detected (PlantedBugsCampaign with {@code -Dplanted.only=NAME}).
 */
class PlantedBugsTest {
    /** If the simulator misses this bug, none of its results can be trusted. */
    @Test
    void theCanaryIsCaught() {
        assertThat(firstViolation("quorum-one-less", 20, "certificates")).startsWith("certificates");
    }

    @ParameterizedTest
    @CsvSource({
        "sent-before-durable, persistence",
        "executed-again, exactly-once",
        "time-goes-back, validity",
        "no-request-timer, liveness",
        "prepared-not-shown, promises",
        "executes-out-of-order, agreement",
        "goes-on-after-a-crash, model",
        "reserves-too-late, persistence",
        "founders-after-a-restart, access",
        "one-complaint-is-enough, calm",
        "handover-not-held-down, calm",
        "no-write-throttle, calm",
        "last-stable-forgotten, checkpoints",
        "chunk-not-verified, robustness",
        "blame-across-checkpoints, blame",
        "left-out-for-all, robustness",
        "recovery-key-changes-parameters, access",
        "ledger-after-checkpoint, ledger",
        "repair-hides-votes, repair",
        "local-steps-defer-calls, agreement",
        "batch-budget-without-shares, liveness",
        "immediate-query-with-quorum, linearizability",
        "old-view-change-halts-rejoined, robustness",
        "jar-wait-without-limit, latency",
        "large-results-displace-replies, calls",
        "full-requests-under-overload, latency",
        "sent-operation-evicted, later",
        "deadline-frees-capacity, backpressure",
        "sent-reported-as-not-sent, not-sent",
        "prefix-index-omits-batch, watches",
    })
    @Tag("long")
    void bugsOfOtherKindsAreCaught(String name, String check) {
        assertThat(firstViolation(name, 200, check)).startsWith(check);
    }

    /** The default fault mix must detect these bugs. Only the seeds with the right faults run. */
    @ParameterizedTest
    @CsvSource({
        "no-rollback, liveness",
        "reads-after-rollback, borders",
        "signs-without-comparing, borders",
        "waits-at-the-boundary, liveness",
        "altered-proof-kept, borders",
        "state-above-window-halts, robustness",
        "overdue-timer-not-monitored, liveness",
    })
    @Tag("long")
    void bugsBetweenFeaturesAreCaught(String name, String check) {
        assertThat(firstViolation(MutatedClassLoader.aimedAt(PlantedBug.named(name), 4), 5_000, check))
                .startsWith(check);
    }

    /**
     * Returns the first violation of {@code check}. Other checks may detect the bug's consequences in earlier seeds.
     */
    private static String firstViolation(String name, int seeds, String check) {
        return firstViolation(MutatedClassLoader.with(PlantedBug.named(name), 4), seeds, check);
    }

    private static String firstViolation(LongFunction<String> planted, int seeds, String check) {
        Set<String> others = new TreeSet<>();
        for (long seed = 1; seed <= seeds; seed++) {
            String violation = planted.apply(seed);
            if (violation.startsWith(check)) {
                return violation;
            }
            others.add(violation);
        }
        return "not found in " + seeds + " seeds, which had " + others;
    }

    @Test
    void everyPatchApplies() {
        List<PlantedBug> bugs = PlantedBug.all();
        assertThat(bugs).hasSizeGreaterThan(60);
        Set<String> names = new HashSet<>();
        for (PlantedBug bug : bugs) {
            assertThat(names.add(bug.name())).as(bug.name()).isTrue();
            assertThat(bug.rule()).as(bug.name()).isNotEmpty();
            assertThat(bug.sources()).as(bug.name()).isNotEmpty();
        }
    }

    /** A patch that no longer compiles would otherwise go unnoticed until the next full campaign. */
    @Test
    @Tag("long")
    void everyBugCompiles() {
        assertThat(PlantedBug.all())
                .allSatisfy(bug -> assertThatCode(() -> MutatedClassLoader.compile(bug.sources()))
                        .as(bug.name())
                        .doesNotThrowAnyException());
    }

    @Test
    void missingOrAmbiguousPatchTargetFails() {
        PlantedBug gone = new PlantedBug(
                "gone",
                "",
                "",
                "",
                Map.of("io.pbft.protocol.Quorum", List.of(new PlantedBug.Change("no such text", ""))));
        assertThatThrownBy(gone::sources)
                .isInstanceOf(IllegalStateException.class)
                .hasMessageContaining("io.pbft.protocol.Quorum has this text 0 times instead of once: no such text");
        PlantedBug twice = new PlantedBug(
                "twice",
                "",
                "",
                "",
                Map.of("io.pbft.protocol.Quorum", List.of(new PlantedBug.Change("faulty()", "f"))));
        assertThatThrownBy(twice::sources).isInstanceOf(IllegalStateException.class);
    }

    @Test
    void patchThatDoesNotCompileFails() {
        PlantedBug nonsense = new PlantedBug(
                "nonsense",
                "",
                "",
                "",
                Map.of(
                        "io.pbft.protocol.Quorum",
                        List.of(new PlantedBug.Change("return quorum() - 1;", "return nonsense;"))));
        assertThatThrownBy(() -> MutatedClassLoader.with(nonsense, 4))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageContaining("nonsense");
    }
}
