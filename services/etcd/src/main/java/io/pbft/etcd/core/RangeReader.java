package io.pbft.etcd.core;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.KeyValue;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RangeResponse;
import io.pbft.etcd.api.Kv.SortOrder;
import io.pbft.etcd.api.Kv.SortTarget;
import io.pbft.etcd.api.ResponseHeader;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.KeyChange;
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
    private final long viewPosition;
    private final KeyRange range;
    private final int keysToRead;
    private final RangeCountCache countCache;
    private final ResponseMemory.Reservation reservation;
    private final LargeValues largeValues;

    /** The keys that passed the filters, in the order of the response. */
    private final TreeSet<KeyChange> items;

    /** The keys whose place is unknown, because they are sorted by a large value that has yet to be read. */
    private final List<KeyChange> itemsAwaitingValue = new ArrayList<>(0);

    /** The part of the range that has not been visited, or null if there is none. */
    private @Nullable KeyRange remainingRange;

    private long resumePosition;
    private int keysRead;
    private long count;
    private boolean neededMorePages;

    /** Whether more keys than the limit have passed the filters. */
    private boolean exceedsLimit;

    /** The number of keys that a descending request skips, or -1 until the range has been counted. */
    private long skipCount = -1;

    RangeReader(
            RangeRequest request,
            long viewPosition,
            RangeCountCache countCache,
            ResponseMemory.Reservation reservation,
            LargeValues largeValues) {
        this.request = request;
        this.viewPosition = viewPosition;
        this.range = KeyRange.of(request.key(), request.rangeEnd());
        this.keysToRead = Requests.keysToRead(request);
        this.countCache = countCache;
        this.reservation = reservation;
        this.largeValues = largeValues;
        this.remainingRange = range;
        this.items = new TreeSet<>(responseOrder(request));
    }

    /** Returns the call for the next page, or null if the range is complete and its large values are scheduled. */
    @Nullable
    Call nextPageCall() {
        if (remainingRange != null) {
            neededMorePages = true;
            Long known = skipCount < 0 && keysRead == keysToRead ? countCache.get(range, viewPosition) : null;
            if (known != null) {
                count = known;
                remainingRange = null;
            }
        }
        if (remainingRange == null && skipCount < 0 && count > 0 && Requests.readsLastKeys(request)) {
            skipCount = Math.max(0, count - request.limit());
            exceedsLimit = skipCount > 0;
            remainingRange = range;
            resumePosition = 0;
            count = 0;
        }
        if (remainingRange == null) {
            items.forEach(item -> largeValues.scheduleRead(item, viewPosition));
            return null;
        }
        int take = skipCount < 0 ? keysToRead - keysRead : Integer.MAX_VALUE;
        return new Call.Scan(remainingRange, viewPosition, resumePosition, take, Requests.needsValues(request), (int)
                Math.max(0, skipCount - count));
    }

    void accept(Result.Page page) {
        for (KeyChange item : page.items()) {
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

    private void retain(KeyChange item) {
        if (request.sortTarget() == SortTarget.VALUE && item.isValueOmitted()) {
            reservation.add(item);
            largeValues.scheduleRead(item, viewPosition);
            itemsAwaitingValue.add(item);
            return;
        }
        items.add(item);
        if (Requests.isLimited(request) && items.size() > request.limit()) {
            exceedsLimit = true;
            KeyChange dropped = Objects.requireNonNull(items.pollLast());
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
        List<KeyChange> sorted = new ArrayList<>(items);
        itemsAwaitingValue.forEach(
                item -> sorted.add(item.withValue(largeValues.toKeyValue(item).value())));
        sorted.sort(responseOrder(request));
        if (Requests.isLimited(request) && sorted.size() > request.limit()) {
            sorted.subList((int) request.limit(), sorted.size()).clear();
            exceedsLimit = true;
        }
        List<KeyValue> kvs = new ArrayList<>(sorted.size());
        for (KeyChange item : sorted) {
            kvs.add(request.keysOnly() ? item.withValue(Bytes.EMPTY).toKeyValue() : largeValues.toKeyValue(item));
        }
        if (neededMorePages) {
            cacheCounts(kvs);
        }
        return new RangeResponse(header, kvs, exceedsLimit, count);
    }

    /** Caches the count of this range, and of the range with which a client would request the next page. */
    private void cacheCounts(List<KeyValue> kvs) {
        countCache.put(range, viewPosition, count);
        if (exceedsLimit && keysToRead == request.limit() + 1 && request.sortTarget() == SortTarget.KEY) {
            Bytes last = kvs.get(kvs.size() - 1).key();
            countCache.put(range.startingAt(KeyRange.keyPlusZeroByte(last)), viewPosition, count - request.limit());
        }
    }

    /** Returns the order of the response. Keys that are equal in the sort target stay in ascending key order. */
    private static Comparator<KeyChange> responseOrder(RangeRequest request) {
        Comparator<KeyChange> ascending = switch (request.sortTarget()) {
            case KEY -> Comparator.comparing(KeyChange::key);
            case VERSION -> Comparator.comparingLong(KeyChange::version);
            case CREATE -> Comparator.comparingLong(KeyChange::createRevision);
            case MOD -> Comparator.comparingLong(KeyChange::revision);
            case VALUE -> Comparator.comparing(KeyChange::value);
        };
        return (request.sortOrder() == SortOrder.DESCEND ? ascending.reversed() : ascending)
                .thenComparing(KeyChange::key);
    }
}
