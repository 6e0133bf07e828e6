package io.pbft.etcd.core;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Watch.Event;
import io.pbft.etcd.api.Watch.EventType;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.HistoryPosition;
import io.pbft.etcd.codec.KeyChange;
import io.pbft.etcd.codec.Result;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/** Reads the events of at least one complete revision from the cluster's history. Not thread-safe. */
final class ChangeReader {
    /** The events of one revision, in order. */
    record RevisionEvents(long revision, List<Event> events) {}

    /** Receives the outcome of a read. */
    interface Listener {
        /** Receives all events from the first requested revision up to and including {@code lastRevision}. */
        void onEvents(List<RevisionEvents> revisions, long lastRevision);

        /** Reports that a compaction has removed the first requested revision. */
        void onCompacted(long compactRevision);

        void onFailure(EtcdException error);
    }

    private final CallDispatcher dispatcher;
    private final Call.ReadChanges firstCall;
    private final Predicate<Bytes> keyFilter;
    private final ResponseMemory.Reservation reservation;
    private final Listener listener;
    private final LargeValues largeValues = new LargeValues();
    private final List<Result.Change> changes = new ArrayList<>();
    private long nextPosition;

    private ChangeReader(
            CallDispatcher dispatcher,
            Call.ReadChanges firstCall,
            Predicate<Bytes> keyFilter,
            ResponseMemory.Reservation reservation,
            Listener listener) {
        this.dispatcher = dispatcher;
        this.firstCall = firstCall;
        this.keyFilter = keyFilter;
        this.reservation = reservation;
        this.listener = listener;
        this.nextPosition = firstCall.fromPosition();
    }

    /**
     * Starts a read. {@code log} must start at the first position of a revision.
     *
     * @param wanted selects keys within the range of {@code log}. Changes of other keys are discarded on arrival
     */
    static void read(
            CallDispatcher dispatcher,
            Call.ReadChanges log,
            Predicate<Bytes> wanted,
            ResponseMemory.Reservation claim,
            Listener listener) {
        new ChangeReader(dispatcher, log, wanted, claim, listener).readNext();
    }

    private void readNext() {
        Call call = largeValues.nextReadCall();
        if (call == null
                && HistoryPosition.revision(nextPosition) == HistoryPosition.revision(firstCall.fromPosition())) {
            call = new Call.ReadChanges(
                    firstCall.range(), nextPosition, firstCall.lastRevision(), firstCall.withPrevious());
        }
        if (call == null) {
            reservation.release();
            listener.onEvents(groupByRevision(), HistoryPosition.revision(nextPosition) - 1);
        } else {
            dispatcher.readHistory(call, Callback.of(this::onResult, this::fail));
        }
    }

    private void onResult(Result result) {
        if (result instanceof Result.Compacted compacted) {
            reservation.release();
            listener.onCompacted(compacted.compactRevision());
            return;
        }
        try {
            if (result instanceof Result.ValuePart part) {
                largeValues.accept(part);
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
        nextPosition = page.nextPosition();
        long lastRevision = Math.max(
                HistoryPosition.revision(firstCall.fromPosition()), HistoryPosition.revision(nextPosition) - 1);
        for (Result.Change change : page.changes()) {
            long revision = change.item().revision();
            if (revision <= lastRevision && keyFilter.test(change.item().key())) {
                reserveAndFetchValue(change.item(), revision);
                if (change.previous() != null) {
                    reserveAndFetchValue(change.previous(), revision - 1);
                }
                changes.add(change);
            }
        }
    }

    private void reserveAndFetchValue(KeyChange item, long revision) {
        reservation.add(item);
        largeValues.scheduleRead(item, HistoryPosition.afterRevision(revision));
    }

    private void fail(EtcdException error) {
        reservation.release();
        listener.onFailure(error);
    }

    private List<RevisionEvents> groupByRevision() {
        List<RevisionEvents> revisions = new ArrayList<>();
        RevisionEvents current = null;
        for (Result.Change change : changes) {
            KeyChange item = change.item();
            if (current == null || current.revision() != item.revision()) {
                current = new RevisionEvents(item.revision(), new ArrayList<>(1));
                revisions.add(current);
            }
            current.events()
                    .add(new Event(
                            item.isDelete() ? EventType.DELETE : EventType.PUT,
                            largeValues.toKeyValue(item),
                            change.previous() == null ? null : largeValues.toKeyValue(change.previous())));
        }
        return revisions;
    }
}
