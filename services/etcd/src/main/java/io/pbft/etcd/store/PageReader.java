package io.pbft.etcd.store;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.EtcdLimits;
import io.pbft.etcd.codec.HistoryPosition;
import io.pbft.etcd.codec.KeyChange;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.etcd.codec.Result;
import io.pbft.etcd.codec.ResultCodec;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads ranges and changes in pages that fit into the budget of a command. Not thread-safe. */
final class PageReader {
    /** The space that a page needs besides its items. */
    static final int OVERHEAD_BYTES = ResultCodec.RESULT_OVERHEAD_BYTES + EtcdLimits.KEY_BYTES_MAX;

    /**
     * How many keys a page counts after it has all requested keys. The front end often knows the count already, so it
     * requests the rest of a long count separately.
     */
    private static final int EXTRA_COUNT_MAX = 64;

    /** With the index, this many heads complete the count, unless many keys were created or deleted after the view. */
    private static final int INDEXED_EXTRA_COUNT_MAX = 256;

    /** The space charged for an omitted large value. It bounds the memory that the front end needs for one page. */
    private static final int OMITTED_VALUE_CHARGE_BYTES = 48 << 10;

    private final History history;
    private final StoreMetadata meta;
    private final CommandBudget budget;

    PageReader(History history, StoreMetadata meta, CommandBudget budget) {
        this.history = history;
        this.meta = meta;
        this.budget = budget;
    }

    /** Returns the first page of a range inside a transaction, or null if the budget is used up. */
    Result.@Nullable Page firstPage(KeyRange range, long view, int take, boolean values) {
        if (budget.isExhausted() || !budget.reserveResultBytes(OVERHEAD_BYTES)) {
            return null;
        }
        Result.Page page = page(new Call.Scan(range, view, 0, take, values));
        budget.releaseResultBytes(EtcdLimits.KEY_BYTES_MAX - page.nextKey().size());
        return page;
    }

    /** Returns a page of a past view. The caller has reserved {@link #OVERHEAD_BYTES}. */
    Result scan(Call.Scan scan) {
        Result unavailable = errorIfUnavailable(scan.viewPosition());
        return unavailable != null ? unavailable : page(scan);
    }

    /** Returns a part of a large value. The caller has reserved the space. */
    Result readValuePart(Call.ReadValue value) {
        Result unavailable = errorIfUnavailable(value.viewPosition());
        return unavailable != null
                ? unavailable
                : new Result.ValuePart(history.valuePart(value.position(), value.partIndex()));
    }

    private @Nullable Result errorIfUnavailable(long view) {
        if (view > HistoryPosition.afterRevision(meta.revision)) {
            return new Result.RevisionNotReached();
        }
        return view < HistoryPosition.afterRevision(meta.historyFloor)
                ? new Result.Compacted(meta.compactRevision)
                : null;
    }

    private Result.Page page(Call.Scan scan) {
        List<KeyChange> items = new ArrayList<>();
        int count = 0;
        int extra = 0;
        int extraMax = history.isIndexed() ? INDEXED_EXTRA_COUNT_MAX : EXTRA_COUNT_MAX;
        int skip = meta.hasIndex ? scan.skipCount() : 0;
        HeadIterator heads = history.heads(scan.range(), scan.viewPosition());
        while (true) {
            boolean counting = items.size() == scan.limit();
            KeyChange head = heads.next(counting ? Integer.MAX_VALUE : Math.max(0, skip - count));
            count += heads.skippedKeyCount();
            if (head == null) {
                return new Result.Page(items, count, Bytes.EMPTY, 0);
            }
            if (budget.isExhausted() || (counting && scan.limit() > 0 && ++extra > extraMax)) {
                return new Result.Page(items, count, head.key(), 0);
            }
            KeyChange visible = head;
            long position =
                    scan.resumePosition() != 0 && head.key().equals(scan.range().from())
                            ? scan.resumePosition()
                            : head.position();
            // The budget may end in the middle of a key's versions, because a key can have any number of them.
            while (visible != null && visible.position() >= scan.viewPosition()) {
                if (position != 0 && budget.isExhausted()) {
                    return new Result.Page(items, count, head.key(), position);
                }
                HistoryEntry version = history.entryAt(position, head.key());
                visible = version == null ? null : version.item();
                position = version == null ? 0 : version.previousPosition();
            }
            if (visible == null || visible.isDelete()) {
                continue;
            }
            if (!counting && count >= skip) {
                if (!budget.reserveResultBytes(changeBytes(visible, scan.withValues()))) {
                    return new Result.Page(items, count, head.key(), 0);
                }
                items.add(scan.withValues() ? history.withInlineValue(visible) : visible.withValue(Bytes.EMPTY));
            }
            count++;
        }
    }

    /** Returns the space of a change in a page of changes. */
    static int changeBytes(KeyChange item, @Nullable KeyChange previous) {
        return 1 + changeBytes(item, true) + (previous == null ? 0 : changeBytes(previous, true));
    }

    private static int changeBytes(KeyChange item, boolean values) {
        int valueBytes = item.partCount() > 0 ? OMITTED_VALUE_CHARGE_BYTES : item.valueSize();
        return KeyChange.OVERHEAD_BYTES + item.key().size() + (values ? valueBytes : 0);
    }

    /** Returns a page of changes. The caller has reserved the space for the result without its changes. */
    Result readChanges(Call.ReadChanges log) {
        if (log.lastRevision() > meta.revision || includesLargeDelete(log)) {
            return new Result.RevisionNotReached();
        }
        if (HistoryPosition.revision(log.fromPosition()) < meta.historyFloor) {
            return new Result.Compacted(meta.compactRevision);
        }
        long end = HistoryPosition.afterRevision(log.lastRevision());
        List<Result.Change> changes = new ArrayList<>();
        History.Sequence<HistoryEntry> versions = history.changesFrom(log.fromPosition());
        long last = log.fromPosition();
        for (HistoryEntry next = versions.next();
                next != null && next.item().position() < end;
                next = versions.next()) {
            KeyChange item = next.item();
            // Reading ahead may have used up the budget, but every page must advance.
            if (budget.isExhausted() && item.position() > last) {
                return new Result.Changes(changes, item.position());
            }
            last = item.position();
            if (log.range().contains(item.key())) {
                KeyChange previous = log.withPrevious() ? previousValue(next) : null;
                if (!budget.reserveResultBytes(changeBytes(item, previous))) {
                    changes.removeIf(change -> change.item().position() == item.position());
                    return new Result.Changes(changes, item.position());
                }
                changes.add(new Result.Change(item, previous));
            }
        }
        return new Result.Changes(changes, end);
    }

    private boolean includesLargeDelete(Call.ReadChanges log) {
        LargeDelete delete = meta.largeDelete;
        return delete.isPending()
                && HistoryPosition.revision(log.fromPosition()) <= delete.revision()
                && delete.revision() <= log.lastRevision();
    }

    /** Returns the key's value in the revision before a change, if that revision can still be read. */
    private @Nullable KeyChange previousValue(HistoryEntry change) {
        long revision = change.item().revision();
        if (change.item().createRevision() == revision || revision <= meta.historyFloor) {
            return null;
        }
        Bytes key = change.item().key();
        HistoryEntry before = history.entryAt(change.previousPosition(), key);
        while (before != null && before.item().revision() == revision) {
            before = history.entryAt(before.previousPosition(), key);
        }
        return before == null || before.item().isDelete() ? null : before.item();
    }
}
