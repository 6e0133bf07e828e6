package io.pbft.cli.service;

import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Page;
import io.pbft.protocol.service.Query;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Table;
import io.pbft.replica.table.Tables;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;

/** A typed service with a table, timers and events, in which a caller can trigger five ordinary bugs. */
public final class BuggyPayments extends TypedService {
    public static final String NAME = "payments";

    public enum Bug {
        NONE,
        LOOP,
        RECURSION,
        REGEX,
        ALLOCATION,
        SET_ORDER
    }

    /** The counts reveal a second execution of a command or a timer. */
    public record Payment(long id, int executions, int settlements, int route) {}

    public record Pay(long id, Bug bug) implements Command<Void> {}

    public record Quote(Bug bug) implements Query<Integer> {}

    public record ListPayments(Optional<String> cursor) implements Query<Page<Payment>> {}

    public record Settle(long id) {}

    private static final Table<Long, Payment> PAYMENTS = Table.of("payments", Payment.class, Long.class, Payment::id);

    public BuggyPayments() {
        super(NAME);
        onCommand(Pay.class, (pay, tx) -> {
            int executions = PAYMENTS.get(tx, pay.id()).map(Payment::executions).orElse(0) + 1;
            // The bugs follow these three effects, so a failure has to undo them.
            PAYMENTS.put(tx, new Payment(pay.id(), executions, 0, 0));
            tx.setTimer("settle-" + pay.id(), tx.now().plusMillis(200), new Settle(pay.id()));
            tx.emit(Long.toString(pay.id()), pay);
            PAYMENTS.put(tx, new Payment(pay.id(), executions, 0, route(pay.bug())));
            return null;
        });
        onTimer(
                Settle.class,
                (settle, tx) -> PAYMENTS.update(
                        tx,
                        settle.id(),
                        old -> new Payment(old.id(), old.executions(), old.settlements() + 1, old.route())));
        onQuery(Quote.class, (quote, view) -> route(quote.bug()));
        onQuery(ListPayments.class, (list, view) -> PAYMENTS.rows().page(view, list.cursor(), 500));
    }

    @Override
    public Tables tables() {
        return Tables.of(PAYMENTS);
    }

    private static int route(Bug bug) {
        // A switch over an enum would compile to an anonymous class, which the test's jar lacks.
        int route = 0;
        while (bug == Bug.LOOP) {
            route++;
        }
        if (bug == Bug.RECURSION) {
            return route(bug) + 1;
        }
        if (bug == Bug.REGEX) {
            return Pattern.matches("((a{1,9}){1,9}){1,9}b", "a".repeat(90)) ? 1 : 0;
        }
        if (bug == Bug.ALLOCATION) {
            // The work limits miss a size within a text.
            return "%1000000000s".formatted("x").length();
        }
        return bug == Bug.SET_ORDER ? firstOfALargeSet() : route;
    }

    /**
     * A JVM's salt selects only the slot at which the iteration starts, and its direction. Even numbers fill every
     * second slot, so two JVMs agree with a probability of 1 in 100,000.
     */
    private static int firstOfALargeSet() {
        Object[] routes = new Object[100_000];
        for (int i = 0; i < routes.length; i++) {
            routes[i] = 2 * i;
        }
        return (Integer) saltedSet(routes).iterator().next();
    }

    /** Calls the JDK's {@code Set.of} by reflection, because the loader would replace a direct call. */
    private static Set<?> saltedSet(Object... elements) {
        try {
            return (Set<?>) Set.class.getMethod("of", Object[].class).invoke(null, (Object) elements);
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("cannot call Set.of", e);
        }
    }
}
