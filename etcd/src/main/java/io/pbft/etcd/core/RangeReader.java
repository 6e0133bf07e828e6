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
import org.jspecify.annotations.Nullable;

/** Assembles one range from the pages of a fixed view, and then filters, sorts and limits it. Not thread-safe. */
final class RangeReader {
    private final RangeRequest request;
    private final long view;
    private final KeyRange range;
    private final int keysToRead;
    private final Counts counts;
    private final Memory.Claim claim;
    private final LargeValues values;
    private final List<Item> items = new ArrayList<>();

    /** The part of the range that has not been visited, or null if there is none. */
    private @Nullable KeyRange rest;

    private long resume;
    private int keysRead;
    private long count;
    private boolean paged;

    RangeReader(RangeRequest request, long view, Counts counts, Memory.Claim claim, LargeValues values) {
        this.request = request;
        this.view = view;
        this.range = KeyRange.of(request.key(), request.rangeEnd());
        this.keysToRead = Requests.keysToRead(request);
        this.counts = counts;
        this.claim = claim;
        this.values = values;
        this.rest = range;
    }

    /** Returns the call for the next page, or null if the range is complete. */
    @Nullable
    Call next() {
        if (rest == null) {
            return null;
        }
        paged = true;
        Long known = keysRead == keysToRead ? counts.get(range, view) : null;
        if (known != null) {
            count = known;
            rest = null;
            return null;
        }
        return new Call.Scan(rest, view, resume, keysToRead - keysRead, Requests.needsValues(request));
    }

    void accept(Result.Page page) {
        for (Item item : page.items()) {
            if (isWithin(item.revision(), request.minModRevision(), request.maxModRevision())
                    && isWithin(item.createRevision(), request.minCreateRevision(), request.maxCreateRevision())) {
                claim.add(item);
                values.require(item, view);
                items.add(item);
            }
        }
        keysRead += page.items().size();
        count += page.count();
        rest = page.next().isEmpty() ? null : range.startingAt(page.next());
        resume = page.resume();
    }

    private static boolean isWithin(long revision, long min, long max) {
        return (min == 0 || revision >= min) && (max == 0 || revision <= max);
    }

    /** Returns the response. All pages and large values must have been read. */
    RangeResponse response(ResponseHeader header) {
        List<KeyValue> kvs = new ArrayList<>(items.size());
        for (Item item : items) {
            kvs.add(values.complete(item));
        }
        if (request.sortOrder() == SortOrder.DESCEND) {
            kvs.sort(order(request.sortTarget()).reversed());
        } else if (request.sortTarget() != SortTarget.KEY) {
            kvs.sort(order(request.sortTarget()));
        }
        boolean more = request.limit() > 0 && kvs.size() > request.limit();
        if (more) {
            kvs.subList((int) request.limit(), kvs.size()).clear();
        }
        if (request.keysOnly()) {
            kvs.replaceAll(kv -> kv.withValue(Bytes.EMPTY));
        }
        if (paged) {
            rememberCounts(more);
        }
        return new RangeResponse(header, kvs, more, count);
    }

    /** Caches the count of this range, and of the range with which a client would request the next page. */
    private void rememberCounts(boolean more) {
        counts.put(range, view, count);
        if (more && keysToRead == request.limit() + 1) {
            Bytes last = items.get((int) request.limit() - 1).key();
            counts.put(range.startingAt(KeyRange.successor(last)), view, count - request.limit());
        }
    }

    private static Comparator<KeyValue> order(SortTarget target) {
        return switch (target) {
            case KEY -> Comparator.comparing(KeyValue::key);
            case VERSION -> Comparator.comparingLong(KeyValue::version);
            case CREATE -> Comparator.comparingLong(KeyValue::createRevision);
            case MOD -> Comparator.comparingLong(KeyValue::modRevision);
            case VALUE -> Comparator.comparing(KeyValue::value);
        };
    }
}
