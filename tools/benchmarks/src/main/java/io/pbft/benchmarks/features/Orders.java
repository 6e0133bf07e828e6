package io.pbft.benchmarks.features;

import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Query;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Index;
import io.pbft.replica.table.Table;
import java.time.LocalDate;
import java.util.List;

/** A table of orders with an index by customer. Version 2 adds an index by delivery date. */
public final class Orders {
    static final String SERVICE = "orders";

    private Orders() {}

    public record Order(String id, String customer, long cents, LocalDate due, String note) {}

    public record Place(List<Order> orders) implements Command<Integer> {}

    /** Moves the delivery by one day, and returns the changed order. */
    public record Postpone(String id) implements Command<Order> {}

    /** Counts the orders of one day through the index of version 2. */
    public record CountDue(LocalDate day) implements Query<Integer> {}

    private static final Index<Order> BY_CUSTOMER = Index.of("customer", String.class, Order::customer);
    private static final Index<Order> BY_DUE = Index.of("due", LocalDate.class, Order::due);

    abstract static class Version extends TypedService {
        @SuppressWarnings("this-escape")
        Version(Table<String, Order> orders) {
            super(SERVICE, orders);
            onCommand(Place.class, (place, tx) -> {
                place.orders().forEach(order -> orders.insert(tx, order));
                return place.orders().size();
            });
            onCommand(Postpone.class, (postpone, tx) -> {
                Order old = orders.require(tx, postpone.id());
                Order order = new Order(
                        old.id(), old.customer(), old.cents(), old.due().plusDays(1), old.note());
                orders.put(tx, order);
                return order;
            });
            onQuery(
                    CountDue.class,
                    (count, view) ->
                            orders.rowsBy(BY_DUE, count.day()).list(view).size());
        }
    }

    public static final class V1 extends Version {
        public V1() {
            super(Table.of("orders", Order.class, String.class, Order::id, BY_CUSTOMER));
        }
    }

    public static final class V2 extends Version {
        public V2() {
            super(Table.of("orders", Order.class, String.class, Order::id, BY_CUSTOMER, BY_DUE));
        }
    }
}
