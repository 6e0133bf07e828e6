package io.pbft.simulator.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.replica.core.Config;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ProtocolModelTest {
    private static ProtocolModel model(Integer... liars) {
        return new ProtocolModel(new Quorum(4), 4, 8, "null", Set.of(liars));
    }

    private static EraModels eras(Integer... liars) {
        return new EraModels(4, 4, 8, "null", Set.of(liars));
    }

    /** Returns the steps of four replicas for one batch. */
    private static Map<Integer, List<ModelStep>> oneBatch() {
        Map<Integer, List<ModelStep>> traces = new TreeMap<>();
        for (int replica = 0; replica < 4; replica++) {
            ModelStep first =
                    replica == 0 ? new ModelStep.Propose(0, 0, 1, "a") : new ModelStep.Prepare(replica, 0, 1, "a");
            traces.put(
                    replica,
                    new ArrayList<>(List.of(
                            first, new ModelStep.Commit(replica, 0, 1, "a"), new ModelStep.Execute(replica, 1, "a"))));
        }
        return traces;
    }

    @Test
    void tracesNeedNoCommonClock() {
        MergedTraceCheck.Result result = MergedTraceCheck.check(eras(), oneBatch());
        assertThat(result.rejected()).isEmpty();
        assertThat(result.isValid()).isTrue();
        assertThat(result.steps()).isEqualTo(12);
    }

    @Test
    void restartMayLackASignedCheckpointOnlyAfterARollback() {
        ProtocolModel model = new ProtocolModel(new Quorum(4), 1, 8, "null", Set.of());
        for (int phase = 0; phase < 3; phase++) {
            for (List<ModelStep> trace : oneBatch().values()) {
                assertThat(model.apply(trace.get(phase))).isNull();
            }
        }
        assertThat(model.apply(new ModelStep.SendCheckpoint(1, 1))).isNull();
        ModelStep restart = new ModelStep.Restart(1, 0, 0, 0, 8, 1, 8, List.of(1L));
        assertThat(model.apply(restart)).isEqualTo("it has sent a CHECKPOINT for sequence number 1");
        assertThat(model.apply(new ModelStep.Install(1, 0))).isNull();
        assertThat(model.apply(restart)).isNull();
    }

    @Test
    void traceMayRestartFromAReplayedCheckpointUpToItsStableOne() {
        Map<Integer, List<ModelStep>> traces = oneBatch();
        traces.forEach((replica, steps) -> steps.add(new ModelStep.SendCheckpoint(replica, 1)));
        traces.put(3, List.of(new ModelStep.Stabilize(3, 1), new ModelStep.Restart(3, 1, 1, 0, 0, 1, 8, List.of())));
        assertThat(MergedTraceCheck.check(new EraModels(4, 1, 8, "null", Set.of()), traces)
                        .rejected())
                .isEmpty();

        traces.put(3, List.of(new ModelStep.Restart(3, 1, 0, 0, 0, 1, 8, List.of())));
        assertThat(MergedTraceCheck.check(new EraModels(4, 1, 8, "null", Set.of()), traces)
                        .rejected())
                .singleElement()
                .asString()
                .contains("cannot have that checkpoint");
    }

    @Test
    void reportsFirstInvalidStep() {
        Map<Integer, List<ModelStep>> traces = oneBatch();
        traces.get(2).set(1, new ModelStep.Commit(2, 0, 1, "b"));
        MergedTraceCheck.Result result = MergedTraceCheck.check(eras(), traces);
        assertThat(result.isValid()).isFalse();
        assertThat(result.rejected()).singleElement().satisfies(refused -> {
            assertThat(refused.index()).isEqualTo(1);
            assertThat(refused.toString()).contains("replica 2, step 2").contains("has not sent a PREPARE for that");
        });
    }

    @Test
    void rejectsStepsThatDependOnUnsentMessages() {
        Map<Integer, List<ModelStep>> traces = oneBatch();
        traces.get(1).clear();
        traces.get(3).clear();
        assertThat(MergedTraceCheck.check(eras(), traces).rejected())
                .extracting(MergedTraceCheck.RejectedStep::reason)
                .containsExactly("the batch is not prepared", "the batch is not prepared");
    }

    @Test
    void voteLostInACrashCannotBeContradicted() {
        ProtocolModel model = model(0);
        assertThat(model.apply(new ModelStep.Prepare(1, 0, 1, "a"))).isNull();
        assertThat(model.apply(new ModelStep.Restart(1, 0, 0, 0, 0, 4, 8, List.of())))
                .contains("has lost its vote for sequence number 1 in view 0, which no reservation covers");
        assertThat(model.apply(new ModelStep.Restart(1, 0, 0, 0, 5, 4, 8, List.of())))
                .isNull();
        assertThat(model.apply(new ModelStep.Prepare(1, 0, 1, "b"))).contains("may have voted");
        assertThat(model.apply(new ModelStep.Prepare(1, 0, 6, "b"))).isNull();
    }

    @Test
    void traceFileRoundTrips(@TempDir Path folder) throws IOException {
        List<Path> files = new ArrayList<>();
        for (Map.Entry<Integer, List<ModelStep>> trace : oneBatch().entrySet()) {
            Path file = folder.resolve("trace-" + trace.getKey() + ".jsonl");
            files.add(file);
            Config config = new Config(trace.getKey(), new Quorum(4), 1, ProtocolParameters.DEFAULT);
            for (ModelStep step : trace.getValue()) {
                // Each process of a replica appends to the same file.
                try (TraceFile out = new TraceFile(file, config)) {
                    out.accept(step);
                }
            }
        }
        assertThat(TraceFile.check(files).steps()).isEqualTo(12);
        assertThat(TraceFile.check(files).isValid()).isTrue();
        // A replica without a trace may have sent the messages that its peers depend on.
        assertThat(TraceFile.check(files.subList(1, 4)).isValid()).isTrue();

        Files.writeString(files.get(2), "nonsense\n", java.nio.file.StandardOpenOption.APPEND);
        assertThatThrownBy(() -> TraceFile.check(files))
                .isInstanceOf(TraceFile.TraceException.class)
                .hasMessageContaining("trace-2.jsonl, line 5: expected a step");
    }
}
