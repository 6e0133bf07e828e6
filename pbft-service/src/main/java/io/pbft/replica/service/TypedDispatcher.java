package io.pbft.replica.service;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Query;
import io.pbft.protocol.service.Rejection;
import io.pbft.protocol.service.TypedOperation;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The state machine of a {@link TypedService}. Its messages are replicated, so they must never change. */
final class TypedDispatcher implements StateMachine {
    interface Handler {
        @Nullable
        Object run(Object operation, QueryContext context);
    }

    private final Map<Class<?>, Handler> handlers;
    private final Format<Object> operations;

    private final Map<Class<?>, BiConsumer<Object, Transaction>> timerHandlers;
    private final Format<Object> timers;

    TypedDispatcher(
            Class<?> service,
            Map<Class<?>, Handler> handlers,
            Map<Class<?>, BiConsumer<Object, Transaction>> timerHandlers) {
        this.handlers = handlers;
        this.timerHandlers = timerHandlers;
        this.timers = TypedOperations.format("the timer", timerHandlers.keySet());
        for (Class<?> type : handlers.keySet()) {
            require(
                    !Command.class.isAssignableFrom(type) || !Query.class.isAssignableFrom(type),
                    type.getName() + " is both a Command and a Query. Choose one.");
            // Creating the format checks the type.
            TypedOperations.results(type);
        }
        List<String> unhandled = Stream.concat(Stream.of(service), handlers.keySet().stream())
                .flatMap(TypedDispatcher::relatives)
                .filter(type -> TypedOperation.class.isAssignableFrom(type) && !type.isInterface())
                .filter(type -> !handlers.containsKey(type))
                .map(Class::getName)
                .distinct()
                .sorted()
                .toList();
        require(
                unhandled.isEmpty(),
                "Register a handler with onCommand or onQuery for " + String.join(", ", unhandled) + ".");
        this.operations = TypedOperations.format("the operation", handlers.keySet());
    }

    /** Returns the classes that are declared in a service, or together with an operation. */
    private static Stream<Class<?>> relatives(Class<?> type) {
        Class<?> scope = TypedService.class.isAssignableFrom(type) ? type : type.getDeclaringClass();
        return Stream.concat(
                scope == null ? Stream.empty() : Stream.of(scope.getDeclaredClasses()),
                Stream.of(type.getInterfaces())
                        .filter(Class::isSealed)
                        .flatMap(parent -> Stream.of(parent.getPermittedSubclasses())));
    }

    static void require(boolean condition, String reason) {
        if (!condition) {
            throw new IllegalArgumentException("Cannot create the service. " + reason);
        }
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        Transaction transaction = new Transaction(operation, state, timerHandlers.keySet());
        if (operation.client() == FiredTimer.CLIENT) {
            return withCode(Rejection.REJECTED, () -> {
                Object timer = timers.decode(operation.payloadView());
                Objects.requireNonNull(timerHandlers.get(timer.getClass())).accept(timer, transaction);
                return Bytes.EMPTY;
            });
        }
        Object value = decode(operation);
        return run(operation, value, value instanceof Query ? new QueryContext(operation, state) : transaction);
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        Object value = decode(operation);
        if (value instanceof Command) {
            throw new Rejection(
                    Rejection.NOT_A_QUERY,
                    value.getClass().getSimpleName() + " is a command, so "
                            + (operation.rights().readOnly()
                                    ? "a client that may only read cannot send it."
                                    : "it cannot be sent as a query."));
        }
        return run(operation, value, new QueryContext(operation, state));
    }

    private Object decode(Operation operation) {
        return withCode(Rejection.INVALID_OPERATION, () -> operations.decode(operation.payloadView()));
    }

    @SuppressWarnings("NullAway") // The format accepts null for Void, and explains why it rejects any other null.
    private Bytes run(Operation operation, Object value, QueryContext context) {
        Permissions.requireOperation(operation, value.getClass());
        Handler handler = Objects.requireNonNull(handlers.get(value.getClass()));
        Format<Object> results = TypedOperations.results(value.getClass());
        return withCode(
                Rejection.REJECTED,
                () -> context.encode(results, handler.run(value, context), Limits.RESULT_BYTES_MAX));
    }

    /** An exception without a message of the service, such as a NullPointerException, passes unchanged. */
    private static <T> T withCode(String code, Supplier<T> work) {
        try {
            return work.get();
        } catch (Exception e) {
            Optional<Rejection> rejection = e instanceof StorageFailure ? Optional.empty() : Rejection.find(e, code);
            if (rejection.isPresent()) {
                throw rejection.get();
            }
            throw e;
        }
    }
}
