package io.pbft.simulator.check;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Outcome;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ResultBudget;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.node.World;
import java.util.List;
import org.junit.jupiter.api.Test;

class ForkTableTest {
    private final RunCheckers checks =
            new RunCheckers(new World(SimOptions.parse(List.of("--seed", "1")), false), replica -> {
                throw new IllegalStateException("this test has no replicas");
            });

    private void execute(int replica, long seq, String operation) {
        Bytes bytes = Bytes.utf8(seq + " " + operation);
        checks.onExecuted(
                replica,
                new Effect.Execute(
                        seq,
                        World.START_WALL_MILLIS,
                        Digest.of(bytes),
                        List.of(new Effect.OperationCall(0, bytes)),
                        ResultBudget.UNBOUNDED));
        checks.onResults(replica, new Input.Executed(seq, List.of(new Input.Result(Outcome.EXECUTED, Bytes.EMPTY))));
    }

    @Test
    void showsTheLastCommonBatchesAndTheFirstDifference() {
        for (long seq = 1; seq <= 4; seq++) {
            execute(2, seq, "put k v" + seq);
            execute(3, seq, "put k v" + seq);
        }
        execute(2, 5, "delete k");
        assertThat(checks.forkedHistories()).isEmpty();
        execute(3, 5, "run - " + Bytes.utf8("pay bob").toHex());
        assertThat(checks.forkedHistories())
                .containsExactly(
                        "  seq  replica 2      replica 3",
                        "    2  put k=v2    =  put k=v2",
                        "    3  put k=v3    =  put k=v3",
                        "    4  put k=v4    =  put k=v4",
                        "    5  delete k   !=  pay bob");
    }

    @Test
    void distinguishesTruncatedBatchesByDigest() {
        execute(2, 1, "put k " + "v".repeat(200));
        execute(3, 1, "put k " + "v".repeat(201));
        assertThat(checks.forkedHistories()).hasSize(3).allMatch(line -> line.length() <= 100);
        assertThat(checks.forkedHistories().get(2)).contains("(batch ");
    }
}
