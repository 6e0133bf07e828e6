package io.pbft.replica.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.JarChange;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Index;
import io.pbft.replica.table.Table;
import io.pbft.replica.table.TableProgress;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Builds an index in batches with and without operations, whose timestamps the test chooses. */
class TablePaceTest {
    record Row(int id) {}

    private static final int ROWS = 2_100;
    private static final Table<Integer, Row> PLAIN = Table.of("rows", Row.class, Integer.class, Row::id);
    private static final Table<Integer, Row> INDEXED =
            Table.of("rows", Row.class, Integer.class, Row::id, Index.of("id", Integer.class, Row::id));
    private static final Effect.OperationCall PUT =
            new Effect.OperationCall(0, new KvOperation.Put(Bytes.utf8("k"), Bytes.EMPTY).encode());

    private final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
    private OperationRunner runner;
    private long seq;

    private static final class Shop extends TypedService {
        Shop(int version) {
            super("shop", version == 1 ? PLAIN : INDEXED);
            if (version == 2) {
                onMigration(2, tx -> IntStream.range(0, ROWS).forEach(id -> PLAIN.put(tx, new Row(id))));
            }
        }
    }

    private void startBuild(int level) {
        JarStore jars = JarStore.of();
        ActiveSettings settings = new ActiveSettings(store, ClusterIds.withGeneration(Digest.ZERO, level));
        runner = new OperationRunner(Services.of(new KvStateMachine()).withJars(jars), store, settings, failure -> {});
        Digest replaced = Digest.ZERO;
        for (int version : List.of(1, 2)) {
            PinnedJar jar = PinnedJar.of("shop", version, () -> new Shop(version));
            jars.add(jar);
            JarChange change = new JarChange(new Action.ChangeJar(jar.version(), replaced), 0);
            execute(
                    0,
                    new Effect.OperationCall(Administrators.FIRST_ID, new ApprovedChange(change, List.of()).encode()));
            replaced = jar.version().digest();
        }
    }

    /** Returns the next deadline. */
    private long execute(long timeMillis, Effect.OperationCall... calls) {
        Digest seed = Digest.of(Bytes.utf8(Long.toString(++seq)));
        return runner.execute(new Effect.Execute(
                        seq, timeMillis, seed, List.of(calls), ResultBudget.UNBOUNDED, Set.of(), Ownership.NONE, seed))
                .nextTimerMillis();
    }

    private long processed() {
        return TableProgress.read(store.state(), "shop").getFirst().processed();
    }

    @Test
    void idleBatchesRunOneStepEachUntilTheWorkEnds() {
        startBuild(8);
        int batches = 0;
        for (long due = 1; due != Input.Executed.NO_TIMER; due = execute(due)) {
            assertThat(due).isEqualTo(++batches);
        }

        // One step counts the rows.
        assertThat(batches).isEqualTo(1 + Math.ceilDiv(ROWS, 512));
        assertThat(TableProgress.read(store.state(), "shop")).isEmpty();
    }

    @Test
    void operationsPostponeAnEarlyStepButNotARegularOne() {
        startBuild(8);
        execute(1);

        assertThat(execute(2, PUT)).isEqualTo(102);
        assertThat(processed()).isZero();
        assertThat(execute(102, PUT)).isEqualTo(202);
        assertThat(processed()).isEqualTo(512);
        assertThat(execute(202)).isEqualTo(203);
        assertThat(processed()).isEqualTo(1_024);
    }

    @Test
    void jarOfLevel7KeepsTheRegularInterval() {
        startBuild(7);

        assertThat(execute(1)).isEqualTo(101);
        assertThat(processed()).isEqualTo(512);
    }
}
