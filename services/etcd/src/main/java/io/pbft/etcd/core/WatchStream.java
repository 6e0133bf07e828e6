package io.pbft.etcd.core;

import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Watch;
import io.pbft.etcd.api.Watch.Event;
import io.pbft.etcd.api.Watch.WatchCancelRequest;
import io.pbft.etcd.api.Watch.WatchCreateRequest;
import io.pbft.etcd.api.Watch.WatchProgressRequest;
import io.pbft.etcd.api.Watch.WatchRequest;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.etcd.codec.Result;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * One watch stream. Each watcher receives its events exactly once and in order, from the {@link WatchFeed} while it is
 * synced, and from the feed's buffer or {@link WatcherCatchUp} while it is behind. A watcher falls behind if the client
 * stops acknowledging responses, so no events are ever queued for a slow client.
 *
 * <p>Progress at a revision is sent only if every watcher has been sent all its events up to that revision and none
 * after it. Clients resume from that revision, and Kubernetes serves consistent reads from its cache based on it. Not
 * thread-safe.
 */
final class WatchStream implements Watch.Stream {
    private static final int REQUEST_OVERHEAD_BYTES = 200;

    /** A request that waits for earlier requests. */
    private static final class QueuedRequest {
        final WatchRequest request;
        final long bytes;

        /** The highest revision that the front end may have returned when the request arrived. */
        final long revisionAtArrival;

        /** For a new watcher, the state of the store at some time after the request arrived. */
        Result.@Nullable StoreStatus storeStatus;

        QueuedRequest(WatchRequest request, long revisionAtArrival) {
            this.request = request;
            this.revisionAtArrival = revisionAtArrival;
            this.bytes = REQUEST_OVERHEAD_BYTES
                    + (request instanceof WatchCreateRequest create
                            ? (long) create.key().size()
                                    + create.rangeEnd().size()
                                    + Long.BYTES * (long) create.filters().size()
                            : 0);
        }
    }

    final long streamNumber;
    private final Watches watches;
    private final WatchFeed feed;
    private final Watch.Listener listener;
    private final WatchOutput output;
    private final ArrayDeque<QueuedRequest> requests = new ArrayDeque<>();

    /** The watchers by ID. As in etcd, a watcher that a compaction has closed keeps its ID until it is canceled. */
    private final Map<Long, Watcher> watchers = new TreeMap<>();

    /** The watchers that are behind, in round-robin order. It may also contain watchers that have been closed. */
    private final ArrayDeque<Watcher> unsyncedWatchers = new ArrayDeque<>();

    private long queuedRequestBytes;
    private int openWatcherCount;
    private int catchUpWatcherCount;
    private long nextWatchId;
    private long pendingProgressCount;

    /** Progress is reported only at or after this revision. */
    private long minProgressRevision;

    private long nextProgressMillis;
    private boolean closed;

    WatchStream(long streamNumber, Watches watches, Watch.Listener listener) {
        this.streamNumber = streamNumber;
        this.watches = watches;
        this.feed = watches.feed;
        this.listener = listener;
        this.output = new WatchOutput(listener, watches.headers, watches.settings.watchWindowBytes());
        this.nextProgressMillis = watches.dispatcher.nowMillis() + watches.settings.progressIntervalMillis();
    }

    @Override
    public void send(WatchRequest request) {
        if (closed) {
            return;
        }
        QueuedRequest waiting = new QueuedRequest(request, watches.headers.latestRevision());
        requests.add(waiting);
        watches.markBusy(this);
        addQueuedRequestBytes(waiting.bytes);
        if (!closed && request instanceof WatchCreateRequest) {
            watches.dispatcher.call(
                    new Call.Status(),
                    Callback.of(store -> waiting.storeStatus = (Result.StoreStatus) store, this::fail));
        }
    }

    long queuedRequestBytes() {
        return queuedRequestBytes;
    }

    private void addQueuedRequestBytes(long bytes) {
        queuedRequestBytes += bytes;
        watches.addQueuedRequestBytes(bytes);
    }

    @Override
    public void acknowledge() {
        if (output.isFull() && !closed) {
            watches.markBusy(this);
        }
        output.acknowledge();
    }

    @Override
    public void close() {
        closed = true;
        watchers.values().forEach(this::discardWatcher);
        watchers.clear();
        unsyncedWatchers.clear();
        requests.clear();
        addQueuedRequestBytes(-queuedRequestBytes);
        watches.onStreamClosed(this);
    }

    void fail(EtcdException error) {
        if (!closed) {
            close();
            listener.onError(error);
        }
    }

    /** Does the work that is currently possible, and returns whether more can be done before an acknowledgment. */
    boolean processPending() {
        while (!requests.isEmpty() && !output.isFull() && tryHandleRequest(requests.element())) {
            addQueuedRequestBytes(-requests.remove().bytes);
        }
        catchUp();
        if (openWatcherCount == 0) {
            pendingProgressCount = 0;
        }
        boolean synced =
                unsyncedWatchers.isEmpty() && catchUpWatcherCount == 0 && feed.headRevision() >= minProgressRevision;
        if (synced
                && pendingProgressCount > 0
                && watchers.values().stream().anyMatch(w -> w.startsAfter(feed.headRevision()))) {
            // The client would resume that watcher before its start revision.
            pendingProgressCount = 0;
        }
        for (; synced && pendingProgressCount > 0 && !output.isFull(); pendingProgressCount--) {
            output.sendProgress(WatchOutput.NO_WATCHER, feed.headRevision());
        }
        return !output.isFull() && (!requests.isEmpty() || !unsyncedWatchers.isEmpty() || pendingProgressCount > 0);
    }

    /** Handles a request, or returns false if it has to wait. */
    private boolean tryHandleRequest(QueuedRequest waiting) {
        switch (waiting.request) {
            case WatchCreateRequest create -> {
                if (waiting.storeStatus == null) {
                    return false;
                }
                createWatcher(create, waiting.storeStatus);
            }
            case WatchCancelRequest(long watchId) -> {
                // Deliver the events of the writes that completed before the cancellation first, as etcd usually does.
                if (feed.headRevision() < waiting.revisionAtArrival) {
                    return false;
                }
                Watcher watcher = watchers.remove(watchId);
                if (watcher != null) {
                    discardWatcher(watcher);
                    output.sendCanceled(watcher.id, "");
                }
            }
            case WatchProgressRequest _ -> requestProgress(waiting.revisionAtArrival);
            // An embedding application can pass null, and an exception here would stop the whole front end.
            case null -> requestProgress(waiting.revisionAtArrival);
        }
        return true;
    }

    private void requestProgress(long revision) {
        if (openWatcherCount > 0) {
            pendingProgressCount++;
            minProgressRevision = Math.max(minProgressRevision, revision);
        }
    }

    private void createWatcher(WatchCreateRequest request, Result.StoreStatus store) {
        String rejection = rejectionReason(request);
        if (rejection != null) {
            output.sendRejected(store.revision(), rejection);
            return;
        }
        long id = request.watchId() != 0 ? request.watchId() : unusedId();
        output.sendCreated(id, store.revision());
        Watcher watcher = new Watcher(watches.countNewWatcher(), id, this, request, store);
        watchers.put(id, watcher);
        watches.addWatcherBytes(watcher.memoryBytes());
        openWatcherCount++;
        minProgressRevision = Math.max(minProgressRevision, store.revision());
        if (request.startRevision() != 0 && request.startRevision() < store.compactRevision()) {
            cancelCompacted(watcher, store.compactRevision());
        } else {
            syncOrQueueWatcher(watcher);
        }
    }

    private long unusedId() {
        while (watchers.containsKey(nextWatchId)) {
            nextWatchId++;
        }
        return nextWatchId++;
    }

    /** Returns why a watcher cannot be created, or null if it can. All but the last text are etcd's. */
    private @Nullable String rejectionReason(WatchCreateRequest request) {
        if (request.startRevision() < 0) {
            return EtcdError.COMPACTED.text();
        }
        KeyRange range = Watcher.range(request);
        if (!request.rangeEnd().isEmpty() && !range.endsAfter(range.from())) {
            return "mvcc: watcher range is empty";
        }
        if (request.watchId() != 0 && watchers.containsKey(request.watchId())) {
            return "mvcc: duplicate watch ID provided on the WatchStream";
        }
        return watches.isWatcherMemoryFull()
                ? "pbft: this front end has too many watchers; start another front end"
                : null;
    }

    /** Closes a watcher that is being removed from {@link #watchers}. */
    private void discardWatcher(Watcher watcher) {
        closeWatcher(watcher);
        watches.addWatcherBytes(-watcher.memoryBytes());
    }

    private void closeWatcher(Watcher watcher) {
        if (watcher.state == Watcher.State.READING_HISTORY) {
            catchUpWatcherCount--;
        }
        if (watcher.state != Watcher.State.CLOSED) {
            watcher.state = Watcher.State.CLOSED;
            feed.remove(watcher);
            openWatcherCount--;
            watches.decrementWatcherCount();
        }
    }

    /** Receives a new revision for a synced watcher. */
    void deliver(Watcher watcher, long revision, List<Event> events) {
        if (revision < watcher.nextRevision) {
            return;
        }
        List<Event> selected = new ArrayList<>(events.size());
        watcher.selectEvents(events, selected);
        if (!selected.isEmpty() && output.isFull()) {
            markUnsynced(watcher, revision);
        } else if (!selected.isEmpty()) {
            output.sendEvents(watcher, revision, selected);
        }
    }

    /** Makes a synced watcher catch up, starting at {@code revision}. */
    void markUnsynced(Watcher watcher, long revision) {
        feed.remove(watcher);
        watcher.state = Watcher.State.BEHIND;
        watcher.nextRevision = Math.max(watcher.nextRevision, revision);
        unsyncedWatchers.add(watcher);
        watches.markBusy(this);
    }

    /** Hands a watcher to the feed if it has reached the head, and otherwise queues it for catching up. */
    private void syncOrQueueWatcher(Watcher watcher) {
        if (watcher.state == Watcher.State.BEHIND && watcher.nextRevision > feed.headRevision()) {
            feed.addSyncedWatcher(watcher);
        } else if (watcher.state == Watcher.State.BEHIND) {
            unsyncedWatchers.add(watcher);
            watches.markBusy(this);
        }
    }

    /** Returns whether the client has to acknowledge responses before it receives further events. */
    boolean isFull() {
        return output.isFull();
    }

    /** Receives a watcher back from {@link WatcherCatchUp}. */
    void resumeAfterCatchUp(Watcher watcher) {
        catchUpWatcherCount--;
        watcher.state = Watcher.State.BEHIND;
        syncOrQueueWatcher(watcher);
    }

    void cancelCompacted(Watcher watcher, long compactRevision) {
        closeWatcher(watcher);
        output.sendCompacted(watcher.id, compactRevision);
    }

    void cancelTooLarge(Watcher watcher) {
        closeWatcher(watcher);
        output.sendCanceled(
                watcher.id, "pbft: the events of revision " + watcher.nextRevision + " are too large to send");
    }

    private void catchUp() {
        while (!unsyncedWatchers.isEmpty() && !output.isFull()) {
            Watcher watcher = unsyncedWatchers.remove();
            if (watcher.state == Watcher.State.CLOSED) {
                continue;
            }
            if (watcher.nextRevision > feed.headRevision()) {
                syncOrQueueWatcher(watcher);
            } else if (feed.isBuffered(watcher.nextRevision) && watches.roundEventsLeft > 0) {
                sendBuffered(watcher);
                syncOrQueueWatcher(watcher);
            } else {
                catchUpWatcherCount++;
                watches.catchUp.add(watcher);
            }
        }
    }

    private void sendBuffered(Watcher watcher) {
        List<Event> selected = new ArrayList<>();
        long space = output.remainingBytes();
        long last = 0;
        for (Map.Entry<Long, List<Event>> revision : feed.eventsSince(watcher.nextRevision)) {
            int before = selected.size();
            watcher.selectEvents(revision.getValue(), selected);
            space -= Watcher.estimateBytes(selected.subList(before, selected.size()));
            watches.roundEventsLeft -= revision.getValue().size();
            last = revision.getKey();
            if (space <= 0) {
                break;
            }
        }
        sendUpTo(watcher, last, selected);
    }

    /** Sends all events that a watcher needs up to and including a revision. */
    void sendUpTo(Watcher watcher, long lastRevision, List<Event> selected) {
        if (!selected.isEmpty()) {
            output.sendEvents(watcher, lastRevision, selected);
        }
        watcher.nextRevision = lastRevision + 1;
    }

    /** Reports the current revision to the watchers that have requested it and have been idle for one interval. */
    void sendPeriodicProgress() {
        if (watches.dispatcher.nowMillis() < nextProgressMillis) {
            return;
        }
        nextProgressMillis = watches.dispatcher.nowMillis() + watches.settings.progressIntervalMillis();
        for (Watcher watcher : watchers.values()) {
            boolean synced = watcher.state == Watcher.State.SYNCED
                    && feed.headRevision() >= watcher.createdRevision
                    && !watcher.startsAfter(feed.headRevision());
            if (watcher.progressNotify && watcher.idle && synced && !output.isFull()) {
                output.sendProgress(watcher.id, feed.headRevision());
            }
            watcher.idle = true;
        }
    }
}
