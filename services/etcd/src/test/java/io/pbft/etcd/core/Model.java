package io.pbft.etcd.core;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.KeyValue;
import io.pbft.etcd.api.Kv.Compare;
import io.pbft.etcd.api.Kv.CompareTarget;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.Kv.DeleteRangeResponse;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.PutResponse;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RangeResponse;
import io.pbft.etcd.api.Kv.RequestOp;
import io.pbft.etcd.api.Kv.ResponseOp;
import io.pbft.etcd.api.Kv.SortOrder;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.api.Kv.TxnResponse;
import io.pbft.etcd.api.ResponseHeader;
import io.pbft.etcd.api.Watch.Event;
import io.pbft.etcd.api.Watch.EventType;
import io.pbft.etcd.api.Watch.FilterType;
import io.pbft.etcd.api.Watch.WatchCreateRequest;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongPredicate;

/** A naive reference for etcd's semantics. It keeps a complete copy of the store for every revision. */
final class Model {
    private static final Bytes ZERO = Bytes.wrap(new byte[1]);

    /** The store and the events of each revision, by index. */
    private final List<TreeMap<Bytes, KeyValue>> stores = new ArrayList<>(List.of(new TreeMap<>(), new TreeMap<>()));

    private final List<List<Event>> events = new ArrayList<>(List.of(List.of(), List.of()));
    final Set<Long> leases = new TreeSet<>();
    final Set<Long> compactions = new TreeSet<>();
    long compacted = -1;

    long revision() {
        return stores.size() - 1L;
    }

    TreeMap<Bytes, KeyValue> store(long revision) {
        return stores.get((int) revision);
    }

    List<Event> events(long revision) {
        return events.get((int) revision);
    }

    /** Returns the events that a watcher must receive for a range of revisions. */
    List<Event> events(WatchCreateRequest watch, long first, long last) {
        List<Event> selected = new ArrayList<>();
        for (long revision = first; revision <= last; revision++) {
            for (Event event : events(revision)) {
                FilterType filter = event.type() == EventType.PUT ? FilterType.NOPUT : FilterType.NODELETE;
                if (contains(watch.key(), watch.rangeEnd(), event.kv().key())
                        && !watch.filters().contains(filter)) {
                    selected.add(watch.prevKv() ? event : new Event(event.type(), event.kv(), null));
                }
            }
        }
        return selected;
    }

    TxnResponse txn(TxnRequest request) {
        Run run = new Run(revision(), compacted, leases::contains);
        TxnResponse response = run.outermost(request);
        run.commit();
        return response;
    }

    /** Returns the response that a transaction would have had at a past revision, if all its leases existed. */
    TxnResponse replay(TxnRequest request, long revision, long compactRevision) {
        return new Run(revision, compactRevision, lease -> true).outermost(request);
    }

    void compact(long revision) {
        require(revision > compacted, EtcdError.COMPACTED);
        require(revision <= revision(), EtcdError.FUTURE_REVISION);
        compacted = revision;
        compactions.add(revision);
    }

    void revoke(long lease) {
        require(leases.remove(lease), EtcdError.LEASE_NOT_FOUND);
        Run run = new Run(revision(), compacted, leases::contains);
        keysOf(lease).forEach(run::delete);
        run.commit();
    }

    List<Bytes> keysOf(long lease) {
        return store(revision()).values().stream()
                .filter(kv -> kv.lease() == lease)
                .map(KeyValue::key)
                .toList();
    }

    static void require(boolean condition, EtcdError error) {
        if (!condition) {
            throw new EtcdException(error);
        }
    }

    private static boolean contains(Bytes from, Bytes end, Bytes key) {
        return end.isEmpty()
                ? key.equals(from)
                : key.compareTo(from) >= 0 && (end.equals(ZERO) || key.compareTo(end) < 0);
    }

    private static List<KeyValue> select(TreeMap<Bytes, KeyValue> store, Bytes from, Bytes end) {
        return store.values().stream()
                .filter(kv -> contains(from, end, kv.key()))
                .toList();
    }

    /** One transaction on a private copy of the store. */
    private final class Run {
        private final long base;
        private final long oldest;
        private final LongPredicate leaseExists;
        private final TreeMap<Bytes, KeyValue> store;
        private final List<Event> changes = new ArrayList<>();

        Run(long base, long oldest, LongPredicate leaseExists) {
            this.base = base;
            this.oldest = oldest;
            this.leaseExists = leaseExists;
            this.store = new TreeMap<>(store(base));
        }

        void commit() {
            if (!changes.isEmpty()) {
                stores.add(store);
                events.add(changes);
            }
        }

        private ResponseHeader header() {
            return ResponseHeader.of(changes.isEmpty() ? base : base + 1);
        }

        TxnResponse outermost(TxnRequest request) {
            List<RequestOp> ops = chosen(request);
            for (RequestOp op : ops) {
                if (op instanceof PutRequest put) {
                    boolean exists = store.containsKey(put.key());
                    require(exists || !(put.ignoreValue() || put.ignoreLease()), EtcdError.KEY_NOT_FOUND);
                    require(put.lease() == 0 || leaseExists.test(put.lease()), EtcdError.LEASE_NOT_FOUND);
                }
            }
            for (RequestOp op : ops) {
                if (op instanceof RangeRequest range && range.revision() != 0) {
                    require(range.revision() <= base, EtcdError.FUTURE_REVISION);
                    require(range.revision() >= oldest, EtcdError.COMPACTED);
                }
            }
            TxnResponse response = (TxnResponse) run(request);
            return new TxnResponse(header(), response.succeeded(), response.responses());
        }

        private List<RequestOp> chosen(RequestOp op) {
            return op instanceof TxnRequest txn
                    ? (succeeds(txn) ? txn.success() : txn.failure())
                            .stream().flatMap(each -> chosen(each).stream()).toList()
                    : List.of(op);
        }

        private boolean succeeds(TxnRequest txn) {
            return txn.compare().stream().allMatch(compare -> {
                List<KeyValue> kvs = select(store(base), compare.key(), compare.rangeEnd());
                return kvs.isEmpty()
                        ? compare.target() != CompareTarget.VALUE
                                && holds(compare, new KeyValue(Bytes.EMPTY, 0, 0, 0, Bytes.EMPTY, 0))
                        : kvs.stream().allMatch(kv -> holds(compare, kv));
            });
        }

        private boolean holds(Compare compare, KeyValue kv) {
            long order = switch (compare.target()) {
                case VERSION -> kv.version() - compare.number();
                case CREATE -> kv.createRevision() - compare.number();
                case MOD -> kv.modRevision() - compare.number();
                case LEASE -> kv.lease() - compare.number();
                case VALUE -> kv.value().compareTo(compare.value());
            };
            return switch (compare.result()) {
                case EQUAL -> order == 0;
                case NOT_EQUAL -> order != 0;
                case GREATER -> order > 0;
                case LESS -> order < 0;
            };
        }

        private ResponseOp run(RequestOp op) {
            if (op instanceof TxnRequest txn) {
                List<ResponseOp> responses = new ArrayList<>();
                (succeeds(txn) ? txn.success() : txn.failure()).forEach(each -> responses.add(run(each)));
                return new TxnResponse(ResponseHeader.of(0), succeeds(txn), responses);
            }
            if (op instanceof DeleteRangeRequest delete) {
                List<KeyValue> kvs = select(store, delete.key(), delete.rangeEnd());
                kvs.forEach(kv -> delete(kv.key()));
                return new DeleteRangeResponse(header(), kvs.size(), delete.prevKv() ? kvs : List.of());
            }
            return op instanceof PutRequest put ? put(put) : range((RangeRequest) op);
        }

        void delete(Bytes key) {
            store.remove(key);
            KeyValue kv = new KeyValue(key, 0, base + 1, 0, Bytes.EMPTY, 0);
            changes.add(new Event(EventType.DELETE, kv, store(base).get(key)));
        }

        private PutResponse put(PutRequest put) {
            KeyValue old = store.get(put.key());
            KeyValue kv = old == null
                    ? new KeyValue(put.key(), base + 1, base + 1, 1, put.value(), put.lease())
                    : new KeyValue(
                            put.key(),
                            old.createRevision(),
                            base + 1,
                            old.version() + 1,
                            put.ignoreValue() ? old.value() : put.value(),
                            put.ignoreLease() ? old.lease() : put.lease());
            store.put(put.key(), kv);
            changes.add(new Event(
                    EventType.PUT, kv, old == null ? null : store(base).get(put.key())));
            return new PutResponse(header(), put.prevKv() ? old : null);
        }

        private RangeResponse range(RangeRequest range) {
            List<KeyValue> all =
                    select(range.revision() > 0 ? store(range.revision()) : store, range.key(), range.rangeEnd());
            boolean filtered = (range.minModRevision()
                            | range.maxModRevision()
                            | range.minCreateRevision()
                            | range.maxCreateRevision())
                    != 0;
            boolean cut = range.limit() > 0 && range.sortOrder() == SortOrder.NONE && !filtered;
            Comparator<KeyValue> order = switch (range.sortTarget()) {
                case KEY -> Comparator.comparing(KeyValue::key);
                case VERSION -> Comparator.comparingLong(KeyValue::version);
                case CREATE -> Comparator.comparingLong(KeyValue::createRevision);
                case MOD -> Comparator.comparingLong(KeyValue::modRevision);
                case VALUE -> Comparator.comparing(KeyValue::value);
            };
            List<KeyValue> kvs = all.stream()
                    .limit(range.countOnly() ? 0 : cut ? range.limit() + 1 : Long.MAX_VALUE)
                    .filter(kv -> kv.modRevision() >= range.minModRevision())
                    .filter(kv -> range.maxModRevision() == 0 || kv.modRevision() <= range.maxModRevision())
                    .filter(kv -> kv.createRevision() >= range.minCreateRevision())
                    .filter(kv -> range.maxCreateRevision() == 0 || kv.createRevision() <= range.maxCreateRevision())
                    .sorted(range.sortOrder() == SortOrder.DESCEND ? order.reversed() : order)
                    .map(kv -> range.keysOnly() ? kv.withValue(Bytes.EMPTY) : kv)
                    .toList();
            boolean more = range.limit() > 0 && kvs.size() > range.limit();
            return new RangeResponse(header(), more ? kvs.subList(0, (int) range.limit()) : kvs, more, all.size());
        }
    }
}
