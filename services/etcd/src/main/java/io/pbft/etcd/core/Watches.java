package io.pbft.etcd.core;

import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Watch;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.Result;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/** Holds the watch streams of a front end and the parts that they share. Not thread-safe. */
final class Watches {
    /** The buffered events that watchers may scan one by one in a round. Further watchers share a read instead. */
    static final int ROUND_EVENTS_MAX = 200_000;

    /** How often to read the revision if the cluster sends no notifications. */
    private static final int POLL_MILLIS = 50;

    /** How often to check the streams' timers for periodic progress. */
    private static final int PROGRESS_CHECK_MILLIS = 100;

    private static final Comparator<WatchStream> BY_NUMBER = Comparator.comparingLong(stream -> stream.streamNumber);

    final CallDispatcher dispatcher;
    final ResponseHeaders headers;
    final WatchFeed feed;
    final WatcherCatchUp catchUp;
    final FrontEnd.Settings settings;

    private final Set<WatchStream> streams = new TreeSet<>(BY_NUMBER);

    /**
     * The streams that have unhandled requests, watchers that are behind, or a pending progress request, and
     * that can send.
     */
    private final Set<WatchStream> busyStreams = new TreeSet<>(BY_NUMBER);

    /** The part of {@link #ROUND_EVENTS_MAX} that is left in this round. */
    long roundEventsLeft;

    private long lastNumber;
    private int watcherCount;
    private long watcherBytes;
    private long queuedRequestBytes;
    private boolean subscribed;
    private boolean pollInFlight;
    private long nextPollMillis = Long.MIN_VALUE;
    private long nextProgressCheckMillis = Long.MIN_VALUE;

    Watches(CallDispatcher dispatcher, ResponseHeaders headers, ResponseMemory memory, FrontEnd.Settings settings) {
        this.dispatcher = dispatcher;
        this.headers = headers;
        this.settings = settings;
        this.feed = new WatchFeed(dispatcher, headers, memory, settings.eventBufferBytes());
        this.catchUp = new WatcherCatchUp(dispatcher, memory, feed);
    }

    WatchStream openStream(Watch.Listener listener) {
        WatchStream stream = new WatchStream(++lastNumber, this, listener);
        streams.add(stream);
        return stream;
    }

    void onStreamClosed(WatchStream stream) {
        streams.remove(stream);
        busyStreams.remove(stream);
    }

    void markBusy(WatchStream stream) {
        busyStreams.add(stream);
    }

    boolean isWatcherMemoryFull() {
        return watcherBytes >= settings.watchBytes() / 4 * 3;
    }

    /**
     * Counts the memory of requests that wait, or releases it if the number is negative. They accumulate while a client does
     * not read responses, so the streams with the most of them end if they exceed the quarter that watchers leave.
     */
    void addQueuedRequestBytes(long bytes) {
        queuedRequestBytes += bytes;
        while (bytes > 0 && queuedRequestBytes > settings.watchBytes() / 4) {
            Collections.max(streams, Comparator.comparingLong(WatchStream::queuedRequestBytes))
                    .fail(new EtcdException(EtcdError.TOO_MANY_REQUESTS));
        }
    }

    /** Counts the memory of a watcher, or releases it if the number is negative. */
    void addWatcherBytes(long bytes) {
        watcherBytes += bytes;
    }

    /** Counts a new watcher and returns its number. */
    long countNewWatcher() {
        // Without watchers the feed has nothing to deliver, so let it skip to the latest revision first.
        feed.readNewRevisions(watcherCount > 0);
        watcherCount++;
        return ++lastNumber;
    }

    void decrementWatcherCount() {
        watcherCount--;
    }

    void setSubscribed(boolean enabled) {
        subscribed = enabled;
        if (enabled && !streams.isEmpty()) {
            // A revision may have been committed since the last poll, or since the read for a watcher that is still
            // being created.
            pollRevision();
        }
    }

    void tick() {
        long now = dispatcher.nowMillis();
        if (!subscribed && watcherCount > 0 && !pollInFlight && now >= nextPollMillis) {
            pollRevision();
        }
        if (now >= nextProgressCheckMillis) {
            nextProgressCheckMillis = now + PROGRESS_CHECK_MILLIS;
            streams.forEach(WatchStream::sendPeriodicProgress);
        }
    }

    private void pollRevision() {
        pollInFlight = true;
        nextPollMillis = dispatcher.nowMillis() + POLL_MILLIS;
        dispatcher.call(new Call.Status(), Callback.of(this::onPollResult, error -> pollInFlight = false));
    }

    private void onPollResult(Result result) {
        pollInFlight = false;
        headers.observeRevision(((Result.StoreStatus) result).revision());
    }

    /** Lets the feed, the busy streams and the watchers that are behind make progress. */
    void flush() {
        roundEventsLeft = ROUND_EVENTS_MAX;
        feed.readNewRevisions(watcherCount > 0);
        if (!busyStreams.isEmpty()) {
            for (WatchStream stream : List.copyOf(busyStreams)) {
                if (!stream.processPending()) {
                    busyStreams.remove(stream);
                }
            }
        }
        catchUp.startReadIfDue();
    }

    /** Fails every stream even if listeners throw, and then rethrows the first exception. */
    void failAll(EtcdException error) {
        Throwable first = null;
        for (WatchStream stream : List.copyOf(streams)) {
            try {
                stream.fail(error);
            } catch (RuntimeException | Error e) {
                first = first == null ? e : first;
            }
        }
        if (first instanceof RuntimeException e) {
            throw e;
        } else if (first instanceof Error e) {
            throw e;
        }
    }
}
