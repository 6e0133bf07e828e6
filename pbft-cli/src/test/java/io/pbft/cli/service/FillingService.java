package io.pbft.cli.service;

import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.TypedOperation;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Table;
import java.util.List;
import java.util.random.RandomGenerator;
import java.util.stream.LongStream;

public final class FillingService extends TypedService {
    public record Row(long id) {}

    public record Fill(long from, long to) implements Command<Boolean> {}

    private static final Table<Long, Row> TABLE = Table.of("rows", Row.class, Long.class, Row::id);

    public FillingService() {
        super("app", TABLE);
        onCommand(Fill.class, (fill, tx) -> {
            LongStream.range(fill.from(), fill.to()).forEach(id -> TABLE.put(tx, new Row(id)));
            return true;
        });
    }

    @Override
    protected List<TypedOperation<?>> samples(RandomGenerator random, List<String> organizations) {
        return List.of(new Fill(0, 3));
    }
}
