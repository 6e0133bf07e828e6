package io.pbft.trials.chaos;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.benchmarks.Programs;
import io.pbft.benchmarks.programs.Poll;
import io.pbft.benchmarks.sites.Hosts;
import io.pbft.replica.server.ReplicaStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntToLongFunction;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Shows that the checks other than linearizability can fail, and that they accept correct behavior. */
class ChecksTest {
    private long now;

    private static Trend trendOf(IntToLongFunction valueInMinute, int minutes) {
        Trend trend = new Trend("heap", 10, Duration.ofMinutes(20));
        for (int minute = 0; minute < minutes; minute++) {
            trend.add(Duration.ofMinutes(minute).toNanos(), valueInMinute.applyAsLong(minute));
        }
        return trend;
    }

    @Test
    void steadyGrowthFailsButPeaksAndASingleStepDoNot() {
        assertThatThrownBy(trendOf(minute -> 2L * minute + minute % 3 * 100L, 30)::check)
                .isInstanceOf(Violation.class);
        trendOf(minute -> minute % 3 * 100L * minute, 30).check();
        trendOf(minute -> minute < 10 ? 0 : 1_000, 30).check();
    }

    @Test
    void versionMayChangeOnlyOnceAndOnlyDuringTheActivation() {
        VersionCheck check = new VersionCheck();
        assertThatThrownBy(() -> check.onResult(1, 2)).hasMessageContaining("before the upgrade");
        check.onProposing();
        check.onResult(check.oldestAllowed(), 1);
        check.onResult(check.oldestAllowed(), 2);
        assertThatThrownBy(() -> check.onResult(check.oldestAllowed(), 1)).hasMessageContaining("after the upgrade");
    }

    @Test
    void oldVersionMayExecuteOnlyRequestsFromBeforeTheActivation() {
        VersionCheck check = new VersionCheck();
        check.onProposing();
        int inFlight = check.oldestAllowed();
        check.onActivated();
        check.onResult(inFlight, 1);
        assertThatThrownBy(() -> check.onResult(check.oldestAllowed(), 1)).hasMessageContaining("after the upgrade");
    }

    @Test
    void repeatedFailuresOfOneCheckDoNotHideOtherProblems() throws InterruptedException {
        List<Throwable> announced = new ArrayList<>();
        Problems problems = new Problems(announced::add);
        for (int i = 0; i < 100; i++) {
            problems.add(new Violation(Violation.Check.LINEARIZABILITY, "key " + i / 2));
        }
        assertThat(problems.attempt(() -> Programs.run("false"))).isFalse();
        problems.add(new Violation(Violation.Check.HALT, "replica"));
        assertThat(problems.close())
                .isEqualTo(announced)
                .extracting(Throwable::getMessage)
                .containsExactly("key 0", "key 1", "key 2", "false exited with 1: ", "replica");
    }

    @Test
    void shortRunIsReportedAsNotJudged() {
        assertThat(trendOf(minute -> 100L * minute, 20).describe()).isEqualTo("heap: NOT JUDGED");
    }

    @Test
    void pauseOfOneClientFailsUnlessTheQuorumWasDisabled() {
        PauseCheck pauses = new PauseCheck(() -> now);
        pauses.onProgress("starved");
        now += 2 * PauseCheck.LIMIT.toNanos();
        pauses.check();
        pauses.resume();
        now += PauseCheck.LIMIT.toNanos();
        pauses.onProgress("served");
        pauses.check();
        now++;
        pauses.suspend();
        assertThatThrownBy(pauses::check).isInstanceOf(Violation.class).hasMessageContaining("starved");
    }

    @Test
    void exitFailsUnlessTheTrialExpectsIt(@TempDir Path logs) throws Exception {
        Server server = new Server("replica", Hosts.LOOPBACK, 0, List.of("sh", "-c"), logs);
        server.start(List.of("echo ERROR halted"));
        Poll.everyMillis(5, Duration.ofMinutes(1)).until("the process exits", () -> !server.isAlive());
        assertThatThrownBy(server::checkRunning).hasMessage("replica exited: ERROR halted");
        server.allowExit();
        server.checkRunning();
    }

    @Test
    void fullDiskDoesNotExplainAnInternalError() {
        assertThat(FaultInjector.blamesFullDisk("halted, its disk failed: No space left on device"))
                .isTrue();
        assertThat(FaultInjector.blamesFullDisk("No space left\nhalted because of an internal error"))
                .isFalse();
    }

    @Test
    void refetchedStateOrLedgerFailsUnlessTheTrialCorruptedIt() {
        for (String json : List.of("{\"ledger\":{\"corruptions\":1}}", "{\"disk\":{\"damaged\":1,\"journal\":[]}}")) {
            Cluster.checkIntact("replica", ReplicaStatus.parse(json), true);
            assertThatThrownBy(() -> Cluster.checkIntact("replica", ReplicaStatus.parse(json), false))
                    .isInstanceOf(Violation.class);
        }
        ReplicaStatus diverged = ReplicaStatus.parse("{\"events\":{\"CHECKPOINT_DIVERGED\":1}}");
        assertThatThrownBy(() -> Cluster.checkIntact("replica", diverged, true)).isInstanceOf(Violation.class);
    }

    @Test
    void replayMustShowEveryRepair() throws IOException {
        LedgerAudit.judgeReplay("replica", new Operators.Result(0, "{\"repairs\":[{}]}", ""), 1);
        assertThatThrownBy(() -> LedgerAudit.judgeReplay("replica", new Operators.Result(0, "{}", ""), 1))
                .hasMessageContaining("records 0 repairs instead of 1");
    }

    @Test
    void ledgerMustVerifyAndContainTheAcknowledgedWrites() throws IOException {
        String report = "{\"operations\":5}";
        assertThat(LedgerAudit.judge("replica", new Operators.Result(0, report, ""), 5))
                .startsWith("5 operations");
        assertThatThrownBy(() -> LedgerAudit.judge("replica", new Operators.Result(0, report, ""), 6))
                .isInstanceOf(Violation.class);
        assertThatThrownBy(() -> LedgerAudit.judge("replica", new Operators.Result(1, report, ""), 5))
                .isInstanceOf(Violation.class);
    }
}
