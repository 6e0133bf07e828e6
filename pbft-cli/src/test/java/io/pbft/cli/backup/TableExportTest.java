package io.pbft.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.crypto.Bytes;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Table;
import io.pbft.testing.InMemoryState;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** Exports tables during their background changes. */
class TableExportTest {
    record Euros(long id, long euros) {}

    record Cents(long id, long cents) {}

    /** More rows than an activation converts or deletes by itself. */
    private static final int ROWS = 12_000;

    private static final Table<Long, Euros> OLD = Table.of("prices", Euros.class, Long.class, Euros::id);
    private static final Table<Long, Euros> OTHER = Table.of("other", Euros.class, Long.class, Euros::id);
    private static final Table<Long, Cents> NEW = Table.of("prices", Cents.class, Long.class, Cents::id)
            .withRowVersion(2)
            .withConversion(1, Euros.class, old -> new Cents(old.id(), old.euros() * 100));

    private static final class Shop extends TypedService {
        Shop(Table<?, ?> table) {
            super("shop", table);
            if (table.equals(OTHER)) {
                onMigration(2, tx -> OLD.drop(tx));
            }
        }
    }

    private final InMemoryState state = new InMemoryState();

    @TempDir
    private Path temp;

    @BeforeEach
    void fillTable() {
        LongStream.range(0, ROWS).forEach(id -> OLD.put(state, new Euros(id, 5)));
    }

    @Test
    void exportRequiresEveryRowToBeConverted() throws IOException {
        state.upgrade(new Shop(OLD), new Shop(NEW), 2);
        assertThatThrownBy(this::export).hasMessageContaining("conversion is unfinished");
        assertThat(temp).isEmptyDirectory();

        state.advanceTo(new Shop(NEW), Instant.EPOCH.plusSeconds(60));

        assertThat(export()).hasSize(ROWS).allMatch(row -> row.matches("\\{\"id\":\\d+,\"cents\":500}"));
    }

    @Test
    void exportFailsIfNoRowHasTheActiveVersion() {
        state.upgrade(new Shop(OLD), new Shop(NEW), 2);
        fillTable();

        assertThatThrownBy(this::export).hasMessageContaining("{1=" + ROWS + ", 2=0}");
    }

    @Test
    void droppedTableIsAbsentWhileItsRowsRemain() {
        state.upgrade(new Shop(OLD), new Shop(OTHER), 2);

        assertThat(state.scan(Bytes.utf8("prices#"), Bytes.EMPTY, 1)).isNotEmpty();
        assertThatThrownBy(this::export).hasMessageEndingWith("Existing tables: --table other");
    }

    private List<String> export() throws IOException {
        Path file = temp.resolve("rows");
        CommandLine.populateCommand(new TableExport(), "--table=prices", "--out=" + file)
                .write(
                        sink -> {
                            state.scan(Bytes.EMPTY, Bytes.EMPTY, 2 * ROWS)
                                    .forEach(entry -> sink.accept(new StateEntry(false, entry.key(), entry.value())));
                            return 1;
                        },
                        new PrintWriter(new StringWriter()));
        return Files.readAllLines(file);
    }
}
