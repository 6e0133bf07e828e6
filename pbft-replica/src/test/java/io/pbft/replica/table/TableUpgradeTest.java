package io.pbft.replica.table;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.testing.AccessCounter;
import io.pbft.crypto.Bytes;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class TableUpgradeTest {
    private static final int ROWS = 1_000;

    enum Status {
        OPEN,
        CLOSED
    }

    enum LaterStatus {
        CLOSED,
        FROZEN,
        OPEN
    }

    record Account(int id, int owner, Status status) {}

    record LaterAccount(int id, int owner, LaterStatus status, Optional<String> note) {}

    record IncompatibleAccount(int id, int owner, Status status, String note) {}

    private static final Index<Account> BY_STATUS = Index.of("status", Status.class, Account::status);
    private static final Index<Account> BY_OWNER = Index.of("owner", Integer.class, Account::owner);
    private static final Table<Integer, Account> FIRST = with(BY_STATUS);

    private final State state = new MemoryStateStore(new MemoryStateStore.Disk()).state();

    private static Table<Integer, Account> with(Index<Account> index) {
        return Table.of("accounts", Account.class, Integer.class, Account::id, index);
    }

    @BeforeEach
    void fill() {
        IntStream.range(0, ROWS).forEach(id -> FIRST.put(state, new Account(id, id % 10, Status.OPEN)));
    }

    @Test
    void optionalComponentAndReorderedEnumNeedNoWork() {
        Index<LaterAccount> index = Index.of("status", LaterStatus.class, LaterAccount::status);
        Table<Integer, LaterAccount> later =
                Table.of("accounts", LaterAccount.class, Integer.class, LaterAccount::id, index);
        AccessCounter counter = new AccessCounter();
        Tables.of(later).migrate(counter.wrap(state));

        assertThat(counter.deletedKeys).isEmpty();
        assertThat(counter.entriesScanned).isLessThan(ROWS);
        assertThat(later.rowsBy(index, LaterStatus.OPEN).list(state))
                .hasSize(ROWS)
                .startsWith(new LaterAccount(0, 0, LaterStatus.OPEN, Optional.empty()));
    }

    @Test
    void checkOfLargeRowsIsBoundedInBytes() {
        Index<IncompatibleAccount> index = Index.of("owner", Integer.class, IncompatibleAccount::owner);
        Table<Integer, IncompatibleAccount> large =
                Table.of("large", IncompatibleAccount.class, Integer.class, IncompatibleAccount::id, index);
        IntStream.range(0, 40)
                .forEach(id -> large.put(state, new IncompatibleAccount(id, 0, Status.OPEN, "x".repeat(100_000))));
        AccessCounter counter = new AccessCounter();
        Tables.of(FIRST, large).migrate(counter.wrap(state));

        assertThat(counter.bytesAccessed).isLessThan(1_500_000);
    }

    @Test
    void addedIndexFailsUntilAMigrationBuildsIt() {
        Table<Integer, Account> later = with(BY_OWNER);
        assertThatThrownBy(() -> later.rowsBy(BY_OWNER, 3).list(state)).hasMessageContaining("is not built yet");
        later.update(state, 4, account -> new Account(4, 3, Status.OPEN));
        assertThatThrownBy(() -> later.rowsBy(BY_OWNER, 3).list(state)).hasMessageContaining("is not built yet");

        Tables.of(later).migrate(state);

        assertThat(later.rowsBy(BY_OWNER, 3).list(state)).hasSize(ROWS / 10 + 1);
        assertThat(state.scan(Bytes.utf8("_index#accounts#status#"), Bytes.EMPTY, 1))
                .isEmpty();
        assertThatThrownBy(() -> later.rowsBy(BY_STATUS)).hasMessageContaining("lacks the index status");
    }

    @Test
    void deferredBuildProceedsInBoundedSteps() {
        Table<Integer, Account> later = with(BY_OWNER).withDeferredIndexBuilds();
        Tables.of(later).migrate(state);
        int steps = 0;
        for (boolean done = false; !done; steps++) {
            AccessCounter counter = new AccessCounter();
            done = later.buildIndexes(counter.wrap(state), 100);
            assertThat(counter.entriesAccessed).isLessThan(300);
        }

        assertThat(steps).isEqualTo(2 * ROWS / 100);
        assertThat(later.rowsBy(BY_OWNER, 3).list(state)).hasSize(ROWS / 10);
    }

    private int rowsAfterChangeTo(Function<Account, Status> function) {
        Index<Account> changed = Index.of("status", Status.class, function);
        Tables.of(with(changed)).migrate(state);
        return with(changed).rowsBy(changed).list(state).size();
    }

    @Test
    void indexWithAChangedFunctionIsRebuilt() {
        Index<Account> changed = Index.of("status", Status.class, account -> Status.CLOSED);
        assertThatThrownBy(() -> with(changed).rowsBy(changed).list(state)).hasMessageContaining("Rename the index");

        assertThat(rowsAfterChangeTo(account -> account.owner() == 0 ? account.status() : null))
                .isEqualTo(ROWS / 10);
        assertThat(rowsAfterChangeTo(Account::status)).isEqualTo(ROWS);
    }

    @Test
    void changedKeyRowOrNameIsRefused() {
        Table<String, Account> otherType =
                Table.of("accounts", Account.class, String.class, account -> "" + account.id());
        Table<Integer, Account> otherFunction = Table.of("accounts", Account.class, Integer.class, Account::owner);
        Table<Integer, IncompatibleAccount> otherRow =
                Table.of("accounts", IncompatibleAccount.class, Integer.class, IncompatibleAccount::id);

        assertThatThrownBy(() -> otherType.get(state, "1")).hasMessageContaining("different key");
        assertThatThrownBy(() -> otherType.put(state, new Account(1, 1, Status.OPEN)))
                .hasMessageContaining("different key");
        assertThatThrownBy(() -> Tables.of(otherType).migrate(state)).hasMessageContaining("different key");
        assertThatThrownBy(() -> Tables.of(otherFunction).migrate(state)).hasMessageContaining("different key");
        assertThatThrownBy(() -> Tables.of(otherRow).migrate(state)).hasMessageContaining("only optional components");
        assertThatThrownBy(() -> Tables.of().migrate(state)).hasMessageContaining("the new version omits it");
    }

    @Test
    void migrationChangesAKeyByCopyingTheTable() {
        Table<String, Account> later = Table.of("accounts2", Account.class, String.class, account -> "" + account.id());
        FIRST.rows().list(state).forEach(account -> later.insert(state, account));
        FIRST.drop(state);
        Tables.of(later).migrate(state);

        assertThat(later.require(state, "17").owner()).isEqualTo(7);
        assertThat(state.scan(Bytes.EMPTY, Bytes.EMPTY, Integer.MAX_VALUE)).hasSize(ROWS + 1);
    }
}
