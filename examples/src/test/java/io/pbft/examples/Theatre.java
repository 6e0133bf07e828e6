package io.pbft.examples;

import io.pbft.client.service.TypedClient;
import io.pbft.protocol.service.Command;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Table;
import io.pbft.testing.TestCluster;

/** Reserves each theatre seat for the first guest who requests it. */
public final class Theatre extends TypedService {
    public record Book(int seat, String guest) implements Command<Book> {}

    static final Table<Integer, Book> SEATS = Table.of("seats", Book.class, Integer.class, Book::seat);

    public Theatre() {
        super("theatre", SEATS);
        onCommand(Book.class, (book, tx) -> SEATS.get(tx, book.seat()).orElseGet(() -> SEATS.put(tx, book)));
    }

    public static void main(String[] args) {
        PinnedJar jar = PinnedJar.ofClass("theatre", 1, Theatre.class);
        try (TestCluster cluster = TestCluster.ofJars(jar).start()) {
            TypedClient theatre = new TypedClient(cluster.client(), "theatre");
            System.out.println(theatre.call(new Book(7, "alice")).guest());
            cluster.stop(0);
            System.out.println(theatre.call(new Book(7, "bob")).guest());
        }
    }
}
