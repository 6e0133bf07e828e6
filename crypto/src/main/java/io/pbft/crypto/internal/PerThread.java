package io.pbft.crypto.internal;

import java.lang.ref.SoftReference;
import java.lang.ref.WeakReference;
import java.util.Collections;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.function.Supplier;

/**
 * Internal. Holds a reusable object for each thread. A {@link ThreadLocal} would let the pooled threads of an application
 * server retain the object's class loader after a redeployment, so threads refer to their objects only weakly. Thread-safe.
 */
public final class PerThread<T> {
    private final Supplier<T> factory;

    @SuppressWarnings("ThreadLocalUsage") // Every instance of this class lives as long as its class loader.
    private final ThreadLocal<WeakReference<T>> references = new ThreadLocal<>();

    /** Keeps the objects alive. The references are soft, because only a later insertion removes a dead thread's entry. */
    private final Map<Thread, SoftReference<T>> owned = Collections.synchronizedMap(new WeakHashMap<>());

    public PerThread(Supplier<T> factory) {
        this.factory = factory;
    }

    public T get() {
        WeakReference<T> reference = references.get();
        T value = reference == null ? null : reference.get();
        if (value == null) {
            value = factory.get();
            owned.put(Thread.currentThread(), new SoftReference<>(value));
            references.set(new WeakReference<>(value));
        }
        return value;
    }
}
