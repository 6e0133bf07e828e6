package io.pbft.etcd.core;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Watch.Event;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.HistoryPosition;
import io.pbft.etcd.codec.KeyRange;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Reads the cluster's history for the watchers that are behind, on all streams together. Each page serves every watcher
 * whose next revision it contains, so a thousand watchers need about as many pages as one watcher of all their keys.
 * Only one read is in flight, so the reads of the {@link WatchFeed} never wait in a queue behind these. Not thread-safe.
 */
final class WatcherCatchUp {
    private static final Comparator<Watcher> OLDEST_FIRST = Comparator.comparingLong(watcher -> watcher.nextRevision);

    /**
     * Successive reads start at the first watcher in each of these orders. The oldest watchers thereby join newer ones,
     * an almost synced watcher does not wait for a long scan, and no watcher starves while new ones keep arriving.
     */
    private static final List<Comparator<Watcher>> READ_ORDERS = List.of(
            OLDEST_FIRST,
            OLDEST_FIRST.reversed(),
            Comparator.<Watcher>comparingLong(watcher -> watcher.lastServedReadCount)
                    .thenComparing(OLDEST_FIRST));

    private final CallDispatcher dispatcher;
    private final ResponseMemory memory;
    private final WatchFeed feed;

    /** The watchers in the state {@code READING_HISTORY}, and those that have been closed since the last read. */
    private final List<Watcher> waitingWatchers = new ArrayList<>();

    /** The watchers that may share a read. It halves while their events together are too large for one response. */
    private int watchersPerReadMax = Integer.MAX_VALUE;

    private long readCount;
    private boolean readInFlight;
    private long retryAtMillis = Long.MIN_VALUE;

    WatcherCatchUp(CallDispatcher dispatcher, ResponseMemory memory, WatchFeed feed) {
        this.dispatcher = dispatcher;
        this.memory = memory;
        this.feed = feed;
    }

    /** Takes over a watcher that needs a revision up to the head, until {@link WatchStream#resumeAfterCatchUp} returns it. */
    void add(Watcher watcher) {
        watcher.state = Watcher.State.READING_HISTORY;
        watcher.lastServedReadCount = readCount;
        waitingWatchers.add(watcher);
    }

    /** Starts the next read if one is due. */
    void startReadIfDue() {
        if (readInFlight || waitingWatchers.isEmpty() || dispatcher.nowMillis() < retryAtMillis) {
            return;
        }
        for (Watcher watcher : waitingWatchers) {
            if (watcher.state == Watcher.State.READING_HISTORY && watcher.stream.isFull()) {
                watcher.stream.resumeAfterCatchUp(watcher);
            }
        }
        removeClosedWatchers();
        if (!waitingWatchers.isEmpty()) {
            read(Collections.min(waitingWatchers, READ_ORDERS.get((int) (readCount++ % READ_ORDERS.size())))
                    .nextRevision);
        }
    }

    private void removeClosedWatchers() {
        waitingWatchers.removeIf(watcher -> watcher.state != Watcher.State.READING_HISTORY);
    }

    private void read(long first) {
        waitingWatchers.sort(Comparator.comparing(watcher -> watcher.range.from()));
        List<Watcher> group = waitingWatchers.stream()
                .filter(watcher -> watchersPerReadMax == Integer.MAX_VALUE
                        ? watcher.nextRevision >= first
                        : watcher.nextRevision == first)
                .limit(watchersPerReadMax)
                .toList();
        KeyRangeUnion keys =
                new KeyRangeUnion(group.stream().map(watcher -> watcher.range).toList());
        boolean previous = group.stream().anyMatch(watcher -> watcher.wantsPrevKv);
        readInFlight = true;
        Call.ReadChanges log =
                new Call.ReadChanges(keys.bounds(), HistoryPosition.of(first, 0), feed.headRevision(), previous);
        ChangeReader.read(dispatcher, log, keys::contains, memory.newReservation(), new GroupReadListener(group));
    }

    /** The events of a page, indexed by key so that each watcher pays only for its own events. */
    private static final class Page {
        private final List<Event> events = new ArrayList<>();
        private final TreeMap<Bytes, List<Integer>> eventIndexesByKey = new TreeMap<>();

        Page(List<ChangeReader.RevisionEvents> revisions) {
            revisions.forEach(revision -> events.addAll(revision.events()));
            for (int i = 0; i < events.size(); i++) {
                eventIndexesByKey
                        .computeIfAbsent(events.get(i).kv().key(), key -> new ArrayList<>(1))
                        .add(i);
            }
        }

        private SortedMap<Bytes, List<Integer>> indexesInRange(KeyRange range) {
            return range.to().isEmpty()
                    ? eventIndexesByKey.tailMap(range.from())
                    : eventIndexesByKey.subMap(range.from(), range.to());
        }

        boolean hasEventsFor(Watcher watcher) {
            return !indexesInRange(watcher.range).isEmpty();
        }

        List<Event> select(Watcher watcher) {
            List<Event> selected = new ArrayList<>();
            watcher.selectEvents(
                    indexesInRange(watcher.range).values().stream()
                            .flatMap(List::stream)
                            .sorted()
                            .map(events::get)
                            .filter(event -> event.kv().modRevision() >= watcher.nextRevision)
                            .toList(),
                    selected);
            return selected;
        }
    }

    /** A read that starts at or before the next revision of each watcher in its group. */
    private final class GroupReadListener implements ChangeReader.Listener {
        private final List<Watcher> group;

        GroupReadListener(List<Watcher> group) {
            this.group = group;
        }

        /** Ends the read, and returns the open watchers that need a revision up to {@code lastRevision}. */
        private List<Watcher> end(long lastRevision) {
            readInFlight = false;
            watchersPerReadMax = Integer.MAX_VALUE;
            return group.stream()
                    .filter(watcher ->
                            watcher.state == Watcher.State.READING_HISTORY && watcher.nextRevision <= lastRevision)
                    .toList();
        }

        @Override
        public void onEvents(List<ChangeReader.RevisionEvents> revisions, long lastRevision) {
            Page page = new Page(revisions);
            for (Watcher watcher : end(lastRevision)) {
                boolean concerned = page.hasEventsFor(watcher);
                if (!concerned || !watcher.stream.isFull()) {
                    watcher.stream.sendUpTo(watcher, lastRevision, concerned ? page.select(watcher) : List.of());
                    watcher.lastServedReadCount = readCount;
                }
                if (watcher.nextRevision > feed.headRevision() || feed.isBuffered(watcher.nextRevision)) {
                    watcher.stream.resumeAfterCatchUp(watcher);
                }
            }
            removeClosedWatchers();
        }

        @Override
        public void onCompacted(long compactRevision) {
            end(compactRevision - 1).forEach(watcher -> watcher.stream.cancelCompacted(watcher, compactRevision));
        }

        @Override
        public void onFailure(EtcdException error) {
            List<Watcher> open = end(Long.MAX_VALUE);
            if (error.error() != EtcdError.RESPONSE_TOO_LARGE) {
                retryAtMillis = dispatcher.nowMillis() + WatchFeed.RETRY_MILLIS;
            } else if (group.size() > 1) {
                watchersPerReadMax = group.size() / 2;
            } else {
                open.forEach(watcher -> watcher.stream.cancelTooLarge(watcher));
            }
        }
    }
}
