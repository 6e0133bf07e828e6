package io.pbft.replica.service;

import io.pbft.checkpoint.State;
import io.pbft.replica.Operation;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jetbrains.annotations.ApiStatus;

/**
 * Internal. The declarations of a {@link TypedService} for its activation. A service passes through each version exactly once, so
 * an activation runs at most the migration for that version. The messages become replicated results, so they must not change.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class Migrations {
    /** Reveals the migrations of a typed service that a provider has created on this thread, but does not expose. */
    private static final ThreadLocal<Integer> LATEST_DECLARED = ThreadLocal.withInitial(() -> 0);

    private final NavigableMap<Integer, Consumer<Transaction>> byVersion = new TreeMap<>();
    private final TypedService service;

    Migrations(TypedService service) {
        this.service = service;
    }

    /** A method of the service would be no alternative, because a stored jar may declare the same signature. */
    public static Migrations of(TypedService service) {
        return service.migrations;
    }

    public Set<String> retiredTimers() {
        return service.retiredTimers;
    }

    /** Precedes the creation of a provider for {@link #requireNotHidden}. */
    public static void forgetDeclared() {
        LATEST_DECLARED.remove();
    }

    void add(int version, Consumer<Transaction> migration) {
        TypedDispatcher.require(version > 1, "A migration needs a version above 1. Pass the version of its jar.");
        TypedDispatcher.require(
                byVersion.put(version, migration) == null, "Version " + version + " has two migrations. Merge them.");
        LATEST_DECLARED.set(Math.max(version, LATEST_DECLARED.get()));
    }

    public static void requireNotHidden(ServiceProvider provider, int version) {
        if (LATEST_DECLARED.get() >= version && provider.typedService().isEmpty()) {
            throw new IllegalStateException("the migration for version " + LATEST_DECLARED.get() + " would not run,"
                    + " because the jar's provider wraps its service. Override typedService() and tables()");
        }
    }

    public int latest() {
        return byVersion.isEmpty() ? 0 : byVersion.lastKey();
    }

    public void requireNoneAfter(int version) {
        if (latest() > version) {
            throw new IllegalStateException("the jar has version " + version + ", so its migration for version "
                    + latest() + " would not run. Declare it for version " + version);
        }
    }

    /** @param migrated the latest migration that the data has received, if that is known */
    public void run(int version, Optional<Integer> migrated, Operation context, State state) {
        requireNoneAfter(version);
        int expected = Optional.ofNullable(byVersion.lowerKey(version)).orElse(0);
        // No activation has checked a jar of the genesis, so it may declare a migration for a later version.
        int actual = migrated.filter(latest -> latest < version).orElse(expected);
        if (expected > actual) {
            throw new IllegalStateException("the migration for version " + expected + " has never run. Declare it for"
                    + " version " + version + ", or remove it if the data does not need it");
        }
        if (expected < actual) {
            throw new IllegalStateException("the jar lacks the migration for version " + actual + ", which has already"
                    + " converted the data. Keep that declaration under its number. To return to older code, also"
                    + " convert the data back in a migration for version " + version);
        }
        byVersion.getOrDefault(version, none -> {}).accept(service.newTransaction(context, state));
    }
}
