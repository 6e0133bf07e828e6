package io.pbft.etcd.core;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Watch.Event;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.etcd.codec.Position;
import io.pbft.etcd.core.LogReader.Events;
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
final class Feed {
    /** The pause after a failed read of the history. */
    static final int RETRY_MILLIS = 100;

    private static final Comparator<Watcher> BY_NUMBER = Comparator.comparingLong(watcher -> watcher.number);

    private final Dispatcher dispatcher;
    private final Headers headers;
    private final Memory memory;
    private final long bufferBytesMax;
    private final Map<Bytes, Set<Watcher>> keyWatchers = new TreeMap<>();
    private final Set<Watcher> rangeWatchers = new TreeSet<>(BY_NUMBER);

    /** The events of consecutive revisions up to {@link #head}. */
    private final TreeMap<Long, List<Event>> buffer = new TreeMap<>();

    private long bufferBytes;
    private long head;
    private boolean reading;
    private long retryMillis = Long.MIN_VALUE;

    Feed(Dispatcher dispatcher, Headers headers, Memory memory, long bufferBytesMax) {
        this.dispatcher = dispatcher;
        this.headers = headers;
        this.memory = memory;
        this.bufferBytesMax = bufferBytesMax;
    }

    /** Returns the last revision that has been delivered. No watcher has been sent an event after it. */
    long head() {
        return head;
    }

    boolean isBuffered(long revision) {
        return buffer.containsKey(revision);
    }

    /** Returns the revisions from a {@linkplain #isBuffered buffered} revision to the head. */
    Collection<Map.Entry<Long, List<Event>>> since(long revision) {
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
        if (head == headers.latest() || reading) {
            return;
        }
        if (!watched) {
            skipTo(headers.latest());
        } else if (dispatcher.nowMillis() >= retryMillis) {
            reading = true;
            Call.Log log = new Call.Log(KeyRange.ALL, Position.after(head), headers.latest(), true);
            LogReader.read(dispatcher, log, key -> true, memory.claim(bufferBytesMax), new Read());
        }
    }

    /** Moves the head without reading. {@link CatchUp} then reads only the watched keys of those revisions. */
    private void skipTo(long revision) {
        List<Watcher> synced = new ArrayList<>(rangeWatchers);
        keyWatchers.values().forEach(synced::addAll);
        synced.forEach(watcher -> watcher.stream.fallBehind(watcher, head + 1));
        buffer.clear();
        bufferBytes = 0;
        head = revision;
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
        head = revision.revision();
        matches.forEach((watcher, events) -> watcher.stream.deliver(watcher, revision.revision(), events));
        buffer.put(head, revision.events());
        bufferBytes += Watcher.size(revision.events());
        while (bufferBytes > bufferBytesMax) {
            bufferBytes -= Watcher.size(buffer.pollFirstEntry().getValue());
        }
    }

    private static void match(Map<Watcher, List<Event>> matches, Watcher watcher, Event event) {
        matches.computeIfAbsent(watcher, key -> new ArrayList<>(1)).add(event);
    }

    private final class Read implements LogReader.Listener {
        @Override
        public void read(List<Events> revisions, long lastRevision) {
            reading = false;
            revisions.forEach(Feed.this::deliver);
            head = lastRevision;
        }

        @Override
        public void compacted(long compactRevision) {
            reading = false;
            skipTo(headers.latest());
        }

        @Override
        public void failed(EtcdException error) {
            reading = false;
            if (error.error() == EtcdError.RESPONSE_TOO_LARGE) {
                skipTo(headers.latest());
            } else {
                retryMillis = dispatcher.nowMillis() + RETRY_MILLIS;
            }
        }
    }
}
