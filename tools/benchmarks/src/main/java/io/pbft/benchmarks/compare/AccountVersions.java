package io.pbft.benchmarks.compare;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Query;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Index;
import io.pbft.replica.table.Table;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.ObjLongConsumer;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/** The four versions of the service that {@link TablesCommand} activates. */
public final class AccountVersions {
    static final List<Class<? extends Version>> ALL = List.of(V1.class, V2.class, V3.class, V4.class);

    private AccountVersions() {}

    public record Put(long from, int count) implements Command<Long> {}

    /** Sums the cents of the accounts of one owner. */
    public record Total(long owner) implements Query<Long> {}

    /** Reads the cents of one account through the index that exists from version 1 on. */
    public record Balance(long id) implements Query<Long> {}

    record InEuros(long id, String owner, long euros) {}

    record InCents(long id, String owner, long cents) {}

    /** Spreads consecutive accounts over the index. */
    static final int OWNERS = 9_973;

    private static final Index<InEuros> OLD_OWNER = Index.of("owner", String.class, InEuros::owner);
    private static final Index<InCents> OWNER = Index.of("owner", String.class, InCents::owner);
    private static final Index<InEuros> OLD_NUMBER = Index.of("number", Long.class, InEuros::id);
    private static final Index<InCents> NUMBER = Index.of("number", Long.class, InCents::id);
    private static final Table<Long, InEuros> PLAIN =
            Table.of("accounts", InEuros.class, Long.class, InEuros::id, OLD_NUMBER);
    private static final Table<Long, InEuros> INDEXED =
            Table.of("accounts", InEuros.class, Long.class, InEuros::id, OLD_NUMBER, OLD_OWNER);
    private static final Table<Long, InCents> CONVERTED = Table.of(
                    "accounts", InCents.class, Long.class, InCents::id, NUMBER, OWNER)
            .withIndexKeysOfVersion(2, NUMBER)
            .withRowVersion(2)
            .withConversion(1, InEuros.class, old -> new InCents(old.id(), old.owner(), 100 * old.euros()));

    private static String owner(long id) {
        return "owner-" + id % OWNERS;
    }

    abstract static class Version extends TypedService {
        @SuppressWarnings("this-escape")
        Version(ObjLongConsumer<State> write, BiFunction<StateView, String, LongStream> cents, Table<?, ?>... tables) {
            super("accounts", tables);
            onCommand(Put.class, (put, tx) -> {
                for (int i = 0; i < put.count(); i++) {
                    write.accept(tx, put.from() + i);
                }
                return 0L;
            });
            onQuery(
                    Total.class,
                    (total, view) -> cents.apply(view, owner(total.owner())).sum());
        }
    }

    public static final class V1 extends Version {
        public V1() {
            super((tx, id) -> PLAIN.put(tx, new InEuros(id, owner(id), id)), (view, name) -> LongStream.of(), PLAIN);
            onQuery(
                    Balance.class,
                    (get, view) -> 100
                            * PLAIN.rowsBy(OLD_NUMBER, get.id())
                                    .list(view)
                                    .get(0)
                                    .euros());
        }
    }

    public static final class V2 extends Version {
        public V2() {
            super(
                    (tx, id) -> INDEXED.put(tx, new InEuros(id, owner(id), id)),
                    (view, name) ->
                            INDEXED.rowsBy(OLD_OWNER, name).list(view).stream().mapToLong(row -> 100 * row.euros()),
                    INDEXED);
            onQuery(
                    Balance.class,
                    (get, view) -> 100
                            * INDEXED.rowsBy(OLD_NUMBER, get.id())
                                    .list(view)
                                    .get(0)
                                    .euros());
        }
    }

    public static final class V3 extends Version {
        public V3() {
            super(
                    (tx, id) -> CONVERTED.put(tx, new InCents(id, owner(id), 100 * id)),
                    (view, name) ->
                            CONVERTED.rowsBy(OWNER, name).list(view).stream().mapToLong(InCents::cents),
                    CONVERTED);
            onQuery(
                    Balance.class,
                    (get, view) ->
                            CONVERTED.rowsBy(NUMBER, get.id()).list(view).get(0).cents());
        }
    }

    /** Its total is 0 once no entry of the table remains. */
    public static final class V4 extends Version {
        public V4() {
            super(
                    (tx, id) -> tx.put(Bytes.utf8("last"), Bytes.utf8(owner(id))),
                    (view, name) -> Stream.of("_", "accounts")
                            .mapToLong(prefix -> view.scan(Bytes.utf8(prefix), Bytes.EMPTY, 1)
                                    .size()));
            onQuery(Balance.class, (get, view) -> 0L);
        }

        @Override
        public void migrate(State state) {
            CONVERTED.drop(state);
        }
    }
}
