package io.pbft.replica.service;

import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Query;
import io.pbft.protocol.service.Rejection;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.TypedOperation;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.table.Table;
import io.pbft.replica.table.Tables;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * A service with one handler for each operation. It is its own provider, and enforces the permissions of clients like a
 * {@link Guard}. The determinism rules of {@link StateMachine} apply to the handlers.
 *
 * <pre>{@code
 * public final class Clock extends TypedService {
 *     public record Now() implements Query<Instant> {}
 *
 *     public Clock() {
 *         super("clock");
 *         onQuery(Now.class, (query, view) -> view.now());
 *     }
 * }
 * }</pre>
 *
 * <p>To refuse an operation, call {@link #require} or throw a {@link Rejection}. It reaches the caller even as the cause of
 * another exception.
 */
public abstract class TypedService implements ServiceProvider {
    final Migrations migrations = new Migrations(this);
    final Set<String> retiredTimers = new TreeSet<>();
    private final String name;
    private final Map<Class<?>, TypedDispatcher.Handler> handlers = new LinkedHashMap<>();
    private final Tables tables;
    private final Map<Class<?>, BiConsumer<Object, Transaction>> timerHandlers = new LinkedHashMap<>();

    /**
     * Creates a service, whose own constructor then registers the handlers.
     *
     * @param name 1 to 32 letters from a to z, digits and hyphens. It must never change
     * @param tables all tables of this version, which its activation checks and indexes
     */
    protected TypedService(String name, Table<?, ?>... tables) {
        this.name = name;
        this.tables = Tables.of(tables);
    }

    /** Rejects the operation with this code and message unless the condition holds. */
    protected static void require(boolean condition, String code, String message) {
        if (!condition) {
            throw new Rejection(code, message);
        }
    }

    /** Registers the handler of a command. */
    protected final <C extends Command<R>, R extends @Nullable Object> void onCommand(
            Class<C> type, BiFunction<C, Transaction, R> handler) {
        register(handlers, type, (value, tx) -> handler.apply(type.cast(value), (Transaction) tx));
    }

    /** Registers the handler of a query. */
    protected final <Q extends Query<R>, R extends @Nullable Object> void onQuery(
            Class<Q> type, BiFunction<Q, QueryContext, R> handler) {
        register(handlers, type, (value, view) -> handler.apply(type.cast(value), view));
    }

    /** Registers the handler of a record that the service passes to {@link Transaction#setTimer}. No client can call it. */
    protected final <T> void onTimer(Class<T> type, BiConsumer<T, Transaction> handler) {
        register(timerHandlers, type, (value, tx) -> handler.accept(type.cast(value), tx));
    }

    /**
     * Registers code that converts the stored data once, when the pinned jar with this version replaces its predecessor. It does
     * not run for a new service. If it throws, it is rolled back and the predecessor stays active. It needs feature level 5.
     *
     * <p>Later versions must keep the declaration of the last migration that has run, but may empty its body. This lets an
     * activation refuse older code, which would misread the converted data.
     */
    protected void onMigration(int version, Consumer<Transaction> migration) {
        // This method is not final, because a jar for release 0.6.0 may declare the same signature.
        migrations.add(version, migration);
    }

    /**
     * States that no waiting or failed timer has the record with this simple name, so that this version can remove it although
     * the timers are too many for an activation to read. {@code pbft service try} checks every timer. If one remains, it fails at
     * its deadline, and fires again once a version restores its handler. It needs feature level 6.
     */
    protected void retireTimerRecord(String simpleName) {
        // This method is not final, because a jar for an earlier release may declare the same signature.
        retiredTimers.add(simpleName);
    }

    Transaction newTransaction(Operation operation, State state) {
        return new Transaction(operation, state, timerHandlers.keySet());
    }

    private static <H> void register(Map<Class<?>, H> all, Class<?> type, H handler) {
        TypedDispatcher.require(all.put(type, handler) == null, type.getName() + " has two handlers. Remove one.");
    }

    /**
     * Returns typical commands and queries, from which {@code pbft sim} and {@code pbft service try} draw one at a time. The
     * result must depend only on the arguments. By default there are none.
     *
     * @param organizations the cluster's organizations, or an empty list if it has no charter
     */
    protected List<TypedOperation<?>> samples(RandomGenerator random, List<String> organizations) {
        return List.of();
    }

    /** Returns the records of the commands and queries, in the order of their registration. */
    public final List<Class<?>> operationTypes() {
        return List.copyOf(handlers.keySet());
    }

    /** Internal. Returns the records of the timers, in the order of their registration. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Collection<Class<?>> timerTypes() {
        return List.copyOf(timerHandlers.keySet());
    }

    @Override
    public final String name() {
        return name;
    }

    @Override
    public Tables tables() {
        return tables;
    }

    /**
     * Checks the operations and creates the state machine. An activation fails with the message of this check.
     *
     * @throws IllegalArgumentException if two operations have the same name, a type is unsupported, or an operation has no
     *     handler. The check finds the operations that are declared in the service's class, in the same class as one with
     *     a handler, or below the same sealed interface
     */
    @Override
    public final StateMachine create() {
        return new Guard(new TypedDispatcher(getClass(), handlers, timerHandlers), tables);
    }

    @Override
    public final Optional<Bytes> sampleOperation(long number, RandomGenerator random) {
        return sampleOperation(number, random, List.of());
    }

    @Override
    public final Optional<Bytes> sampleOperation(long number, RandomGenerator random, List<String> organizations) {
        return draw(Command.class, random, organizations);
    }

    @Override
    public final Optional<Bytes> sampleQuery(long number, RandomGenerator random) {
        return sampleQuery(number, random, List.of());
    }

    @Override
    public final Optional<Bytes> sampleQuery(long number, RandomGenerator random, List<String> organizations) {
        return draw(Query.class, random, organizations);
    }

    private Optional<Bytes> draw(Class<?> kind, RandomGenerator random, List<String> organizations) {
        List<?> all =
                samples(random, organizations).stream().filter(kind::isInstance).toList();
        return all.isEmpty()
                ? Optional.empty()
                : Optional.of(Service.prefix(name).concat(TypedOperations.encode(all.get(random.nextInt(all.size())))));
    }
}
