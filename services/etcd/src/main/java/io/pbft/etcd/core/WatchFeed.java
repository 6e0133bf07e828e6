package io.pbft.etcd.core;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Watch.Event;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.etcd.codec.Position;
import io.pbft.etcd.core.ChangeReader.Events;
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

    private final Dispatcher dispatcher;
    private final ResponseHeaders headers;
    private final ResponseMemory memory;
    private final long bufferBytesMax;
    private final Map<Bytes, Set<Watcher>> keyWatchers = new TreeMap<>();
    private final Set<Watcher> rangeWatchers = new TreeSet<>(BY_NUMBER);

    /** The events of consecutive revisions up to {@link #headRevision}. */
    private final TreeMap<Long, List<Event>> buffer = new TreeMap<>();

    private long bufferBytes;
    private long headRevision;
    private boolean readInFlight;
    private long retryMillis = Long.MIN_VALUE;

    WatchFeed(Dispatcher dispatcher, ResponseHeaders headers, ResponseMemory memory, long bufferBytesMax) {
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
        return buffer.containsKey(revision);
    }

    /** Returns the revisions from a {@linkplain #isBuffered buffered} revision to the head. */
    Collection<Map.Entry<Long, List<Event>>> eventsSince(long revision) {
        return buffer.tailMap(revision).entrySet();
    }

    /** Starts delivering to a watcher that needs no event up to the head. */
    void add(Watcher watcher) {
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
    void advance(boolean watched) {
        if (headRevision == headers.latestRevision() || readInFlight) {
            return;
        }
        if (!watched) {
            skipTo(headers.latestRevision());
        } else if (dispatcher.nowMillis() >= retryMillis) {
            readInFlight = true;
            Call.ReadChanges log =
                    new Call.ReadChanges(KeyRange.ALL, Position.after(headRevision), headers.latestRevision(), true);
            ChangeReader.read(dispatcher, log, key -> true, memory.newReservation(bufferBytesMax), new Read());
        }
    }

    /** Moves the head without reading. {@link WatcherCatchUp} then reads only the watched keys of those revisions. */
    private void skipTo(long revision) {
        List<Watcher> synced = new ArrayList<>(rangeWatchers);
        keyWatchers.values().forEach(synced::addAll);
        synced.forEach(watcher -> watcher.stream.markUnsynced(watcher, headRevision + 1));
        buffer.clear();
        bufferBytes = 0;
        headRevision = revision;
    }

    private void deliver(Events revision) {
        Map<Watcher, List<Event>> matches = new TreeMap<>(BY_NUMBER);
        for (Event event : revision.events()) {
            Bytes key = event.kv().key();
            Set<Watcher> ofKey = keyWatchers.get(key);
            if (ofKey != null) {
                ofKey.forEach(watcher -> match(matches, watcher, event));
            }
            for (Watcher watcher : rangeWatchers) {
                if (watcher.range.contains(key)) {
                    match(matches, watcher, event);
                }
            }
        }
        headRevision = revision.revision();
        matches.forEach((watcher, events) -> watcher.stream.deliver(watcher, revision.revision(), events));
        buffer.put(headRevision, revision.events());
        bufferBytes += Watcher.size(revision.events());
        while (bufferBytes > bufferBytesMax) {
            bufferBytes -= Watcher.size(buffer.pollFirstEntry().getValue());
        }
    }

    private static void match(Map<Watcher, List<Event>> matches, Watcher watcher, Event event) {
        matches.computeIfAbsent(watcher, key -> new ArrayList<>(1)).add(event);
    }

    private final class Read implements ChangeReader.Listener {
        @Override
        public void read(List<Events> revisions, long lastRevision) {
            readInFlight = false;
            revisions.forEach(WatchFeed.this::deliver);
            headRevision = lastRevision;
        }

        @Override
        public void compacted(long compactRevision) {
            readInFlight = false;
            skipTo(headers.latestRevision());
        }

        @Override
        public void failed(EtcdException error) {
            readInFlight = false;
            if (error.error() == EtcdError.RESPONSE_TOO_LARGE) {
                skipTo(headers.latestRevision());
            } else {
                retryMillis = dispatcher.nowMillis() + RETRY_MILLIS;
            }
        }
    }
}
