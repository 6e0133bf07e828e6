package io.pbft.etcd.store;

import io.pbft.checkpoint.State;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.codec.HistoryPosition;
import io.pbft.etcd.codec.KeyChange;

/**
 * Compacts the history. A compaction only moves {@link StoreMetadata#compactRevision}, which makes new requests for older
 * revisions fail immediately. Heartbeats later raise {@link StoreMetadata#historyFloor} to that revision and remove the
 * history below it. The delay lets front ends finish the reads and watch events that they started before the compaction. Not
 * thread-safe.
 */
final class Compactor {
    /** The minimum delay between a compaction and the removal of its history. The maximum is twice as long. */
    static final int GRACE_MILLIS = 2_000;

    private final State state;
    private final StoreMetadata meta;
    private final CommandBudget budget;
    private final History history;
    private final KeyCountIndex index;

    Compactor(State state, StoreMetadata meta, CommandBudget budget, History history, KeyCountIndex index) {
        this.state = state;
        this.meta = meta;
        this.budget = budget;
        this.history = history;
        this.index = index;
    }

    void compact(long revision) {
        if (revision <= meta.compactRevision) {
            throw new EtcdException(EtcdError.COMPACTED);
        }
        if (revision > meta.revision) {
            throw new EtcdException(EtcdError.FUTURE_REVISION);
        }
        meta.compactRevision = revision;
    }

    /** Removes history below the floor, and returns whether the budget ended before all of it was removed. */
    boolean removeHistory() {
        raiseFloor();
        long end = HistoryPosition.afterRevision(meta.historyFloor);
        if (meta.cleanupPosition >= end) {
            return false;
        }
        History.Sequence<HistoryEntry> changes = history.changesFrom(meta.cleanupPosition);
        long last = 0;
        for (HistoryEntry next = changes.next(); next != null && next.item().position() < end; next = changes.next()) {
            if (budget.isExhausted() && next.item().position() != last) {
                meta.cleanupPosition = next.item().position();
                return true;
            }
            last = next.item().position();
            removeHistory(next);
        }
        meta.cleanupPosition = end;
        return false;
    }

    private void raiseFloor() {
        if (meta.nextHistoryFloor > meta.historyFloor && meta.clock.millis() >= meta.nextFloorMillis) {
            // The deletes at the old floor were kept for watchers, so visit that revision again.
            meta.cleanupPosition = Math.min(meta.cleanupPosition, HistoryPosition.of(meta.historyFloor, 0));
            meta.historyFloor = meta.nextHistoryFloor;
        }
        if (meta.nextHistoryFloor == meta.historyFloor && meta.compactRevision > meta.historyFloor) {
            meta.nextHistoryFloor = meta.compactRevision;
            meta.nextFloorMillis = meta.clock.millis() + GRACE_MILLIS;
        }
    }

    /** Removes the change that {@code change} replaced, and a delete itself. Changes at the floor stay for watchers. */
    private void removeHistory(HistoryEntry change) {
        HistoryEntry replaced =
                history.entryAt(change.previousPosition(), change.item().key());
        if (replaced != null && replaced.item().revision() < meta.historyFloor) {
            remove(replaced.item());
        }
        KeyChange item = change.item();
        if (item.isDelete() && item.revision() < meta.historyFloor) {
            remove(item);
            KeyChange head = history.latestChange(item.key());
            if (head != null && head.position() == item.position()) {
                state.delete(Keys.head(item.key()));
                index.onHeadRemoved(item.key());
            }
        }
    }

    private void remove(KeyChange item) {
        if (!state.delete(Keys.change(item.position()))) {
            state.delete(Keys.largeDeleteChange(item.position(), item.key()));
        }
        // A delete reads the value, but the metered state charges only for the key.
        budget.chargeEntryAccess(item.valueSize());
        for (int part = 0; part < item.partCount(); part++) {
            state.delete(Keys.valuePart(item.position(), part));
        }
        meta.usedBytes -= RevisionWriter.quotaBytes(item.key(), item.valueSize());
    }
}
