package io.pbft.replica.service;

import io.pbft.checkpoint.ServiceTimers;
import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Service;
import io.pbft.replica.VersionedService;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * Internal. The part of the state that belongs to one service. A named service sees the keys with its prefix. The unnamed service
 * sees all keys except those of named services and layers, which start with 0xFF and sort after its own.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class ServiceState implements State {
    /** The route of the unnamed service's timers. It keeps the layers around that service from interpreting a payload. */
    public static final Bytes UNNAMED_ROUTE = Bytes.wrap(new byte[] {Service.NAMED, 0});

    /** The key prefix reserved for named services and layers. */
    private static final Bytes RESERVED_PREFIX = Bytes.wrap(new byte[] {Service.NAMED});

    private static final Bytes ZERO_BYTE = Bytes.wrap(new byte[1]);
    private static final int FIRST_PAGE_ENTRIES = 4;

    private final StateView state;
    private final @Nullable State writable;
    private final Bytes prefix;
    private final Bytes hiddenPrefix;

    /** Whether the service is versioned, and therefore owns the key of its active version even if it has no name. */
    private final boolean versioned;

    private ServiceState(
            StateView state, @Nullable State writable, Bytes prefix, Bytes hiddenPrefix, boolean versioned) {
        this.versioned = versioned;
        this.state = state;
        this.writable = writable;
        this.prefix = prefix;
        this.hiddenPrefix = hiddenPrefix;
    }

    /** Returns a read-only view. */
    static ServiceState ofService(StateView state, Bytes prefix, boolean versioned) {
        return new ServiceState(state, null, prefix, RESERVED_PREFIX, versioned);
    }

    public static ServiceState ofService(State state, Bytes prefix, boolean versioned) {
        return new ServiceState(state, state, prefix, RESERVED_PREFIX, versioned);
    }

    /** Returns a read-only view of all keys that do not start with {@code foreign}. */
    static ServiceState hidingPrefix(StateView state, Bytes foreign) {
        return new ServiceState(state, null, Bytes.EMPTY, foreign, false);
    }

    static ServiceState hidingPrefix(State state, Bytes foreign) {
        return new ServiceState(state, state, Bytes.EMPTY, foreign, false);
    }

    @Override
    public Optional<Bytes> get(Bytes key) {
        return isHidden(key) ? Optional.empty() : state.get(prefix.concat(key));
    }

    @Override
    public List<Entry> scan(Bytes keyPrefix, Bytes from, int limit) {
        boolean reachesNamed = prefix.isEmpty()
                && hiddenPrefix.equals(RESERVED_PREFIX)
                && (keyPrefix.isEmpty() || keyPrefix.startsWith(RESERVED_PREFIX));
        List<Entry> entries = reachesNamed
                ? scanUpToNamed(keyPrefix, from, limit)
                : state.scan(prefix.concat(keyPrefix), prefix.concat(from), limit);
        return entries.stream()
                .filter(entry -> !isHidden(entry.key()))
                .map(entry ->
                        new Entry(entry.key().slice(prefix.size(), entry.key().size()), entry.value()))
                .toList();
    }

    /** Scans in pages of doubling size, so that a generous limit does not read the entries of all named services. */
    private List<Entry> scanUpToNamed(Bytes keyPrefix, Bytes from, int limit) {
        List<Entry> entries = new ArrayList<>();
        Bytes next = from;
        while (true) {
            int wanted = Math.min(limit - entries.size(), Math.max(FIRST_PAGE_ENTRIES, entries.size()));
            List<Entry> page = state.scan(keyPrefix, next, wanted);
            entries.addAll(page);
            if (page.size() < wanted || entries.size() == limit) {
                return entries;
            }
            next = page.get(wanted - 1).key().concat(ZERO_BYTE);
            if (next.compareTo(VersionedService.ACTIVE_VERSION_KEY) > 0) {
                return entries;
            }
        }
    }

    @Override
    public void put(Bytes key, Bytes value) {
        requireWritable(key).put(prefixedKey(key), value);
    }

    @Override
    public boolean delete(Bytes key) {
        return requireWritable(key).delete(prefixedKey(key));
    }

    @Override
    public void emit(Bytes key, Bytes body) {
        requireWritable(key).emit(prefix.concat(key), body);
    }

    @Override
    public SizeLimit sizeLimit() {
        return writable == null ? SizeLimit.NONE : writable.sizeLimit();
    }

    @Override
    public ServiceTimers timers() {
        boolean isUnnamed = prefix.isEmpty() && hiddenPrefix.equals(RESERVED_PREFIX);
        return writable == null
                ? ServiceTimers.UNAVAILABLE
                : writable.timers().within(isUnnamed ? UNNAMED_ROUTE : prefix);
    }

    private State requireWritable(Bytes key) {
        if (writable == null) {
            throw new IllegalStateException("a query changes nothing");
        }
        if (isHidden(key)) {
            throw new IllegalArgumentException(
                    "a key that begins with the byte 255 belongs to a service with a name, or to a layer");
        }
        return writable;
    }

    /** Adds the prefix. An empty key stays empty, so that the underlying state rejects it. */
    private Bytes prefixedKey(Bytes key) {
        return key.isEmpty() ? key : prefix.concat(key);
    }

    private boolean isHidden(Bytes key) {
        return prefix.isEmpty()
                && key.startsWith(hiddenPrefix)
                && !(versioned && key.equals(VersionedService.ACTIVE_VERSION_KEY));
    }
}
