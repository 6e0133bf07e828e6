package io.pbft.etcd.core;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Watch.Event;
import io.pbft.etcd.api.Watch.EventType;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.Item;
import io.pbft.etcd.codec.Position;
import io.pbft.etcd.codec.Result;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/** Reads the events of at least one complete revision from the cluster's history. Not thread-safe. */
final class LogReader {
    /** The events of one revision, in order. */
    record Events(long revision, List<Event> events) {}

    /** Receives the outcome of a read. */
    interface Listener {
        /** Receives all events from the first requested revision up to and including {@code lastRevision}. */
        void read(List<Events> revisions, long lastRevision);

        /** Reports that a compaction has removed the first requested revision. */
        void compacted(long compactRevision);

        void failed(EtcdException error);
    }

    private final Dispatcher dispatcher;
    private final Call.Log first;
    private final Predicate<Bytes> wanted;
    private final Memory.Claim claim;
    private final Listener listener;
    private final LargeValues values = new LargeValues();
    private final List<Result.Change> changes = new ArrayList<>();
    private long next;

    private LogReader(
            Dispatcher dispatcher, Call.Log first, Predicate<Bytes> wanted, Memory.Claim claim, Listener listener) {
        this.dispatcher = dispatcher;
        this.first = first;
        this.wanted = wanted;
        this.claim = claim;
        this.listener = listener;
        this.next = first.from();
    }

    /**
     * Starts a read. {@code log} must start at the first position of a revision.
     *
     * @param wanted selects keys within the range of {@code log}. Changes of other keys are discarded on arrival
     */
    static void read(
            Dispatcher dispatcher, Call.Log log, Predicate<Bytes> wanted, Memory.Claim claim, Listener listener) {
        new LogReader(dispatcher, log, wanted, claim, listener).proceed();
    }

    private void proceed() {
        Call call = values.next();
        if (call == null && Position.revision(next) == Position.revision(first.from())) {
            call = new Call.Log(first.range(), next, first.lastRevision(), first.previous());
        }
        if (call == null) {
            claim.release();
            listener.read(group(), Position.revision(next) - 1);
        } else {
            dispatcher.readPast(call, Callback.of(this::received, this::fail));
        }
    }

    private void received(Result result) {
        if (result instanceof Result.Gone gone) {
            claim.release();
            listener.compacted(gone.compactRevision());
            return;
        }
        try {
            if (result instanceof Result.ValuePart part) {
                values.accept(part);
            } else {
                accept((Result.Changes) result);
            }
        } catch (EtcdException e) {
            fail(e);
            return;
        }
        proceed();
    }

    /** Keeps a page, except for an incomplete revision after the first. The next read starts at that revision. */
    private void accept(Result.Changes page) {
        next = page.next();
        long lastRevision = Math.max(Position.revision(first.from()), Position.revision(next) - 1);
        for (Result.Change change : page.changes()) {
            long revision = change.item().revision();
            if (revision <= lastRevision && wanted.test(change.item().key())) {
                require(change.item(), revision);
                if (change.previous() != null) {
                    require(change.previous(), revision - 1);
                }
                changes.add(change);
            }
        }
    }

    private void require(Item item, long revision) {
        claim.add(item);
        values.require(item, Position.after(revision));
    }

    private void fail(EtcdException error) {
        claim.release();
        listener.failed(error);
    }

    private List<Events> group() {
        List<Events> revisions = new ArrayList<>();
        Events current = null;
        for (Result.Change change : changes) {
            Item item = change.item();
            if (current == null || current.revision() != item.revision()) {
                current = new Events(item.revision(), new ArrayList<>(1));
                revisions.add(current);
            }
            current.events()
                    .add(new Event(
                            item.isDelete() ? EventType.DELETE : EventType.PUT,
                            values.complete(item),
                            change.previous() == null ? null : values.complete(change.previous())));
        }
        return revisions;
    }
}
