package io.pbft.replica.table;

import io.pbft.protocol.check.MachineErrors;
import io.pbft.protocol.service.Rejection;
import io.pbft.protocol.service.rules.JarBehavior;
import io.pbft.replica.limits.CallContext;
import java.util.Optional;
import java.util.function.Supplier;

/** The result of a service's code for a stored row, or the reason why that code failed. The reason is replicated. */
record Attempt<T>(Optional<T> value, String failure) {
    private static final String EXCEEDED = "the service's code exceeded a work limit";

    /** Runs code that does not access the state, and contains its exceptions, errors and endless loops. */
    static <T> Attempt<T> of(Supplier<Optional<T>> code) {
        return run(code, false);
    }

    /** Like {@link #of}, for one row of background work. */
    static <T> Attempt<T> inBackground(Supplier<Optional<T>> code) {
        return run(code, JarBehavior.ISOLATED_BACKGROUND_ROWS.applies());
    }

    private static <T> Attempt<T> run(Supplier<Optional<T>> code, boolean isIsolated) {
        try {
            return CallContext.current()
                    .runRow(
                            () -> {
                                try {
                                    return new Attempt<T>(code.get(), "");
                                } catch (Exception e) {
                                    return new Attempt<T>(Optional.empty(), describe(e));
                                }
                            },
                            isIsolated,
                            new Attempt<T>(Optional.empty(), EXCEEDED));
        } catch (Throwable e) {
            MachineErrors.rethrow(e);
            return new Attempt<>(Optional.empty(), "the service's code threw an Error");
        }
    }

    static String describe(Exception e) {
        return Rejection.find(e, Rejection.REJECTED)
                .map(found -> String.valueOf(found.getMessage()).replaceFirst("^\\[\\w+] (?=.)", ""))
                .filter(text -> !text.isEmpty())
                .orElse(e.getClass().getName());
    }

    boolean failed() {
        return !failure.isEmpty();
    }

    boolean exceededLimit() {
        return failure.equals(EXCEEDED);
    }
}
