package io.pbft.replica.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.service.Bundles;
import io.pbft.replica.service.Guard;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.Timers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests that the caller's organization reaches a service on every path. */
class CallerOrganizationTest {
    private static final Bytes PAYLOAD = Bytes.utf8("x");
    private static final Ownership BEFORE = new Ownership(List.of("b", "a"), Map.of(0, "a", 1, "b"));
    private static final Ownership AFTER = new Ownership(List.of("a", "b", "c"), Map.of(0, "c", 1, "a"));

    private final List<String> seen = new ArrayList<>();

    private final StateMachine recorder = new StateMachine() {
        @Override
        public Bytes apply(Operation operation, State state) {
            return query(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            seen.add(operation.organization().orElse("none") + " of " + operation.organizations());
            return Bytes.wrap(new byte[200_000]);
        }
    };

    private final OperationRunner runner = new OperationRunner(
            Timers.over(Bundles.over(Services.of(Guard.over(recorder)))),
            new MemoryStateStore(new MemoryStateStore.Disk()));

    private void run(long time, int client, Bytes payload, Ownership ownership) {
        List<Effect.OperationCall> calls = List.of(new Effect.OperationCall(client, payload));
        runner.run(new Effect.Execute(
                time, time, Digest.ZERO, calls, ResultBudget.UNBOUNDED, Set.of(), ownership, Digest.ZERO));
    }

    @Test
    void layersPassTheOrganizationOn() {
        run(1, 1, Bundle.of(List.of(PAYLOAD, PAYLOAD)), BEFORE);
        run(2, 2, PAYLOAD, BEFORE);
        run(3, 1, PAYLOAD, Ownership.NONE);

        assertThat(seen).containsExactly("b of [a, b]", "b of [a, b]", "none of [a, b]", "none of []");
    }

    @Test
    void timerRunsWithTheCurrentOwnerOfItsOwnClient() {
        run(1, 0, Timer.SERVICE.encode(new Timer.Set("t", Duration.ofSeconds(1), PAYLOAD)), BEFORE);
        run(5_000, 1, PAYLOAD, AFTER);

        assertThat(seen).containsExactly("c of [a, b, c]", "a of [a, b, c]");
    }

    @Test
    void queuedReadRunsWithTheOwnerInTheStateThatItReads() {
        List<Effect> reads =
                Collections.nCopies(30, new Effect.RunQuery(1, 0, 4, 400, true, PAYLOAD, Rights.ALL, BEFORE, true));
        DriverFixture bench =
                new DriverFixture(input -> input instanceof Input.ConnectionChanged ? reads : List.of(), recorder);
        bench.driver.handle(new Input.ConnectionChanged(1, true));
        assertThat(seen).containsOnly("b of [a, b]");

        seen.clear();
        bench.core.ownership = AFTER;
        bench.driver.handle(DriverFixture.TICK);
        assertThat(seen).containsOnly("a of [a, b, c]");
    }

    @Test
    void withMethodsCommuteAndLeaveTheTextUnchanged() {
        Operation plain = Operation.of(PAYLOAD).withClient(3);
        Operation owned = Operation.of(PAYLOAD)
                .withOrganization("b")
                .withOrganizations(List.of("b", "a"))
                .withClient(3);

        assertThat(owned.organization()).contains("b");
        assertThat(owned.organizations()).containsExactly("a", "b");
        assertThat(owned)
                .isEqualTo(plain.withOrganizations(List.of("a", "b")).withOrganization("b"))
                .hasToString(plain.toString());
    }
}
