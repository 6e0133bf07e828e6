package io.pbft.etcd.core;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Kv.Compare;
import io.pbft.etcd.api.Kv.CompareResult;
import io.pbft.etcd.api.Kv.CompareTarget;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RequestOp;
import io.pbft.etcd.api.Kv.SortOrder;
import io.pbft.etcd.api.Kv.SortTarget;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.api.Watch.FilterType;
import io.pbft.etcd.api.Watch.WatchCreateRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Supplier;

/** Generates valid requests on a small set of keys. Every value is unique. */
final class RandomRequests {
    private final Random random;
    private final int valueBytesMax;
    private final int leases;
    private long revision;
    private long values;

    /** @param leases puts use the lease IDs from 1 to this number */
    RandomRequests(Random random, int valueBytesMax, int leases) {
        this.random = random;
        this.valueBytesMax = valueBytesMax;
        this.leases = leases;
    }

    /** Returns a transaction whose revisions are near {@code current}. */
    TxnRequest txn(long current) {
        revision = current;
        while (true) {
            TxnRequest txn = oneIn(2) ? new TxnRequest(List.of(), List.of(op(0)), List.of()) : txn(2, 3);
            try {
                Validation.check(txn);
                return txn;
            } catch (EtcdException e) {
                // The operations conflict or are too large, so generate a different transaction.
            }
        }
    }

    private TxnRequest txn(int depth, int opsMax) {
        return new TxnRequest(
                some(2, this::compare), some(opsMax, () -> op(depth - 1)), some(opsMax, () -> op(depth - 1)));
    }

    WatchCreateRequest watch(long startRevision) {
        Bytes key = key();
        Bytes end = oneIn(3) ? Bytes.EMPTY : oneIn(2) ? Bytes.utf8("z") : Bytes.wrap(new byte[1]);
        List<FilterType> filters = oneIn(4) ? List.of(pick(FilterType.values())) : List.of();
        return new WatchCreateRequest(key, end, startRevision, false, filters, oneIn(2), 0, false);
    }

    private RequestOp op(int depth) {
        int kind = random.nextInt(depth > 0 ? 12 : 10);
        if (kind < 5) {
            boolean ignoreValue = oneIn(15);
            boolean ignoreLease = oneIn(15);
            long lease = ignoreLease || leases == 0 || !oneIn(3) ? 0 : 1 + random.nextInt(leases);
            return new PutRequest(
                    key(), ignoreValue ? Bytes.EMPTY : value(), lease, oneIn(2), ignoreValue, ignoreLease);
        }
        if (kind == 5) {
            return new DeleteRangeRequest(key(), oneIn(2) ? Bytes.EMPTY : end(), oneIn(2));
        }
        return kind < 10 ? range() : txn(depth, 2);
    }

    private RangeRequest range() {
        return new RangeRequest(
                key(),
                end(),
                oneIn(2) ? 0 : random.nextInt(5),
                oneIn(2) ? 0 : recent(),
                oneIn(2) ? SortOrder.NONE : pick(SortOrder.values()),
                oneIn(2) ? SortTarget.KEY : pick(SortTarget.values()),
                oneIn(2),
                oneIn(5),
                oneIn(8),
                oneIn(10) ? recent() : 0,
                oneIn(10) ? recent() : 0,
                oneIn(10) ? recent() : 0,
                oneIn(10) ? recent() : 0);
    }

    private Compare compare() {
        CompareTarget target = pick(CompareTarget.values());
        long number = oneIn(2) ? random.nextInt(3) : recent();
        Bytes value = target == CompareTarget.VALUE ? Bytes.utf8("" + random.nextInt(10)) : Bytes.EMPTY;
        return new Compare(pick(CompareResult.values()), target, key(), number, value, oneIn(3) ? end() : Bytes.EMPTY);
    }

    /** Returns a recent revision, or sometimes the first one, which any compaction removes. */
    private long recent() {
        return oneIn(4) ? 1 : Math.max(0, revision + 1 - random.nextInt(15));
    }

    private Bytes key() {
        return Bytes.utf8((char) ('a' + random.nextInt(6)) + (oneIn(2) ? "" : oneIn(2) ? "\0" : "x"));
    }

    private Bytes end() {
        return oneIn(4) ? Bytes.EMPTY : oneIn(3) ? Bytes.wrap(new byte[1]) : key();
    }

    private Bytes value() {
        byte[] padding = new byte[oneIn(3) ? random.nextInt(valueBytesMax + 1) : 0];
        for (int i = 0; i < padding.length; i += 1_000) {
            padding[i] = (byte) random.nextInt();
        }
        return Bytes.utf8(random.nextInt(10) + "-" + ++values + ".").concat(Bytes.wrap(padding));
    }

    private <T> List<T> some(int max, Supplier<T> element) {
        List<T> list = new ArrayList<>();
        for (int i = random.nextInt(max + 1); i > 0; i--) {
            list.add(element.get());
        }
        return list;
    }

    private <T> T pick(T[] choices) {
        return choices[random.nextInt(choices.length)];
    }

    private boolean oneIn(int n) {
        return random.nextInt(n) == 0;
    }
}
