package io.pbft.replica;

import io.pbft.checkpoint.ServiceTimers;
import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.service.Permissions;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * A service with several versions, one of which is active in the whole cluster. To upgrade, first install a build that
 * contains both the old and the new version on all replicas. Then have an administrator activate the new version.
 * Activation is an ordered operation, so all replicas migrate the state and switch at the same point.
 *
 * <pre>{@code
 * StateMachine bank = Releases.of("bank", 1, new Bank())
 *         .with(2, new BankWithInterest(), state -> state.put(RATE, ZERO));
 * }</pre>
 *
 * <p>A {@code Releases} may wrap layers or be wrapped in them, and each named service may have its own. A migration
 * sees the same keys as the state machines that the {@code Releases} contains. If these are {@link
 * io.pbft.replica.service.Services}, use {@link io.pbft.replica.service.Services#migration} to migrate one of them.
 *
 * <p>A service with an empty state starts at the earliest version in the build. Existing state that was written without
 * versions counts as version 1. A build may drop a version once no replica can need it. A replica whose build lacks the
 * active version halts and reports the missing version.
 *
 * <p>The active version is stored in the replicated state, under a key that is hidden from the state machines.
 */
public final class Releases implements StateMachine {
    private static final Bytes ACTIVE_VERSION_KEY = VersionedService.ACTIVE_VERSION_KEY;

    private static final int FIRST_VERSION = 1;

    private final String name;
    private final TreeMap<Integer, Release> releases;

    /** A version and the migration that converts the previous version's state for it. */
    private record Release(StateMachine machine, Consumer<State> migration) {}

    /** Thrown if this build lacks the active version. The failure is local to this replica, so the replica halts. */
    public static final class MissingReleaseError extends Error {
        private static final long serialVersionUID = 1;

        @ApiStatus.Internal
        @SuppressWarnings("exports")
        public MissingReleaseError(String message) {
            super(message);
        }
    }

    private Releases(String name, TreeMap<Integer, Release> releases) {
        this.name = name;
        this.releases = releases;
    }

    /**
     * Creates a versioned service with the earliest version that this build contains.
     *
     * @param name the service name, which must be the same on all replicas
     * @param version 1 or greater
     */
    public static Releases of(String name, int version, StateMachine machine) {
        if (name.isEmpty() || !name.matches("[a-z0-9-]{1,32}")) {
            throw new IllegalArgumentException(
                    "a service's name has 1 to 32 letters from a to z, digits and hyphens, not \"" + name + "\"");
        }
        if (version < FIRST_VERSION) {
            throw new IllegalArgumentException("versions begin with " + FIRST_VERSION + ", found " + version);
        }
        TreeMap<Integer, Release> releases = new TreeMap<>();
        releases.put(version, new Release(machine, state -> {}));
        return new Releases(name, releases);
    }

    /**
     * Returns a copy with the next version added.
     *
     * @param version the latest version so far, plus one
     * @param migration runs once on the previous version's state when this version is activated. If it throws, all
     *     replicas roll it back and the previous version stays active
     */
    public Releases with(int version, StateMachine machine, Consumer<State> migration) {
        if (version != releases.lastKey() + 1) {
            throw new IllegalArgumentException(
                    "after version " + releases.lastKey() + " comes " + (releases.lastKey() + 1) + ", not " + version);
        }
        TreeMap<Integer, Release> more = new TreeMap<>(releases);
        more.put(version, new Release(machine, migration));
        return new Releases(name, more);
    }

    public String name() {
        return name;
    }

    /** Returns the versions that this build contains. */
    public SortedSet<Integer> versions() {
        return new TreeSet<>(releases.keySet());
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        if (isNewWithoutVersion1(state)) {
            // Even a read stores the version, and the size limit must not reject reads.
            state.sizeLimit().chargeTo(SizeLimit.NO_CLIENT, () -> storeVersion(releases.firstKey(), state));
        }
        return Permissions.enforce(release(activeVersion(state)).machine(), operation)
                .apply(operation, new ApplicationState(state, state));
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        int version = isNewWithoutVersion1(state) ? releases.firstKey() : activeVersion(state);
        return Permissions.enforce(release(version).machine(), operation)
                .query(operation, new ApplicationState(state, null));
    }

    @Override
    public List<VersionedService> versionedServices() {
        return List.of(new VersionedService(name, List.copyOf(releases.keySet()), this::activate));
    }

    /** Whether this build lacks version 1 and the service is new, so that there is nothing to migrate. */
    private boolean isNewWithoutVersion1(StateView state) {
        return releases.firstKey() > FIRST_VERSION
                && state.get(ACTIVE_VERSION_KEY).isEmpty()
                && state.scan(Bytes.EMPTY, Bytes.EMPTY, 1).isEmpty();
    }

    private static int storeVersion(int version, State state) {
        state.put(
                ACTIVE_VERSION_KEY,
                Bytes.wrap(ByteBuffer.allocate(Integer.BYTES).putInt(version).array()));
        return version;
    }

    private static int activeVersion(StateView state) {
        return state.get(ACTIVE_VERSION_KEY)
                .map(value -> value.asReadOnlyBuffer().getInt())
                .orElse(FIRST_VERSION);
    }

    private Release release(int version) {
        Release found = releases.get(version);
        if (found == null) {
            throw new MissingReleaseError(
                    "version " + version + " of the service \"" + name + "\" is in force, and this build has "
                            + releases.keySet() + ": install one that has it, and start again");
        }
        return found;
    }

    private int activate(int from, int to, State state) {
        int now = activeVersion(state);
        if (to == 0) {
            return now;
        }
        if (now != from || to <= from) {
            throw new IllegalStateException(
                    "version " + now + " is in force: nothing leads from " + from + " to " + to);
        }
        for (int next = from + 1; next <= to; next++) {
            release(next).migration().accept(new ApplicationState(state, state));
        }
        return storeVersion(to, state);
    }

    /** A view of the state that hides the key of the active version. */
    private record ApplicationState(
            StateView view, @Nullable State writable) implements State {
        @Override
        public Optional<Bytes> get(Bytes key) {
            return key.equals(ACTIVE_VERSION_KEY) ? Optional.empty() : view.get(key);
        }

        @Override
        public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
            List<Entry> found = view.scan(prefix, from, limit);
            if (found.stream().noneMatch(entry -> entry.key().equals(ACTIVE_VERSION_KEY))) {
                return found;
            }
            int limitPlusOne = limit == Integer.MAX_VALUE ? limit : limit + 1;
            return view.scan(prefix, from, limitPlusOne).stream()
                    .filter(entry -> !entry.key().equals(ACTIVE_VERSION_KEY))
                    .toList();
        }

        @Override
        public void put(Bytes key, Bytes value) {
            requireWritable(key).put(key, value);
        }

        @Override
        public boolean delete(Bytes key) {
            return requireWritable(key).delete(key);
        }

        @Override
        public void emit(Bytes key, Bytes body) {
            requireWritable(key).emit(key, body);
        }

        @Override
        public SizeLimit sizeLimit() {
            return writable == null ? SizeLimit.NONE : writable.sizeLimit();
        }

        @Override
        public ServiceTimers timers() {
            return writable == null ? ServiceTimers.UNAVAILABLE : writable.timers();
        }

        private State requireWritable(Bytes key) {
            if (writable == null) {
                throw new IllegalStateException("a query changes nothing");
            }
            if (key.equals(ACTIVE_VERSION_KEY)) {
                throw new IllegalArgumentException("the key FF 00 is not for the application");
            }
            return writable;
        }
    }
}
