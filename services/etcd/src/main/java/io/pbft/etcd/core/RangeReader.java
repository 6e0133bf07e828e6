package io.pbft.etcd.core;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.KeyValue;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RangeResponse;
import io.pbft.etcd.api.Kv.SortOrder;
import io.pbft.etcd.api.Kv.SortTarget;
import io.pbft.etcd.api.ResponseHeader;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.Item;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.etcd.codec.Requests;
import io.pbft.etcd.codec.Result;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Assembles one range from the pages of a fixed view, and filters, sorts and limits it. It retains only the keys that can
 * still be in the response, and reads large values only for these. Not thread-safe.
 */
final class RangeReader {
    private final RangeRequest request;
    private final long view;
    private final KeyRange range;
    private final int keysToRead;
    private final RangeCountCache counts;
    private final ResponseMemory.Reservation reservation;
    private final LargeValues values;

    /** The keys that passed the filters, in the order of the response. */
    private final TreeSet<Item> items;

    /** The keys whose place is unknown, because they are sorted by a large value that has yet to be read. */
    private final List<Item> unsorted = new ArrayList<>(0);

    /** The part of the range that has not been visited, or null if there is none. */
    private @Nullable KeyRange remainingRange;

    private long resumePosition;
    private int keysRead;
    private long count;
    private boolean paged;

    /** Whether more keys than the limit have passed the filters. */
    private boolean more;

    /** The number of keys that a descending request skips, or -1 until the range has been counted. */
    private long skipCount = -1;

    RangeReader(
            RangeRequest request,
            long view,
            RangeCountCache counts,
            ResponseMemory.Reservation reservation,
            LargeValues values) {
        this.request = request;
        this.view = view;
        this.range = KeyRange.of(request.key(), request.rangeEnd());
        this.keysToRead = Requests.keysToRead(request);
        this.counts = counts;
        this.reservation = reservation;
        this.values = values;
        this.remainingRange = range;
        this.items = new TreeSet<>(order(request));
    }

    /** Returns the call for the next page, or null if the range is complete and its large values are scheduled. */
    @Nullable
    Call next() {
        if (remainingRange != null) {
            paged = true;
            Long known = skipCount < 0 && keysRead == keysToRead ? counts.get(range, view) : null;
            if (known != null) {
                count = known;
                remainingRange = null;
            }
        }
        if (remainingRange == null && skipCount < 0 && count > 0 && Requests.readsLastKeys(request)) {
            skipCount = Math.max(0, count - request.limit());
            more = skipCount > 0;
            remainingRange = range;
            resumePosition = 0;
            count = 0;
        }
        if (remainingRange == null) {
            items.forEach(item -> values.require(item, view));
            return null;
        }
        int take = skipCount < 0 ? keysToRead - keysRead : Integer.MAX_VALUE;
        return new Call.Scan(remainingRange, view, resumePosition, take, Requests.needsValues(request), (int)
                Math.max(0, skipCount - count));
    }

    void accept(Result.Page page) {
        for (Item item : page.items()) {
            if (isWithin(item.revision(), request.minModRevision(), request.maxModRevision())
                    && isWithin(item.createRevision(), request.minCreateRevision(), request.maxCreateRevision())) {
                retain(item);
            }
        }
        keysRead += page.items().size();
        count += page.count();
        remainingRange = page.nextKey().isEmpty() ? null : range.startingAt(page.nextKey());
        resumePosition = page.resumePosition();
    }

    private void retain(Item item) {
        if (request.sortTarget() == SortTarget.VALUE && item.isValueOmitted()) {
            reservation.add(item);
            values.require(item, view);
            unsorted.add(item);
            return;
        }
        items.add(item);
        if (Requests.isLimited(request) && items.size() > request.limit()) {
            more = true;
            Item dropped = Objects.requireNonNull(items.pollLast());
            if (dropped.key().equals(item.key())) {
                return;
            }
            reservation.remove(dropped);
        }
        reservation.add(item);
    }

    private static boolean isWithin(long revision, long min, long max) {
        return (min == 0 || revision >= min) && (max == 0 || revision <= max);
    }

    /** Returns the response. All pages and large values must have been read. */
    RangeResponse response(ResponseHeader header) {
        List<Item> sorted = new ArrayList<>(items);
        unsorted.forEach(item -> sorted.add(item.withValue(values.complete(item).value())));
        sorted.sort(order(request));
        if (Requests.isLimited(request) && sorted.size() > request.limit()) {
            sorted.subList((int) request.limit(), sorted.size()).clear();
            more = true;
        }
        List<KeyValue> kvs = new ArrayList<>(sorted.size());
        for (Item item : sorted) {
            kvs.add(request.keysOnly() ? item.withValue(Bytes.EMPTY).toKeyValue() : values.complete(item));
        }
        if (paged) {
            cacheCounts(kvs);
        }
        return new RangeResponse(header, kvs, more, count);
    }

    /** Caches the count of this range, and of the range with which a client would request the next page. */
    private void cacheCounts(List<KeyValue> kvs) {
        counts.put(range, view, count);
        if (more && keysToRead == request.limit() + 1 && request.sortTarget() == SortTarget.KEY) {
            Bytes last = kvs.get(kvs.size() - 1).key();
            counts.put(range.startingAt(KeyRange.successor(last)), view, count - request.limit());
        }
    }

    /** Returns the order of the response. Keys that are equal in the sort target stay in ascending key order. */
    private static Comparator<Item> order(RangeRequest request) {
        Comparator<Item> ascending = switch (request.sortTarget()) {
            case KEY -> Comparator.comparing(Item::key);
            case VERSION -> Comparator.comparingLong(Item::version);
            case CREATE -> Comparator.comparingLong(Item::createRevision);
            case MOD -> Comparator.comparingLong(Item::revision);
            case VALUE -> Comparator.comparing(Item::value);
        };
        return (request.sortOrder() == SortOrder.DESCEND ? ascending.reversed() : ascending).thenComparing(Item::key);
    }
}
