package io.pbft.etcd.store;

import io.pbft.checkpoint.State;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.codec.Item;
import io.pbft.etcd.codec.Position;

/**
 * Compacts the history. A compaction only moves {@link Meta#compacted}, which makes new requests for older revisions
 * fail immediately. Heartbeats later raise {@link Meta#floor} to that revision and remove the history below it. The
 * delay lets front ends finish the reads and watch events that they started before the compaction. Not thread-safe.
 */
final class Compactor {
    /** The minimum delay between a compaction and the removal of its history. The maximum is twice as long. */
    static final int GRACE_MILLIS = 2_000;

    private final State state;
    private final Meta meta;
    private final Budget budget;
    private final History history;
    private final KeyIndex index;

    Compactor(State state, Meta meta, Budget budget, History history, KeyIndex index) {
        this.state = state;
        this.meta = meta;
        this.budget = budget;
        this.history = history;
        this.index = index;
    }

    void compact(long revision) {
        if (revision <= meta.compacted) {
            throw new EtcdException(EtcdError.COMPACTED);
        }
        if (revision > meta.revision) {
            throw new EtcdException(EtcdError.FUTURE_REVISION);
        }
        meta.compacted = revision;
    }

    /** Removes history below the floor, and returns whether the budget ended before all of it was removed. */
    boolean clean() {
        raiseFloor();
        long end = Position.after(meta.floor);
        if (meta.cleaned >= end) {
            return false;
        }
        History.Sequence<Version> changes = history.changes(meta.cleaned);
        long last = 0;
        for (Version next = changes.next(); next != null && next.item().position() < end; next = changes.next()) {
            if (budget.isExhausted() && next.item().position() != last) {
                meta.cleaned = next.item().position();
                return true;
            }
            last = next.item().position();
            clean(next);
        }
        meta.cleaned = end;
        return false;
    }

    private void raiseFloor() {
        if (meta.nextFloor > meta.floor && meta.clock.millis() >= meta.nextFloorMillis) {
            // The deletes at the old floor were kept for watchers, so visit that revision again.
            meta.cleaned = Math.min(meta.cleaned, Position.of(meta.floor, 0));
            meta.floor = meta.nextFloor;
        }
        if (meta.nextFloor == meta.floor && meta.compacted > meta.floor) {
            meta.nextFloor = meta.compacted;
            meta.nextFloorMillis = meta.clock.millis() + GRACE_MILLIS;
        }
    }

    /** Removes the change that {@code change} replaced, and a delete itself. Changes at the floor stay for watchers. */
    private void clean(Version change) {
        Version replaced = history.at(change.previous(), change.item().key());
        if (replaced != null && replaced.item().revision() < meta.floor) {
            remove(replaced.item());
        }
        Item item = change.item();
        if (item.isDelete() && item.revision() < meta.floor) {
            remove(item);
            Item head = history.head(item.key());
            if (head != null && head.position() == item.position()) {
                state.delete(Keys.head(item.key()));
                index.remove(item.key());
            }
        }
    }

    private void remove(Item item) {
        if (!state.delete(Keys.change(item.position()))) {
            state.delete(Keys.sharedChange(item.position(), item.key()));
        }
        // A delete reads the value, but the metered state charges only for the key.
        budget.charge(item.size());
        for (int part = 0; part < item.parts(); part++) {
            state.delete(Keys.valuePart(item.position(), part));
        }
        meta.bytes -= Revision.cost(item.key(), item.size());
    }
}
