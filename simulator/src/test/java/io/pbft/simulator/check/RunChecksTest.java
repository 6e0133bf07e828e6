package io.pbft.simulator.check;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Outcome;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.ResultBudget;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import io.pbft.simulator.Simulation;
import io.pbft.simulator.Workload;
import io.pbft.simulator.model.ModelStep;
import io.pbft.simulator.node.World;
import io.pbft.simulator.workload.Application;
import io.pbft.simulator.workload.BuiltInApplication;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.KeyModel;
import io.pbft.simulator.workload.Specification;
import io.pbft.simulator.workload.WorkloadMachine;
import io.pbft.simulator.world.KeyedRandom;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Verifies that the checks of a complete run detect injected violations and accept correct behaviour. */
class RunChecksTest {
    private static final String HARMLESS_QUORUM =
            "--seed 1 --byzantine 0=delay=1 --byzantine 1=delay=1 --byzantine 2=delay=1";

    private static SimOptions options(String line) {
        return SimOptions.parse(List.of(line.split(" ")));
    }

    private static RunCheckers checks(String line) {
        return new RunCheckers(new World(options(line), false), replica -> {
            throw new IllegalStateException("this test has no replicas");
        });
    }

    private static ReplicaReport report(long view, int logSlots, int queued) {
        return new ReplicaReport(
                1,
                ReplicaReport.Status.NORMAL,
                view,
                false,
                3,
                0,
                Digest.ZERO,
                3,
                logSlots,
                queued,
                0,
                0,
                0,
                Map.of(),
                Optional.empty());
    }

    private static void found(RunCheckers checks, Check check) {
        assertThat(checks.findings().violations())
                .extracting(ViolationCollector.Violation::check)
                .containsExactly(check);
    }

    @Test
    void memoryFindsALogBeyondItsWindow() {
        RunCheckers checks = checks("--seed 1");
        checks.onStatusReport(1, report(0, SimOptions.DEFAULT_PARAMETERS.window(), 0), 0);
        assertThat(checks.findings().isEmpty()).isTrue();
        checks.onStatusReport(1, report(0, SimOptions.DEFAULT_PARAMETERS.window() + 1, 0), 0);
        found(checks, Check.MEMORY);
    }

    @ParameterizedTest
    @CsvSource({
        "--clients 1 --byzantine-client 0=greedy, 16384",
        "--clients 3 --byzantine-client 0=greedy, 16624",
        "--clients 3, 240"
    })
    void memoryFindsAQueueThatIsTooLong(String line, int max) {
        RunCheckers checks = checks(line);
        checks.onStatusReport(1, report(0, 0, max), 0);
        assertThat(checks.findings().isEmpty()).isTrue();
        checks.onStatusReport(1, report(0, 0, max + 1), 0);
        found(checks, Check.MEMORY);
    }

    @ParameterizedTest
    @CsvSource({"0, 448", "1, 608", "100, 16448"})
    void memoryFindsAJournalThatIsNeverTruncated(long view, int max) {
        RunCheckers checks = checks("--seed 1");
        checks.onStatusReport(1, report(view, 0, 0), max);
        assertThat(checks.findings().isEmpty()).isTrue();
        checks.onStatusReport(1, report(view, 0, 0), max + 1);
        found(checks, Check.MEMORY);
    }

    /** The given replica leaves the given view after one second. */
    @ParameterizedTest
    @CsvSource({
        "--seed 1, 2, 0, 1",
        "--byzantine-client 0=greedy, 2, 0, 1",
        "--byzantine-client 0=greedy, 0, 0, 1",
        "--restart-client 0@100, 2, 0, 1",
        "--byzantine 3=view-change-spam, 2, 0, 1",
        "--byzantine 3=view-change-spam, 0, 0, 0",
        "--slow-disk 3@0..2s, 2, 0, 1",
        "--slow-disk 3@0..2s, 3, 0, 0",
        "--clock-skew 3=5000, 2, 0, 1",
        "--clock-skew 0=5000, 2, 0, 0",
        "--crash 0@2s, 2, 0, 1",
        "--crash 0@100, 2, 0, 0",
        "--crash 0@100, 2, 1, 1",
        "--crash 0@100 --parameters statusIntervalMillis=200, 2, 1, 0",
        "--crash 1@100 --crash 3@100, 2, 0, 0",
        "--cut 2s..3s:0>2, 2, 0, 1",
        "--cut 0..3s:0>2, 2, 0, 0",
        "--drop 0.1, 2, 0, 0"
    })
    void calmFindsAViewChangeWithoutACause(String line, int replica, int view, int violations) {
        SimOptions options = options(line);
        ViolationCollector findings = new ViolationCollector(() -> 0);
        new ViewChangeCheck(findings, options)
                .onLeaving(replica, view, /* primary= */ view, options.parameters(), 1_000_000);
        assertThat(findings.count(Check.CALM)).isEqualTo(violations);
    }

    @Test
    void validityFindsATimeThatNoCorrectClockShows() {
        RunCheckers checks = checks("--seed 1 --clock-skew 2=100");
        long latest = World.START_WALL_MILLIS + 100 + 1 + SimOptions.DEFAULT_PARAMETERS.clockSkewMillis();
        checks.onExecuted(1, new Effect.Execute(1, latest, Digest.ZERO, List.of(), ResultBudget.UNBOUNDED));
        assertThat(checks.findings().isEmpty()).isTrue();
        checks.onExecuted(2, new Effect.Execute(1, latest + 1, Digest.ZERO, List.of(), ResultBudget.UNBOUNDED));
        found(checks, Check.VALIDITY);
    }

    @Test
    void checkpointsFindsASkippedCheckpoint() {
        RunCheckers checks = checks("--seed 1");
        long interval = SimOptions.DEFAULT_PARAMETERS.checkpointInterval();
        checks.onEffect(1, new Effect.Execute(interval, 1, Digest.ZERO, List.of(), ResultBudget.UNBOUNDED));
        checks.onEffect(1, new Effect.TakeSnapshot(interval, Map.of()));
        checks.onEffect(1, new Effect.Execute(interval + 1, 1, Digest.ZERO, List.of(), ResultBudget.UNBOUNDED));
        // A replica that restarts before taking the checkpoint executes the earlier batches again.
        checks.onEffect(2, new Effect.Execute(interval, 1, Digest.ZERO, List.of(), ResultBudget.UNBOUNDED));
        checks.onEffect(2, new Effect.Execute(3, 1, Digest.ZERO, List.of(), ResultBudget.UNBOUNDED));
        assertThat(checks.findings().isEmpty()).isTrue();
        checks.onEffect(3, new Effect.Execute(interval, 1, Digest.ZERO, List.of(), ResultBudget.UNBOUNDED));
        checks.onEffect(3, new Effect.Execute(interval + 1, 1, Digest.ZERO, List.of(), ResultBudget.UNBOUNDED));
        found(checks, Check.CHECKPOINTS);
    }

    @ParameterizedTest
    @CsvSource({"2, -,", "1, -, DURABILITY", "3, -, DURABILITY", "2, forged, REPLAY"})
    void earlyReplyIsCheckedWhenACorrectReplicaExecutes(long executedAt, String result, Check expected) {
        RunCheckers checks = checks("--seed 1 --byzantine 0=twin --byzantine 1=twin");
        Call put = new Call(0, "put", "k", "v", "");
        checks.onCallInvoked(0, true, put, put.encode(), false);
        checks.onCallReturned(0, put, new KeyModel.Response(false, result), 2);
        assertThat(checks.findings().violations()).isEmpty();
        assertThat(checks.history().hasUnconfirmedReplies()).isTrue();
        for (long seq = 1; seq <= 2; seq++) {
            List<Effect.OperationCall> calls =
                    seq == executedAt ? List.of(new Effect.OperationCall(0, put.encode())) : List.of();
            checks.onExecuted(2, new Effect.Execute(seq, 1, Digest.ZERO, calls, ResultBudget.UNBOUNDED));
            Input.Result executed = new Input.Result(Outcome.EXECUTED, Bytes.utf8("-"));
            checks.onResults(2, new Input.Executed(seq, Collections.nCopies(calls.size(), executed)));
        }
        checks.runFinalChecks(List.of());
        assertThat(
                        expected == null
                                ? checks.findings().isEmpty()
                                : checks.findings().count(expected) > 0)
                .as("%s", checks.findings().violations())
                .isTrue();
    }

    @Test
    void earlyReplyIsAViolationWithAtMostFFaults() {
        RunCheckers checks = checks("--seed 1 --byzantine 0=twin");
        Call put = new Call(0, "put", "k", "v", "");
        checks.onCallInvoked(0, true, put, put.encode(), false);
        checks.onCallReturned(0, put, new KeyModel.Response(false, "-"), 2);
        found(checks, Check.DURABILITY);
    }

    @Test
    void validityAllowsAClockSkewThatWasRaised() {
        RunCheckers checks =
                checks("--seed 1 --stop 0@10 --stop 1@10 --stop 2@10 --stop 3@10 --configure 20=clockSkewMillis=9000");
        checks.onExecuted(
                1,
                new Effect.Execute(1, World.START_WALL_MILLIS + 9_000, Digest.ZERO, List.of(), ResultBudget.UNBOUNDED));
        assertThat(checks.findings().violations()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "--seed 21 --byzantine 0=twin --byzantine 1=twin",
                "--seed 1 --byzantine 0=delay=1 --trust-replica 0@0",
                "--seed 1 --ops 6 --disk-latency 200..400",
                "--seed 2 --ops 6 --parameters clockSkewMillis=20 --latency 10..30",
                "--seed 1 --ops 6 --think 900 --latency 10..20 --byzantine-client 1=rejected-backlog"
                        + " --parameters pipelineDepth=1,batchOperationsMax=8",
                HARMLESS_QUORUM + " --parameters ledger=1,eventBytesMax=100000 --crash 3@0 --restart 3@300",
                HARMLESS_QUORUM + " --administrators 1 --change-parameters 60=window=64 --crash 3@20 --restart 3@900"
            })
    void harmlessRunRaisesNoAlarm(String line) {
        assertThat(Simulation.run(options(line)).violations()).isEmpty();
    }

    @Test
    void modelAssumesNoCommitsOfMoreThanFFaultyReplicas() {
        RunCheckers checks = checks("--seed 1 --byzantine 0=twin --byzantine 1=twin");
        for (int replica = 2; replica <= 3; replica++) {
            checks.onModelStep(new ModelStep.Prepare(replica, 0, 1, "batch" + replica));
            checks.onModelStep(new ModelStep.Commit(replica, 0, 1, "batch" + replica));
        }
        assertThat(checks.findings().violations()).isEmpty();
        checks.onModelStep(new ModelStep.Commit(2, 0, 1, "batch3"));
        found(checks, Check.MODEL);
    }

    @Test
    void receiptsAreReported() {
        RunCheckers checks = checks("--seed 1");
        checks.onBadReceipt(0, "unsigned");
        found(checks, Check.RECEIPTS);
    }

    @Test
    void robustnessFindsAReplicaThatThrows() {
        SimResult result = run("--seed 1 --ops 3", answer -> {
            throw new StackOverflowError("planted");
        });
        assertThat(result.verdict()).isEqualTo(SimResult.Verdict.SAFETY);
        assertThat(result.violations())
                .allMatch(violation -> violation.check() == Check.ROBUSTNESS)
                .anyMatch(violation -> violation.text().contains("planted"));
    }

    @Test
    void livenessFindsAStarvedClient() {
        // Every replica returns a different result, so the client must not accept any of them.
        SimResult result = run("--seed 1 --ops 3 --read-share 0", new UnaryOperator<>() {
            private int answers;

            @Override
            public Bytes apply(Bytes answer) {
                return answer.concat(Bytes.utf8(" " + answers++));
            }
        });
        assertThat(result.verdict()).isEqualTo(SimResult.Verdict.LIVENESS);
        assertThat(result.violations()).singleElement().satisfies(violation -> {
            assertThat(violation.check()).isEqualTo(Check.LIVENESS);
            assertThat(violation.text()).contains("waits for");
        });
    }

    @Test
    void runPassesWithoutInjectedFault() {
        assertThat(run("--seed 1 --ops 3 --read-share 0", answer -> answer).verdict())
                .isEqualTo(SimResult.Verdict.OK);
    }

    /** Runs a simulation that applies {@code planted} to every result of the state machine. */
    private static SimResult run(String line, UnaryOperator<Bytes> planted) {
        SimOptions options = options(line);
        return Simulation.run(options, false, keyed -> new FaultyApplication(keyed, options.readShare(), planted));
    }

    private static final class FaultyApplication implements Application {
        private final BuiltInApplication generator;
        private final UnaryOperator<Bytes> planted;

        FaultyApplication(KeyedRandom keyed, double readShare, UnaryOperator<Bytes> planted) {
            this.generator = new BuiltInApplication(Workload.KV, readShare, keyed);
            this.planted = planted;
        }

        @Override
        public StateMachine newMachine(String node, boolean correct) {
            StateMachine machine = new WorkloadMachine();
            return new StateMachine() {
                @Override
                public Bytes apply(Operation operation, State state) {
                    return planted.apply(machine.apply(operation, state));
                }

                @Override
                public Bytes query(Operation operation, StateView state) {
                    return machine.query(operation, state);
                }
            };
        }

        @Override
        public Call generateCall(long number) {
            return generator.generateCall(number);
        }

        @Override
        public boolean isFastRead(long number) {
            return generator.isFastRead(number);
        }

        @Override
        public Optional<Specification> specification() {
            return Optional.empty();
        }
    }
}
