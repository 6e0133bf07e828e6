package io.pbft.replica.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.testing.MapState;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.replica.Operation;
import io.pbft.replica.table.Index;
import io.pbft.replica.table.Table;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Uses this module without {@code pbft-replica}, as a project that has no other dependency does. */
class WithoutHostTest {
    public record Seat(String id, String owner) {}

    public record Book(Seat seat) implements Command<Integer> {}

    private static final class Theatre extends TypedService {
        static final Index<Seat> OWNER = Index.of("owner", String.class, Seat::owner);
        static final Table<String, Seat> SEATS = Table.of("seats", Seat.class, String.class, Seat::id, OWNER);

        Theatre() {
            super("theatre", SEATS);
            onCommand(Book.class, (book, tx) -> {
                SEATS.insert(tx, book.seat());
                return SEATS.rowsBy(OWNER, book.seat().owner())
                        .page(tx, Optional.empty(), 10)
                        .rows()
                        .size();
            });
        }
    }

    @Test
    void typedServiceRunsWithTablesAndLayers() {
        Bytes bundle = Bundle.of(List.of(
                TypedOperations.encode(new Book(new Seat("1", "ann"))),
                TypedOperations.encode(new Book(new Seat("2", "ann")))));
        assertThat(Bundles.over(new Theatre().create()).apply(Operation.of(bundle), new MapState()))
                .isEqualTo(Bundle.ofResults(List.of(Bytes.utf8("1"), Bytes.utf8("2"))));
    }

    @Test
    void loadingAJarNamesTheMissingDependency() {
        assertThatThrownBy(() -> PinnedJar.of("theatre", 1, Theatre::new)).hasMessageContaining("io.pbft:pbft-replica");
    }
}
