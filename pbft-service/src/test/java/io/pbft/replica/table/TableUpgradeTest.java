package io.pbft.replica.table;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.testing.AccessCounter;
import io.pbft.checkpoint.testing.MapState;
import io.pbft.crypto.Bytes;
import java.util.List;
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
    private static final Table<Integer, Account> PLAIN =
            Table.of("accounts", Account.class, Integer.class, Account::id);

    private final State state = new MapState();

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
        assertThat(later.rowsBy(index, LaterStatus.OPEN).list(state))
                .hasSize(ROWS)
                .startsWith(new LaterAccount(0, 0, LaterStatus.OPEN, Optional.empty()));
    }

    @Test
    void checkIsBoundedWithDeferredBuildsOrWithoutIndexes() {
        for (Table<Integer, Account> table : List.of(FIRST.withDeferredIndexBuilds(), PLAIN)) {
            table.buildIndexes(state, ROWS + 1);
            AccessCounter counter = new AccessCounter();
            Tables.of(table).migrate(counter.wrap(state));

            assertThat(counter.entriesAccessed).isLessThan(ROWS);
        }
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
    void functionThatChangesOnlyForTheLastRowIsDetected() {
        assertThat(rowsAfterChangeTo(account -> account.id() == ROWS - 1 ? null : account.status()))
                .isEqualTo(ROWS - 1);
        assertThat(rowsAfterChangeTo(Account::status)).isEqualTo(ROWS);
    }

    @Test
    void rowThatDoesNotFitIntoANewIndexIsNamed() {
        Index<Account> index = Index.of("note", String.class, account -> account.id() == 700 ? "x".repeat(2_000) : "");

        assertThatThrownBy(() -> Tables.of(with(index)).migrate(state))
                .hasMessageContainingAll("the index note", "at most 1024 bytes", "accounts#0000000000000000700#");
    }

    @Test
    void clientsKeysCannotBlockAServiceWithoutTables() {
        state.put(Bytes.utf8("_table#x#"), Bytes.utf8("text"));
        state.put(Bytes.utf8("x#y#"), Bytes.EMPTY);
        AccessCounter counter = new AccessCounter();
        Tables.of().migrate(counter.wrap(state));

        assertThat(counter.entriesAccessed).isZero();
    }

    @Test
    void dropFailsIfTheCopyHasTheSameName() {
        Table<Integer, Account> later = Table.of("accounts", Account.class, Integer.class, row -> ROWS + row.id());
        FIRST.rows().list(state).forEach(account -> later.insert(state, account));

        assertThatThrownBy(() -> FIRST.drop(state)).hasMessageContaining("a table with a new name");
        assertThat(later.get(state, ROWS)).isPresent();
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
        assertThatThrownBy(() -> Tables.of(Table.of("renamed", Account.class, Integer.class, Account::id))
                        .migrate(state))
                .hasMessageContaining("the new version omits it");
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
