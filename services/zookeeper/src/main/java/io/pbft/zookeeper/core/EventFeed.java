package io.pbft.zookeeper.core;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.mirror.LogEventAssembler;
import io.pbft.zookeeper.mirror.TreeMirror;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.internal.TreeEvent;
import io.pbft.zookeeper.tree.internal.TreeResult;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Loads the tree and then delivers its events exactly once, in zxid order.
 *
 * <p>The initial load reads the state page by page while writes continue, so the pages reflect different points in
 * time. Replaying all events since the oldest page turns them into a consistent state.
 *
 * <p>After the load, the events of this front end's writes arrive with their results. Gaps, which writes of other front
 * ends cause, are filled from the replicated event log. Not thread-safe.
 */
final class EventFeed {
    /** The limit on buffered out-of-order events. Further events are dropped and later read from the log. */
    private static final int BUFFERED_EVENTS_MAX = 10_000;

    /** The estimated memory overhead of one entry. */
    private static final int ENTRY_OVERHEAD_BYTES = 150;

    /** Queries the replicas. The response arrives through {@link #onPage}. */
    interface Reader {
        void read(TreeRequest request);
    }

    private final Reader reader;

    private final TreeMap<Bytes, Bytes> entries = new TreeMap<>();
    private final TreeMap<Long, TreeEvent> bufferedEvents = new TreeMap<>();
    /** The estimated memory use of {@link #entries}. */
    private long entryBytes;

    private boolean started;
    private boolean queryInFlight;

    /** Whether the last query failed and must be retried. */
    private boolean queryFailed;

    private boolean loadingEntries;
    private boolean loaded;

    /** The zxid of the last delivered event. During the initial load, it is the zxid of the oldest page. */
    private long deliveredZxid;

    /** The highest zxid that is known to exist. */
    private long highestKnownZxid;

    private LogEventAssembler pages = new LogEventAssembler(0);

    EventFeed(Reader reader) {
        this.reader = reader;
    }

    /** Starts loading the tree. After a restart, the caller must discard all earlier entries and events. */
    void start() {
        entries.clear();
        entryBytes = 0;
        bufferedEvents.clear();
        started = true;
        loadingEntries = true;
        loaded = false;
        deliveredZxid = Long.MAX_VALUE;
        highestKnownZxid = 0;
        query(new TreeRequest.Entries(Bytes.EMPTY));
    }

    boolean isStarted() {
        return started;
    }

    /** Returns whether the entries form a consistent state, to which all events delivered from now on apply. */
    boolean isLoaded() {
        return loaded;
    }

    /** Returns the estimated memory use of the entries that have not been taken yet. */
    long entryBytes() {
        return entryBytes;
    }

    long deliveredZxid() {
        return deliveredZxid;
    }

    /** Removes and returns the loaded entries, which reflect the state at {@link #deliveredZxid}. */
    Collection<StateView.Entry> takeEntries() {
        List<StateView.Entry> taken = new ArrayList<>(entries.size());
        entries.forEach((key, value) -> taken.add(new StateView.Entry(key, value)));
        entries.clear();
        entryBytes = 0;
        return taken;
    }

    /** Buffers the events from the result of one of this front end's operations. */
    void onWriteResult(TreeResult.WriteResult written) {
        highestKnownZxid = Math.max(highestKnownZxid, written.zxid());
        if (bufferedEvents.size() < BUFFERED_EVENTS_MAX) {
            written.events().forEach(event -> bufferedEvents.put(event.zxid(), event));
        }
    }

    /** Records that a zxid exists, so that {@link #next} fetches the events up to it. */
    void observeZxid(long zxid) {
        highestKnownZxid = Math.max(highestKnownZxid, zxid);
    }

    /** Checks for writes of other front ends, or retries a failed query. */
    void poll() {
        if (queryFailed && loadingEntries) {
            start();
        } else if (queryFailed || (loaded && !queryInFlight)) {
            readLog();
        }
    }

    /**
     * Processes the response to a query.
     *
     * @return false if the log no longer contains the next event, in which case the caller must reload the tree
     */
    boolean onPage(TreeResult.Page page) {
        queryInFlight = false;
        highestKnownZxid = Math.max(highestKnownZxid, page.zxid());
        if (loadingEntries) {
            addEntries(page);
            return true;
        }
        if (page.oldestZxid() > deliveredZxid + 1) {
            return false;
        }
        for (TreeEvent event : pages.addPage(page)) {
            bufferedEvents.put(event.zxid(), event);
        }
        if (page.more()) {
            query(pages.nextRequest());
        }
        return true;
    }

    private void addEntries(TreeResult.Page page) {
        deliveredZxid = Math.min(deliveredZxid, page.zxid());
        for (StateView.Entry entry : page.entries()) {
            if (TreeMirror.isMirrored(entry.key())) {
                entries.put(entry.key(), entry.value());
                entryBytes += ENTRY_OVERHEAD_BYTES
                        + entry.key().size()
                        + entry.value().size();
            }
        }
        if (page.more()) {
            Bytes last = page.entries().get(page.entries().size() - 1).key();
            query(new TreeRequest.Entries(last.concat(Bytes.wrap(new byte[1]))));
        } else {
            loadingEntries = false;
        }
    }

    /** Records that the query failed. The next {@link #poll} retries it. */
    void onQueryFailed() {
        queryFailed = true;
    }

    boolean hasQueryFailed() {
        return queryFailed;
    }

    /** Returns the next event if it is available. If it exists but is missing here, starts reading the log. */
    Optional<TreeEvent> next() {
        if (!started || loadingEntries) {
            return Optional.empty();
        }
        while (!bufferedEvents.isEmpty() && bufferedEvents.firstKey() <= deliveredZxid + 1) {
            TreeEvent event = bufferedEvents.pollFirstEntry().getValue();
            if (event.zxid() <= deliveredZxid) {
                continue;
            }
            deliveredZxid++;
            if (loaded) {
                return Optional.of(event);
            }
            event.changes().forEach(this::apply);
        }
        if (deliveredZxid >= highestKnownZxid) {
            loaded = true;
        } else if (!queryInFlight) {
            readLog();
        }
        return Optional.empty();
    }

    private void readLog() {
        pages = new LogEventAssembler(deliveredZxid);
        query(pages.nextRequest());
    }

    private void apply(TreeEvent.Change change) {
        if (change.value().isPresent()) {
            entries.put(change.key(), change.value().get());
        } else {
            entries.remove(change.key());
        }
    }

    private void query(TreeRequest request) {
        queryInFlight = true;
        queryFailed = false;
        reader.read(request);
    }
}
