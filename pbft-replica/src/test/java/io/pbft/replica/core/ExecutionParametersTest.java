package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.protocol.Outcome;
import io.pbft.protocol.Quorum;
import io.pbft.replica.core.replicated.ResultUsage;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Tests that execution parameters change at a fixed sequence number, including during re-execution. */
class ExecutionParametersTest {
    private static final ExecutionParameters FIRST = ExecutionParameters.of(0, 8, CoreHarness.PARAMETERS);

    @Test
    void reExecutionUsesOriginalParameters() {
        CoreHarness world = new CoreHarness(4, CoreHarness.unbatchedParameters());
        for (int number = 1; number <= 3; number++) {
            world.submit(0, number, "op" + number, world.all());
            world.deliver();
        }
        assertThat(outcomes(world, 3)).hasSize(4).containsOnly(Outcome.EXECUTED);

        // The session window shrinks to 2 after sequence number 4. There is no checkpoint yet, so everything is
        // re-executed.
        for (int id : world.all()) {
            world.crash(id);
        }
        world.terms =
                List.of(FIRST, new ExecutionParameters(4, 8, FIRST.clockSkewMillis(), 2, 4, FIRST.resultBytesMax(), 0));
        for (int id : world.all()) {
            world.restart(id);
        }
        world.tick(world.ticks(5_000));
        for (int id : world.all()) {
            assertThat(world.node(id).executed).containsExactly("op1", "op2", "op3");
        }
        world.submit(0, 4, "op4", world.all());
        world.deliver();
        world.submit(0, 5, "op5", world.all());
        world.deliver();
        assertThat(outcomes(world, 4)).containsOnly(Outcome.EXECUTED);
        assertThat(outcomes(world, 5)).hasSize(4).containsOnly(Outcome.OUT_OF_WINDOW);
        assertThat(world.nodes)
                .allSatisfy(node ->
                        assertThat(node.notes(CoreEvent.CHECKPOINT_DIVERGED)).isEmpty());
    }

    private static List<Outcome> outcomes(CoreHarness world, long number) {
        return world.nodes.stream()
                .flatMap(node -> node.effects(Effect.SendReplies.class).stream())
                .flatMap(reply -> reply.replies().stream())
                .filter(answer -> answer.number() == number)
                .map(Effect.UnsignedReply::outcome)
                .toList();
    }

    @Test
    void latestParametersBelowSequenceNumberApply() {
        List<ExecutionParameters> terms = List.of(FIRST, FIRST.withAfterSeq(10), FIRST.withAfterSeq(20));
        assertThat(LongStream.of(1, 10, 11, 20, 21, 1_000)
                        .map(seq -> ExecutionParameters.activeAt(terms, seq).afterSeq()))
                .containsExactly(0L, 0L, 10L, 10L, 20L, 20L);
    }

    @Test
    void parametersMustStartAtZeroAndAscend() {
        for (List<ExecutionParameters> wrong : List.of(
                List.<ExecutionParameters>of(),
                List.of(FIRST.withAfterSeq(1)),
                List.of(FIRST, FIRST),
                List.of(FIRST, FIRST.withAfterSeq(2), FIRST.withAfterSeq(1)))) {
            assertThatThrownBy(
                            () -> new Config(0, new Quorum(4), 8, CoreHarness.PARAMETERS, wrong, GenesisRegistry.NONE))
                    .isInstanceOf(IllegalArgumentException.class);
        }
    }

    @Test
    void changedResultLimitsRecomputePoolUsage() {
        ResultUsage results = new ResultUsage(8_000, 1);
        results.add(0, 4_000);
        // The share was 4,000 bytes with one client. With two it is 2,000, and the rest is charged to the pool.
        results.setLimits(8_000, 2);
        assertThat(results.budget(java.util.Set.of(0)).poolBytesUsed()).isEqualTo(2_000);
        results.remove(0, 4_000);
        assertThat(results.budget(java.util.Set.of(0)).poolBytesUsed()).isZero();
    }
}
