package io.pbft.etcd.core;

import io.pbft.etcd.api.EtcdException;
import java.util.function.Consumer;

/**
 * Receives the outcome of a request, exactly once. It must not call the front end directly.
 *
 * @param <T> the type of the response
 */
public interface Callback<T> {
    void succeed(T value);

    void fail(EtcdException error);

    static <T> Callback<T> of(Consumer<T> onSuccess, Consumer<EtcdException> onFailure) {
        return new Callback<>() {
            @Override
            public void succeed(T value) {
                onSuccess.accept(value);
            }

            @Override
            public void fail(EtcdException error) {
                onFailure.accept(error);
            }
        };
    }

    /** Returns a callback that runs an action before it forwards either outcome to this callback. */
    default Callback<T> after(Runnable action) {
        return of(
                value -> {
                    action.run();
                    succeed(value);
                },
                error -> {
                    action.run();
                    fail(error);
                });
    }

    /** Returns a callback for an intermediate step, which forwards a failure to this callback. */
    default <S> Callback<S> forStep(Consumer<S> step) {
        return of(step, this::fail);
    }
}
