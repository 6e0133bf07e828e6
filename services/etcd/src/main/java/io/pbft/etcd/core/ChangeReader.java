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
final class ChangeReader {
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
    private final Call.ReadChanges firstCall;
    private final Predicate<Bytes> keyFilter;
    private final ResponseMemory.Reservation reservation;
    private final Listener listener;
    private final LargeValues values = new LargeValues();
    private final List<Result.Change> changes = new ArrayList<>();
    private long next;

    private ChangeReader(
            Dispatcher dispatcher,
            Call.ReadChanges firstCall,
            Predicate<Bytes> keyFilter,
            ResponseMemory.Reservation reservation,
            Listener listener) {
        this.dispatcher = dispatcher;
        this.firstCall = firstCall;
        this.keyFilter = keyFilter;
        this.reservation = reservation;
        this.listener = listener;
        this.next = firstCall.from();
    }

    /**
     * Starts a read. {@code log} must start at the first position of a revision.
     *
     * @param wanted selects keys within the range of {@code log}. Changes of other keys are discarded on arrival
     */
    static void read(
            Dispatcher dispatcher,
            Call.ReadChanges log,
            Predicate<Bytes> wanted,
            ResponseMemory.Reservation claim,
            Listener listener) {
        new ChangeReader(dispatcher, log, wanted, claim, listener).readNext();
    }

    private void readNext() {
        Call call = values.next();
        if (call == null && Position.revision(next) == Position.revision(firstCall.from())) {
            call = new Call.ReadChanges(firstCall.range(), next, firstCall.lastRevision(), firstCall.withPrevious());
        }
        if (call == null) {
            reservation.release();
            listener.read(group(), Position.revision(next) - 1);
        } else {
            dispatcher.readHistory(call, Callback.of(this::onResult, this::fail));
        }
    }

    private void onResult(Result result) {
        if (result instanceof Result.Compacted gone) {
            reservation.release();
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
        readNext();
    }

    /** Keeps a page, except for an incomplete revision after the first. The next read starts at that revision. */
    private void accept(Result.Changes page) {
        next = page.next();
        long lastRevision = Math.max(Position.revision(firstCall.from()), Position.revision(next) - 1);
        for (Result.Change change : page.changes()) {
            long revision = change.item().revision();
            if (revision <= lastRevision && keyFilter.test(change.item().key())) {
                require(change.item(), revision);
                if (change.previous() != null) {
                    require(change.previous(), revision - 1);
                }
                changes.add(change);
            }
        }
    }

    private void require(Item item, long revision) {
        reservation.add(item);
        values.require(item, Position.after(revision));
    }

    private void fail(EtcdException error) {
        reservation.release();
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
