package io.pbft.cli.service;

import io.pbft.protocol.service.Query;
import io.pbft.protocol.service.TypedOperation;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Index;
import io.pbft.replica.table.Table;
import java.util.List;
import java.util.random.RandomGenerator;

/** Cannot convert the row {@link HandlerChecksTest#ROWS}. */
public final class ConvertingService extends TypedService {
    public record Old(long id) {}

    public record Row(long id, long share) {}

    public record Get(long id) implements Query<Row> {}

    private static final Table<Long, Row> TABLE = Table.of(
                    "rows", Row.class, Long.class, Row::id, Index.of("share", Long.class, Row::share))
            .withRowVersion(2)
            .withConversion(1, Old.class, old -> new Row(old.id(), 100 / (HandlerChecksTest.ROWS - old.id())));

    public ConvertingService() {
        super("app", TABLE);
        onQuery(Get.class, (get, view) -> TABLE.require(view, get.id()));
        onMigration(2, tx -> TABLE.put(tx, new Row(-1, tx.now().toEpochMilli())));
    }

    @Override
    protected List<TypedOperation<?>> samples(RandomGenerator random, List<String> organizations) {
        return List.of(new Get(-1), new Get(1));
    }
}
