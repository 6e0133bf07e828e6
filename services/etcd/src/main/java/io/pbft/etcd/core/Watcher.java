package io.pbft.etcd.core;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.KeyValue;
import io.pbft.etcd.api.Watch.Event;
import io.pbft.etcd.api.Watch.EventType;
import io.pbft.etcd.api.Watch.FilterType;
import io.pbft.etcd.api.Watch.WatchCreateRequest;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.etcd.codec.Result;
import java.util.List;

/** One watcher of a stream. Not thread-safe. */
final class Watcher {
    enum State {
        /** The watcher has been sent all its events up to the head of the {@link WatchFeed}, which delivers new ones. */
        SYNCED,
        /** The watcher needs the events from {@link Watcher#nextRevision} on, and waits in its stream's queue. */
        BEHIND,
        /** The watcher is behind, and {@link WatcherCatchUp} reads its events from the cluster. */
        READING_HISTORY,
        /** The watcher receives no more events. */
        CLOSED
    }

    private static final int OVERHEAD_BYTES = 256;

    /** Identifies the watcher within the front end. */
    final long number;

    /** Identifies the watcher within its stream. */
    final long id;

    final WatchStream stream;
    final KeyRange range;
    final boolean wantsPrevKv;
    final boolean allowsFragments;
    final boolean progressNotify;

    /** The store's revision when the watcher was created. */
    final long createdRevision;

    private final long initialCompactRevision;
    private final boolean wantsPuts;
    private final boolean wantsDeletes;

    State state = State.BEHIND;

    /** The watcher needs no event before this revision. */
    long nextRevision;

    /** The number of reads that {@link WatcherCatchUp} had started when it last served or received this watcher. */
    long lastServedReadCount;

    /** Whether no event has been sent since the last periodic progress check. */
    boolean idle = true;

    Watcher(long number, long id, WatchStream stream, WatchCreateRequest request, Result.StoreStatus store) {
        this.number = number;
        this.id = id;
        this.stream = stream;
        this.range = range(request);
        this.wantsPrevKv = request.prevKv();
        this.allowsFragments = request.fragment();
        this.progressNotify = request.progressNotify();
        this.createdRevision = store.revision();
        this.initialCompactRevision = store.compactRevision();
        this.wantsPuts = !request.filters().contains(FilterType.NOPUT);
        this.wantsDeletes = !request.filters().contains(FilterType.NODELETE);
        this.nextRevision = request.startRevision() > 0 ? request.startRevision() : store.revision() + 1;
    }

    /** Returns the watched keys. An empty key stands for the smallest valid key. */
    static KeyRange range(WatchCreateRequest request) {
        return KeyRange.of(
                request.key().isEmpty() ? KeyRange.keyPlusZeroByte(Bytes.EMPTY) : request.key(), request.rangeEnd());
    }

    /** Adds the events that this watcher has requested to {@code selected}. */
    void selectEvents(List<Event> events, List<Event> selected) {
        for (Event event : events) {
            KeyValue kv = event.kv();
            if ((event.type() == EventType.PUT ? wantsPuts : wantsDeletes) && range.contains(kv.key())) {
                boolean withPrevious = wantsPrevKv && kv.modRevision() > initialCompactRevision;
                selected.add(withPrevious || event.prevKv() == null ? event : new Event(event.type(), kv, null));
            }
        }
    }

    /** Estimates the memory of this watcher. */
    long memoryBytes() {
        return (long) OVERHEAD_BYTES + range.from().size() + range.to().size();
    }

    /** Returns whether this watcher has requested to skip a revision after {@code revision}. */
    boolean startsAfter(long revision) {
        return state != State.CLOSED && nextRevision > revision + 1;
    }

    /** Estimates the memory of an event. */
    static long estimateBytes(Event event) {
        return estimateBytes(event.kv()) + (event.prevKv() == null ? 0 : estimateBytes(event.prevKv()));
    }

    static long estimateBytes(List<Event> events) {
        long bytes = 0;
        for (Event event : events) {
            bytes += estimateBytes(event);
        }
        return bytes;
    }

    private static long estimateBytes(KeyValue kv) {
        return (long) ResponseMemory.ITEM_BYTES + kv.key().size() + kv.value().size();
    }
}
