package io.pbft.replica.table;

import io.pbft.checkpoint.ServiceTimers;
import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Rights;
import io.pbft.protocol.service.rules.JarBehavior;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * Internal. The state as a table sees it, which exempts the table's own accesses from the caller's prefixes. The service
 * may wrap the state in any way, so the table announces each access on its thread. An exemption covers only that key, lasts
 * only for that access, and never includes a call of an index function, a conversion or a handler.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class TableAccess implements State {
    /** @param rows the prefix of the rows of the table that accesses the key */
    private record Announcement(Bytes key, Bytes rows) {}

    private static final ThreadLocal<@Nullable Announcement> CURRENT = new ThreadLocal<>();

    /** Starts the keys of all entries except rows. */
    private static final Bytes BOOKKEEPING = Bytes.utf8("_");

    private final StateView state;
    private final Bytes rows;
    private final Bytes exempt;

    private TableAccess(StateView state, Layout layout, Bytes exempt) {
        this.state = state;
        this.rows = layout.rows();
        this.exempt = exempt;
    }

    /** Returns whether a table is accessing this key now, for a client that may use at least some of its rows. */
    public static boolean isExempt(Bytes key, Rights rights) {
        Announcement access = CURRENT.get();
        return access != null
                && access.key.equals(key)
                && (rights.cover(access.rows)
                        || rights.prefixes().stream().anyMatch(own -> own.startsWith(access.rows)));
    }

    /** Exempts all entries except the rows. */
    static State of(State state, Layout layout) {
        return exemptsBookkeeping() ? new TableAccess(state, layout, BOOKKEEPING) : state;
    }

    static StateView ofView(StateView view, Layout layout) {
        return exemptsBookkeeping() ? new TableAccess(view, layout, BOOKKEEPING) : view;
    }

    /** Exempts the rows. Their content must reach neither the service nor the client. */
    static StateView ofAllRows(StateView view, Layout layout) {
        return new TableAccess(view, layout, layout.rows());
    }

    /** A migration has all permissions. */
    private static boolean exemptsBookkeeping() {
        return JarBehavior.EXEMPT_TABLE_ENTRIES.applies() && !Layout.isMigrating();
    }

    private <T> T announce(Bytes key, Supplier<T> access) {
        if (!key.startsWith(exempt)) {
            return access.get();
        }
        CURRENT.set(new Announcement(key, rows));
        try {
            return access.get();
        } finally {
            CURRENT.set(null);
        }
    }

    @Override
    public Optional<Bytes> get(Bytes key) {
        return announce(key, () -> state.get(key));
    }

    @Override
    public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
        return announce(prefix, () -> state.scan(prefix, from, limit));
    }

    @Override
    public void put(Bytes key, Bytes value) {
        announce(key, () -> {
            ((State) state).put(key, value);
            return true;
        });
    }

    @Override
    public boolean delete(Bytes key) {
        return announce(key, () -> ((State) state).delete(key));
    }

    @Override
    public SizeLimit sizeLimit() {
        return ((State) state).sizeLimit();
    }

    @Override
    public ServiceTimers timers() {
        return ((State) state).timers();
    }
}
