package io.pbft.replica.table;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.testing.ForwardingState;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.host.limits.MeteredFrame;
import io.pbft.replica.host.limits.WorkMeter;
import io.pbft.replica.service.Transaction;
import io.pbft.replica.service.TypedService;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Counts the reads, decoded rows and allocated bytes of typed operations, and checks that a reused read is never stale. */
class TableCostTest {
    private static int constructed;

    record Account(int id, String owner, Optional<Long> balance) {
        Account {
            constructed++;
        }
    }

    record Tagged(int id, List<String> tags) {}

    record Run() implements Command<Boolean> {}

    private static final Index<Account> BY_OWNER = Index.of("owner", String.class, Account::owner);
    private static final Table<Integer, Account> ACCOUNTS =
            Table.of("accounts", Account.class, Integer.class, Account::id, BY_OWNER);
    private static final Operation RUN = Operation.of(TypedOperations.encode(new Run()));

    private final class Bank extends TypedService {
        Bank() {
            super("bank");
            onCommand(Run.class, (run, tx) -> {
                handler.accept(tx);
                return true;
            });
        }
    }

    private final State stored = new MemoryStateStore(new MemoryStateStore.Disk()).state();
    private final List<Bytes> reads = new ArrayList<>();
    private final State state = new ForwardingState(stored) {
        @Override
        public Optional<Bytes> get(Bytes key) {
            reads.add(key);
            return super.get(key);
        }
    };
    private final StateMachine bank = new Bank().create();
    private Consumer<Transaction> handler;

    private void run(int level, Consumer<Transaction> work) {
        handler = work;
        reads.clear();
        constructed = 0;
        WorkMeter.run(JarRules.atLevel(level, WorkLimits.DEFAULT), () -> bank.apply(RUN, state));
    }

    private static Account account(int id, String owner) {
        return new Account(id, owner, Optional.of(5L));
    }

    private static void open(Transaction tx) {
        ACCOUNTS.insert(tx, account(1, "ann"));
        ACCOUNTS.insert(tx, account(2, "bob"));
    }

    private static void transfer(Transaction tx) {
        Account from = ACCOUNTS.require(tx, 1);
        Account to = ACCOUNTS.require(tx, 2);
        ACCOUNTS.put(tx, from);
        ACCOUNTS.put(tx, to);
    }

    private List<String> keys(String prefix) {
        return stored.scan(Bytes.utf8(prefix), Bytes.EMPTY, 99).stream()
                .map(entry -> entry.key().toUtf8().substring(prefix.length()).replaceAll("#0+", "#"))
                .toList();
    }

    @ParameterizedTest
    @CsvSource({"6, 10, 6", "7, 3, 4"})
    void transferReadsTheLayoutAndEachRowOnceAtLevel7(int level, int readCount, int decodedRows) {
        run(level, TableCostTest::open);
        run(level, TableCostTest::transfer);

        assertThat(reads).hasSize(readCount);
        assertThat(constructed).isEqualTo(decodedRows);
    }

    @Test
    void transferAllocatesLessAtLevel7() {
        run(7, TableCostTest::open);
        long atLevel7 = allocatedByTransfer(7);

        assertThat(atLevel7).isLessThan(allocatedByTransfer(6) * 9 / 10);
    }

    private long allocatedByTransfer(int level) {
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        long least = Long.MAX_VALUE;
        for (int i = 0; i < 20; i++) {
            long before = threads.getCurrentThreadAllocatedBytes();
            run(level, TableCostTest::transfer);
            least = Math.min(least, threads.getCurrentThreadAllocatedBytes() - before);
        }
        return least;
    }

    @Test
    void tableOfAnEarlierLevelKeepsLookingForFailedRows() {
        run(6, TableCostTest::open);
        stored.put(Bytes.utf8("_failed#accounts##0000000000000000001#"), Bytes.EMPTY);

        run(7, TableCostTest::transfer);
        assertThat(keys("_failed#")).isEmpty();

        run(7, TableCostTest::transfer);
        assertThat(reads).hasSize(3);
    }

    @Test
    void everyWriteOfARowOrLayoutEndsTheReuse() {
        Bytes first = ACCOUNTS.rows(1).prefix();
        run(7, TableCostTest::open);
        run(7, tx -> {
            ACCOUNTS.update(tx, 1, old -> account(1, "cy"));
            ACCOUNTS.update(tx, 1, old -> account(1, old.owner() + "d"));
            assertThat(keys("_index#accounts#owner#")).containsExactly("bob#2#", "cyd#1#");

            ACCOUNTS.require(tx, 1);
            tx.put(first, Bytes.utf8("{\"id\":1,\"owner\":\"raw\"}"));
            assertThat(ACCOUNTS.require(tx, 1).owner()).isEqualTo("raw");
            tx.delete(first);
            assertThat(ACCOUNTS.get(tx, 1)).isEmpty();

            ACCOUNTS.require(tx, 2);
            Table.of("accounts", Account.class, Integer.class, Account::id).put(tx, account(3, "dee"));
            ACCOUNTS.put(tx, account(2, "bob"));
        });
        assertThat(stored.get(Bytes.utf8("_table#accounts#")).orElseThrow().toUtf8())
                .contains("owner=text");
    }

    /** The layer's writes do not pass through the transaction of the handler. */
    @Test
    void handlerSeesARowThatALayerInTheJarHasReplaced() {
        run(7, TableCostTest::open);
        State layer = new ForwardingState(stored) {
            @Override
            public void put(Bytes key, Bytes value) {
                super.put(key, value);
                ACCOUNTS.put(stored, account(1, "layer"));
            }
        };
        handler = tx -> {
            ACCOUNTS.require(tx, 1);
            tx.put(Bytes.utf8("note"), Bytes.EMPTY);
            assertThat(ACCOUNTS.require(tx, 1).owner()).isEqualTo("layer");
        };
        WorkMeter.run(JarRules.atLevel(7, WorkLimits.DEFAULT), () -> {
            MeteredFrame frame = MeteredFrame.enter(1, 1, 1);
            Bytes result = bank.apply(RUN, layer);
            MeteredFrame.exit(frame);
            return result;
        });
    }

    @Test
    void changeOfARowsListLeavesNoIndexEntryBehind() {
        Index<Tagged> count = Index.of("count", Integer.class, row -> row.tags().size());
        Table<Integer, Tagged> table = Table.of("tagged", Tagged.class, Integer.class, Tagged::id, count);
        run(7, tx -> table.insert(tx, new Tagged(1, List.of("a"))));
        run(7, tx -> {
            Tagged row = table.require(tx, 1);
            row.tags().add("b");
            assertThat(table.require(tx, 1).tags()).containsExactly("a");
            table.put(tx, row);
        });

        assertThat(keys("_index#tagged#count")).containsExactly("#2#1#");
    }

    /** Only some replicas run the code behind a test of the log level, so its reads must not make later ones cheaper. */
    @Test
    void readOfVariableCodeIsNotReused() {
        int variable = 2;
        run(7, TableCostTest::open);
        run(7, tx -> {
            MeteredFrame frame = MeteredFrame.enter(1, 1, variable);
            ACCOUNTS.require(tx, 1);
            MeteredFrame.exit(frame);
            reads.clear();
            transfer(tx);
        });

        assertThat(reads).hasSize(3);
    }
}
