package io.pbft.replica.driver;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.Operation;
import io.pbft.replica.OperationRandom;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.service.Bundles;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.Timers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class OperationRandomTest {
    private static final Digest SEED = Digest.of(Bytes.utf8("batch"));

    /** The expected values were computed from the documented algorithm with Python's hashlib. They must never change. */
    @Test
    void valuesFollowTheDocumentedAlgorithm() {
        OperationRandom random = Operation.of(Bytes.EMPTY)
                .withSeed(SEED)
                .withSeq(7)
                .nested(2)
                .nested(-1)
                .newRandom();
        assertThat(random.nextBytes(3).toHex()).isEqualTo("b7b8e4");
        assertThat(random.nextLong()).isEqualTo(-4098669451740503217L);
        assertThat(random.nextInt(1_000)).isEqualTo(668);
        assertThat(random.nextUuid()).hasToString("420f9afb-9676-4d56-a9f9-b7f762fc9385");
        assertThatIllegalArgumentException().isThrownBy(() -> random.nextInt(0));
    }

    @Test
    void equalityAndHashCodeAreThoseOfRelease050() {
        record Released(
                Bytes payload,
                int client,
                long seq,
                long timeMillis,
                Digest seed,
                Rights rights,
                int resultBytesMax,
                Set<Integer> revokedClients,
                Set<BuiltInService> disabledServices,
                Ownership ownership) {}
        Operation plain =
                new Operation(SEED.toBytes(), 1, 2, 3, SEED, Rights.ALL, 4, Set.of(5), Set.of(), Ownership.NONE);
        Released released =
                new Released(SEED.toBytes(), 1, 2, 3, SEED, Rights.ALL, 4, Set.of(5), Set.of(), Ownership.NONE);

        assertThat(plain.nested(1))
                .isEqualTo(plain)
                .isNotEqualTo(plain.withSeq(9))
                .hasSameHashCodeAs(released);
    }

    @Test
    void operationsOfBatchesBundlesAndTimersGetDifferentValuesButTheSameSeed() {
        List<UUID> ids = drawIds();
        assertThat(ids).hasSize(11).doesNotHaveDuplicates().isEqualTo(drawIds());
    }

    private static List<UUID> drawIds() {
        List<UUID> ids = new ArrayList<>();
        StateMachine drawing = new StateMachine() {
            @Override
            public Bytes apply(Operation operation, State state) {
                assertThat(operation.seed()).isEqualTo(SEED);
                ids.add(operation.newRandom().nextUuid());
                return Bytes.EMPTY;
            }

            @Override
            public Bytes query(Operation operation, StateView state) {
                return Bytes.EMPTY;
            }
        };
        OperationRunner runner = new OperationRunner(
                Timers.over(Bundles.over(Services.of(drawing).with("inner", Timers.over(drawing)))),
                new MemoryStateStore(new MemoryStateStore.Disk()));
        Bytes draw = Bytes.utf8("draw");
        Bytes bundle = Bundle.of(List.of(draw, draw));
        Bytes inner = Service.prefix("inner");
        run(runner, 1, draw, timer("a", draw), timer("b", draw), timer("c", bundle), inner.concat(timer("a", draw)));
        run(runner, 2, inner.concat(draw), draw, draw, bundle);
        return ids;
    }

    private static Bytes timer(String name, Bytes content) {
        return Timer.SERVICE.encode(new Timer.Set(name, Duration.ofMillis(1), content));
    }

    private static void run(OperationRunner runner, long seq, Bytes... operations) {
        List<Effect.OperationCall> calls = Stream.of(operations)
                .map(operation -> new Effect.OperationCall(0, operation, Rights.ALL))
                .toList();
        assertThat(runner.run(new Effect.Execute(seq, 10 * seq, SEED, calls, ResultBudget.UNBOUNDED)))
                .allMatch(result -> result.outcome() == Outcome.EXECUTED);
    }
}
