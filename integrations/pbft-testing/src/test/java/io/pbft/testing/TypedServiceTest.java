package io.pbft.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.client.OperationFailedException;
import io.pbft.client.ReadMode;
import io.pbft.client.service.ServiceClient;
import io.pbft.client.service.TypedClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Rights;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Query;
import io.pbft.protocol.service.Rejection;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.TypedOperation;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.Operation;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Transaction;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Index;
import io.pbft.replica.table.Table;
import java.net.URI;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class TypedServiceTest {
    static final class Notes extends TypedService {
        record Note(String text, String author) {}

        record Write(String text) implements Command<Note> {
            Write {
                if (text.isEmpty()) {
                    throw new Rejection("EMPTY", "a note needs text");
                }
            }
        }

        record Fail(int way) implements Command<Void> {}

        record Read() implements Query<Optional<Note>> {}

        private static final Bytes KEY = Bytes.utf8("note");
        private static final Format<Note> NOTE = Format.exactJson(Note.class);

        Notes() {
            super("notes");
            onCommand(Write.class, (write, tx) -> {
                Note note = new Note(write.text(), tx.caller());
                tx.put(KEY, NOTE.encode(note));
                tx.emit("written", note);
                return note;
            });
            onCommand(Fail.class, (fail, tx) -> {
                tx.delete(KEY);
                switch (fail.way()) {
                    case 0 -> IntStream.range(0, 9).parallel().forEach(each -> reject());
                    case 1 ->
                        CompletableFuture.runAsync(Notes::reject, Runnable::run).join();
                    case 2 -> throw new RuntimeException(new IllegalStateException("closed"));
                    case 3 -> throw new ArithmeticException("differs between JDKs");
                    case 4 -> throw new IllegalArgumentException("\ud800" + "x".repeat(600));
                    case 5 -> tx.emit("\ud800", new Read());
                    case 6 -> throw new RuntimeException("no funds");
                    case 7 -> IntStream.range(0, 30_000).forEach(each -> tx.delete(KEY));
                    default -> {}
                }
                return null;
            });
            onQuery(Read.class, (read, view) -> view.get(KEY).map(NOTE::decode));
        }

        private static void reject() {
            throw new Rejection("LOCKED", "geschützt");
        }

        @Override
        protected List<TypedOperation<?>> samples(RandomGenerator random, List<String> organizations) {
            return List.of(new Write(organizations.get(0)), new Read());
        }
    }

    private final InMemoryState state = new InMemoryState();
    private final Notes notes = new Notes();

    @Test
    void eachOperationHasItsOwnResultType() {
        assertThat(state.call(notes, new Notes.Read())).isEmpty();
        assertThat(state.call(notes, new Notes.Write("a")).author()).isEqualTo("client:0");
        Notes.Note note = state.call(notes, "acme", new Notes.Write("b"));
        assertThat(state.call(notes, "birch", new Notes.Read())).contains(note).contains(new Notes.Note("b", "acme"));
        assertThat(state.events().get(1).body().toUtf8())
                .isEqualTo("{\"type\":\"Note\",\"text\":\"b\",\"author\":\"acme\"}");
        assertThat(Format.tolerantExactJson(Notes.Note.class)
                        .decode(state.events().get(1).body()))
                .isEqualTo(note);
        assertThat(state.call(notes, new Notes.Fail(-1))).isNull();
    }

    private record Price(int id, long amount) {}

    private record Tagged(int id, long amount, String tag) {}

    private static final class Prices extends TypedService {
        Prices(Table<?, ?> table) {
            super("prices", table);
        }

        Prices(Table<?, ?> table, Consumer<Transaction> migration) {
            this(table);
            onMigration(2, migration);
        }
    }

    @Test
    void upgradeMigratesOnceComparesTypesAndBuildsIndexes() {
        Table<Integer, Price> prices = Table.of("prices", Price.class, Integer.class, Price::id);
        IntStream.range(0, 3_000).forEach(id -> prices.put(state, new Price(id, 5)));
        Prices cents = new Prices(prices, tx -> prices.update(tx, 1, old -> new Price(1, old.amount() * 100)));
        state.upgrade(new Prices(prices), cents, 2);
        state.upgrade(cents, cents, 3);

        Index<Tagged> byAmount = Index.of("amount", Long.class, Tagged::amount);
        Table<Integer, Tagged> tagged = Table.of("prices", Tagged.class, Integer.class, Tagged::id, byAmount);
        assertThatThrownBy(() -> state.upgrade(cents, new Prices(tagged, tx -> {}), 4))
                .hasMessageContaining("Tagged.tag is new");
        Table<Integer, Tagged> converted =
                tagged.withRowVersion(2).withConversion(1, Price.class, old -> new Tagged(old.id(), old.amount(), ""));
        Prices last = new Prices(converted, tx -> {});
        state.upgrade(cents, last, 4);
        state.advanceTo(last, Instant.EPOCH.plusSeconds(3_600));
        assertThat(converted.rowsBy(byAmount, 500L).list(state)).containsExactly(new Tagged(1, 500, ""));
    }

    @Test
    void defaultWorkLimitsApplyUntilTheTestReplacesThem() {
        assertThatThrownBy(() -> state.call(notes, new Notes.Fail(7))).hasMessageContaining("10000000 steps");
        state.setLimits(new WorkLimits(20_000_000, 500));
        assertThat(state.call(notes, new Notes.Fail(7))).isNull();
    }

    private void assertRejected(int way, String message) {
        assertThatThrownBy(() -> state.call(notes, new Notes.Fail(way)))
                .isInstanceOf(Rejection.class)
                .hasMessage(message);
    }

    @Test
    void ownMessageReachesTheCallerFromAnyDepth() {
        state.call(notes, new Notes.Write("a"));
        assertRejected(0, "[LOCKED] geschützt");
        assertRejected(1, "[LOCKED] geschützt");
        assertRejected(2, "[REJECTED] closed");
        assertThatThrownBy(() -> state.call(notes, new Notes.Fail(3))).isInstanceOf(ArithmeticException.class);
        assertRejected(4, "[REJECTED] \\ud800" + "x".repeat(471) + " (shortened)");
        assertRejected(5, "[REJECTED] Cannot use the name \\ud800, because it has an unpaired surrogate.");
        assertRejected(6, "[REJECTED] no funds");
        assertThat(state.call(notes, new Notes.Read())).isPresent();
    }

    private static Operation json(String text) {
        return Operation.of(Bytes.utf8(text));
    }

    @Test
    void invalidOperationAndMisdirectedCommandHaveCodes() {
        Operation write = json("{\"type\":\"Write\",\"text\":\"a\"}");
        assertThatThrownBy(() -> state.query(notes.create(), write))
                .hasMessage("[NOT_A_QUERY] Write is a command, so it cannot be sent as a query.");
        assertThatThrownBy(() -> state.apply(notes.create(), write.withRights(new Rights(true, List.of()))))
                .hasMessage("[NOT_A_QUERY] Write is a command, so a client that may only read cannot send it.");
        assertThatThrownBy(() ->
                        state.apply(notes.create(), write.withRights(new Rights(false, List.of(Bytes.utf8("x"))))))
                .hasMessageStartingWith("[NOT_PERMITTED] client 0 may not use these keys.");
        assertThatThrownBy(() -> state.apply(notes.create(), json("{\"type\":\"Write\",\"text\":\"\"}")))
                .hasMessage("[EMPTY] a note needs text");
        assertThatThrownBy(() -> state.apply(notes.create(), json("{\"type\":\"Note\"}")))
                .hasMessage("[INVALID_OPERATION] Cannot decode the operation. The value has the unknown type \"Note\"."
                        + " Its types are: Fail, Read, Write.");
    }

    @Test
    void limitToOperationsIncludesTheNameOfTheService() {
        state.admit("acme");
        state.addClient("acme", Rights.ALL.withOperations(List.of("notes/Write", "note/Read")));

        state.call(notes, "acme", new Notes.Write("a"));
        assertThatThrownBy(() -> state.call(notes, "acme", new Notes.Read())).hasMessageContaining("may not call Read");
    }

    @Test
    void samplesAreSortedIntoOperationsAndQueries() {
        assertThat(notes.sampleOperation(0, new Random(0), List.of("acme")))
                .contains(Service.prefix("notes").concat(Bytes.utf8("{\"type\":\"Write\",\"text\":\"acme\"}")));
        assertThat(notes.sampleQuery(0, new Random(0), List.of("acme")))
                .contains(Service.prefix("notes").concat(Bytes.utf8("{\"type\":\"Read\"}")));
    }

    interface Pair {
        record Left() implements Query<Long> {}

        record Right() implements Query<Long> {}
    }

    interface Namesake {
        record Left() implements Query<Long> {}
    }

    interface Link {
        record Get() implements Query<List<URI>> {}
    }

    interface Ambiguous {
        record Both() implements Query<Long>, Command<Long> {}
    }

    static final class Mistaken extends TypedService {
        Mistaken() {
            super("notes");
        }

        <R> Mistaken with(Class<? extends Query<R>> type) {
            onQuery(type, (query, view) -> null);
            return this;
        }
    }

    private static void assertRefused(Mistaken service, String message) {
        assertThatIllegalArgumentException().isThrownBy(service::create).withMessageContaining(message);
    }

    @Test
    void mistakesAreNamedWhenTheServiceIsCreated() {
        Supplier<Mistaken> pair = () -> new Mistaken().with(Pair.Left.class).with(Pair.Right.class);
        assertRefused(new Mistaken().with(Pair.Left.class), "onQuery for " + Pair.Right.class.getName() + ".");
        assertThatThrownBy(() -> pair.get().with(Pair.Left.class)).hasMessageContaining("Left has two handlers");
        assertRefused(pair.get().with(Namesake.Left.class), "Two types of the operation are named Left");
        assertRefused(new Mistaken().with(Link.Get.class), "result of Get has the unsupported type java.net.URI");
        assertRefused(new Mistaken().with(Ambiguous.Both.class), "Both is both a Command and a Query");
    }

    @Test
    @Tag("slow")
    void clientOfAPinnedJarReceivesResultsAndCodes() {
        try (TestCluster cluster =
                TestCluster.ofJars(PinnedJar.of("notes", 1, Notes::new)).start()) {
            TypedClient client = new TypedClient(cluster.client(), "notes");
            Notes.Note note = client.call(new Notes.Write("größe"));
            assertThat(ServiceClient.await(client.read(new Notes.Read(), ReadMode.ORDERED))
                            .value())
                    .contains(note);
            assertThatThrownBy(() -> client.callAll(List.of(new Notes.Write("b"), new Notes.Fail(1))))
                    .hasMessage("[LOCKED] geschützt")
                    .isInstanceOfSatisfying(
                            OperationFailedException.class,
                            e -> assertThat(e.code()).contains("LOCKED"));
            assertThatThrownBy(() -> client.call(new Notes.Fail(3)))
                    .hasMessage("java.lang.ArithmeticException")
                    .isInstanceOfSatisfying(
                            OperationFailedException.class,
                            e -> assertThat(e.code()).isEmpty());
            assertThat(client.queryAll(List.of(new Notes.Read()))).containsExactly(Optional.of(note));

            PinnedJar mistaken = PinnedJar.of("notes", 2, () -> new Mistaken().with(Pair.Left.class));
            cluster.install(mistaken, 0, 1, 2, 3);
            assertThatThrownBy(() -> cluster.activate(mistaken)).hasMessageContaining("Register a handler");
            assertThat(client.query(new Notes.Read())).contains(note);
            assertThat(ServiceClient.await(client.submit(new Notes.Fail(-1))).receipt())
                    .isPresent();
        }
    }
}
