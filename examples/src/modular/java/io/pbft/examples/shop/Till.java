package io.pbft.examples.shop;

import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Query;
import io.pbft.protocol.service.TypedOperation;
import io.pbft.replica.service.QueryContext;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Table;
import java.util.List;
import java.util.random.RandomGenerator;

/** Counts the units sold of each item. */
public final class Till extends TypedService {
    public record Buy(String item, int count) implements Command<Integer> {}

    public record Sold(String item) implements Query<Integer> {}

    public record Total(String item, int count) {}

    private static final Table<String, Total> TOTALS = Table.of("totals", Total.class, String.class, Total::item);

    public Till() {
        super("shop", TOTALS);
        onCommand(Buy.class, (buy, tx) -> {
            int count = sold(buy.item(), tx) + buy.count();
            TOTALS.put(tx, new Total(buy.item(), count));
            return count;
        });
        onQuery(Sold.class, (query, view) -> sold(query.item(), view));
    }

    private static int sold(String item, QueryContext view) {
        return TOTALS.get(view, item).map(Total::count).orElse(0);
    }

    @Override
    protected List<TypedOperation<?>> samples(RandomGenerator random, List<String> organizations) {
        return List.of(new Buy("tea", random.nextInt(9)), new Sold("tea"));
    }
}
