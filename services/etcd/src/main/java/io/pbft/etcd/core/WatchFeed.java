package io.pbft.etcd.core;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Watch.Event;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.HistoryPosition;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.etcd.core.ChangeReader.RevisionEvents;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Reads each new revision once for all watchers of the front end, and delivers it to those that are synced. It retains
 * the latest revisions in a bounded buffer, from which watchers that are slightly behind catch up. Not thread-safe.
 */
final class WatchFeed {
    /** The pause after a failed read of the history. */
    static final int RETRY_MILLIS = 100;

    private static final Comparator<Watcher> BY_NUMBER = Comparator.comparingLong(watcher -> watcher.number);

    private final CallDispatcher dispatcher;
    private final ResponseHeaders headers;
    private final ResponseMemory memory;
    private final long bufferBytesMax;
    private final Map<Bytes, Set<Watcher>> keyWatchers = new TreeMap<>();
    private final Set<Watcher> rangeWatchers = new TreeSet<>(BY_NUMBER);

    /** The events of consecutive revisions up to {@link #headRevision}. */
    private final TreeMap<Long, List<Event>> recentEvents = new TreeMap<>();

    private long bufferBytes;
    private long headRevision;
    private boolean readInFlight;
    private long retryAtMillis = Long.MIN_VALUE;

    WatchFeed(CallDispatcher dispatcher, ResponseHeaders headers, ResponseMemory memory, long bufferBytesMax) {
        this.dispatcher = dispatcher;
        this.headers = headers;
        this.memory = memory;
        this.bufferBytesMax = bufferBytesMax;
    }

    /** Returns the last revision that has been delivered. No watcher has been sent an event after it. */
    long headRevision() {
        return headRevision;
    }

    boolean isBuffered(long revision) {
        return recentEvents.containsKey(revision);
    }

    /** Returns the revisions from a {@linkplain #isBuffered buffered} revision to the head. */
    Collection<Map.Entry<Long, List<Event>>> eventsSince(long revision) {
        return recentEvents.tailMap(revision).entrySet();
    }

    /** Starts delivering to a watcher that needs no event up to the head. */
    void addSyncedWatcher(Watcher watcher) {
        watcher.state = Watcher.State.SYNCED;
        if (watcher.range.isSingleKey()) {
            keyWatchers
                    .computeIfAbsent(watcher.range.from(), key -> new TreeSet<>(BY_NUMBER))
                    .add(watcher);
        } else {
            rangeWatchers.add(watcher);
        }
    }

    void remove(Watcher watcher) {
        rangeWatchers.remove(watcher);
        Set<Watcher> ofKey = keyWatchers.get(watcher.range.from());
        if (ofKey != null && ofKey.remove(watcher) && ofKey.isEmpty()) {
            keyWatchers.remove(watcher.range.from());
        }
    }

    /** Reads the revisions after the head. Without watchers, it skips them instead. */
    void readNewRevisions(boolean watched) {
        if (headRevision == headers.latestRevision() || readInFlight) {
            return;
        }
        if (!watched) {
            skipTo(headers.latestRevision());
        } else if (dispatcher.nowMillis() >= retryAtMillis) {
            readInFlight = true;
            Call.ReadChanges log = new Call.ReadChanges(
                    KeyRange.ALL, HistoryPosition.afterRevision(headRevision), headers.latestRevision(), true);
            ChangeReader.read(dispatcher, log, key -> true, memory.newReservation(bufferBytesMax), new ReadListener());
        }
    }

    /** Moves the head without reading. {@link WatcherCatchUp} then reads only the watched keys of those revisions. */
    private void skipTo(long revision) {
        List<Watcher> synced = new ArrayList<>(rangeWatchers);
        keyWatchers.values().forEach(synced::addAll);
        synced.forEach(watcher -> watcher.stream.markUnsynced(watcher, headRevision + 1));
        recentEvents.clear();
        bufferBytes = 0;
        headRevision = revision;
    }

    private void deliver(RevisionEvents revision) {
        Map<Watcher, List<Event>> matches = new TreeMap<>(BY_NUMBER);
        for (Event event : revision.events()) {
            Bytes key = event.kv().key();
            Set<Watcher> ofKey = keyWatchers.get(key);
            if (ofKey != null) {
                ofKey.forEach(watcher -> addMatch(matches, watcher, event));
            }
            for (Watcher watcher : rangeWatchers) {
                if (watcher.range.contains(key)) {
                    addMatch(matches, watcher, event);
                }
            }
        }
        headRevision = revision.revision();
        matches.forEach((watcher, events) -> watcher.stream.deliver(watcher, revision.revision(), events));
        recentEvents.put(headRevision, revision.events());
        bufferBytes += Watcher.estimateBytes(revision.events());
        while (bufferBytes > bufferBytesMax) {
            bufferBytes -= Watcher.estimateBytes(recentEvents.pollFirstEntry().getValue());
        }
    }

    private static void addMatch(Map<Watcher, List<Event>> matches, Watcher watcher, Event event) {
        matches.computeIfAbsent(watcher, key -> new ArrayList<>(1)).add(event);
    }

    private final class ReadListener implements ChangeReader.Listener {
        @Override
        public void onEvents(List<RevisionEvents> revisions, long lastRevision) {
            readInFlight = false;
            revisions.forEach(WatchFeed.this::deliver);
            headRevision = lastRevision;
        }

        @Override
        public void onCompacted(long compactRevision) {
            readInFlight = false;
            skipTo(headers.latestRevision());
        }

        @Override
        public void onFailure(EtcdException error) {
            readInFlight = false;
            if (error.error() == EtcdError.RESPONSE_TOO_LARGE) {
                skipTo(headers.latestRevision());
            } else {
                retryAtMillis = dispatcher.nowMillis() + RETRY_MILLIS;
            }
        }
    }
}
