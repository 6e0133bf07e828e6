package io.pbft.client;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Place;
import io.pbft.protocol.proof.EventChain;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A {@link Follower} at work. Thread-safe. */
public final class Following implements AutoCloseable {
    /** Taken by the follower before the client's thread hears of it. */
    private static final long TAKEN_BYTES_TOLD = 256 << 10;

    private static final Logger LOG = LoggerFactory.getLogger(Following.class);

    /** What of the client's loop this needs; each of them returns at once. */
    interface Loop {
        void taken(Following following, long bytes);

        void sync(Following following, CompletableFuture<Place> seen);

        void unfollow(Following following);
    }

    /** What is to be followed. */
    record Wanted(Bytes prefix, Bytes below, Place after) {}

    private enum Kind {
        EVENTS,
        QUIET,
        SYNCED
    }

    /** Something that the follower, or who waits for it, is to be told. */
    private record Told(Kind kind, Runnable call) {}

    final Wanted wanted;
    private final Follower<Emitted> follower;
    private final Executor callbacks;
    private final Loop loop;

    @GuardedBy("queue")
    private final ArrayDeque<Told> queue = new ArrayDeque<>();

    @GuardedBy("queue")
    private boolean running;

    private volatile boolean closed;

    /** Only touched by the follower's calls, of which there is one at a time. */
    private long takenBytes;

    Following(Wanted wanted, Follower<Emitted> follower, Executor callbacks, Loop loop) {
        this.wanted = wanted;
        this.follower = follower;
        this.callbacks = callbacks;
        this.loop = loop;
    }

    /**
     * Completes, behind the follower's calls, once it has been told of everything that was finished when this was
     * called: by anybody, not by this client alone.
     *
     * @return where it stands then; fails with what {@link Follower#onEnd} is told, or with {@link ClosedException}
     */
    public CompletableFuture<Place> sync() {
        CompletableFuture<Place> seen = new CompletableFuture<>();
        loop.sync(this, seen);
        return seen;
    }

    /** Nothing more is told, but for a call that is under way. To close again does nothing. */
    @Override
    public void close() {
        closed = true;
        loop.unfollow(this);
    }

    // By the client's thread

    void events(List<Emitted> events) {
        tell(Kind.EVENTS, () -> {
            follower.onEvents(events);
            takenBytes += EventChain.bytes(events);
            if (takenBytes >= TAKEN_BYTES_TOLD) {
                loop.taken(this, takenBytes);
                takenBytes = 0;
            }
        });
    }

    void quiet(Place place, Instant asOf) {
        tell(Kind.QUIET, () -> follower.onQuiet(place, asOf));
    }

    void synced(CompletableFuture<Place> seen, Place place) {
        tell(Kind.SYNCED, () -> {
            if (closed) {
                seen.completeExceptionally(new ClosedException("nobody follows any longer"));
            } else {
                seen.complete(place);
            }
        });
    }

    void end(PbftException why) {
        tell(Kind.EVENTS, () -> {
            closed = true;
            follower.onEnd(why);
        });
    }

    private void tell(Kind kind, Runnable call) {
        synchronized (queue) {
            Told last = queue.peekLast();
            if (kind == Kind.QUIET && last != null && last.kind() == Kind.QUIET) {
                // A follower that takes its time need not hear of each moment at which nothing happened.
                queue.removeLast();
            }
            queue.add(new Told(kind, call));
            if (running) {
                return;
            }
            running = true;
        }
        try {
            callbacks.execute(this::run);
        } catch (RejectedExecutionException e) {
            LOG.debug("the executor of callbacks is shut down, and nobody follows any longer");
            close();
            run();
        }
    }

    private void run() {
        for (Told next = next(); next != null; next = next()) {
            if (closed && next.kind() != Kind.SYNCED) {
                continue;
            }
            try {
                next.call().run();
            } catch (PbftException e) {
                close();
                follower.onEnd(e);
            } catch (RuntimeException e) {
                LOG.error("a follower of events failed, and is told nothing more", e);
                close();
            }
        }
    }

    private @Nullable Told next() {
        synchronized (queue) {
            Told next = queue.poll();
            running = next != null;
            return next;
        }
    }
}
