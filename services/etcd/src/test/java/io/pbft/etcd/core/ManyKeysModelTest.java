package io.pbft.etcd.core;

import static io.pbft.crypto.Bytes.utf8;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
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
import io.pbft.etcd.api.Kv.TxnResponse;
import io.pbft.etcd.api.Lease.LeaseGrantRequest;
import io.pbft.etcd.api.Lease.LeaseGrantResponse;
import io.pbft.etcd.api.Lease.LeaseRevokeRequest;
import io.pbft.etcd.api.Lease.LeaseRevokeResponse;
import io.pbft.etcd.api.Lease.LeaseTimeToLiveRequest;
import io.pbft.etcd.api.Lease.LeaseTimeToLiveResponse;
import io.pbft.etcd.api.Watch.Event;
import io.pbft.etcd.api.Watch.WatchCreateRequest;
import io.pbft.etcd.store.EtcdMachine;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares the service with the {@link Model} on enough keys for a deep index and for large deletes. Long keys reach both
 * with a small store. Each run starts with version 2, and continues with version 3 while heartbeats build the index.
 */
class ManyKeysModelTest {
    private static final int KEYS = 1_500;
    private static final long LEASE = 7;
    private static final String SUFFIX = "x".repeat(3_900);

    private final Model model = new Model();
    private final LocalCluster cluster =
            new LocalCluster(EtcdMachine.version2(), LocalCluster.settings(1, 1 << 20, 1 << 20));
    private Random random;

    @Test
    void responsesAndEventsMatchTheModel() {
        run(1, 60);
    }

    @Tag("slow")
    @ParameterizedTest
    @ValueSource(longs = {2, 3})
    void responsesAndEventsMatchTheModelInLongerRuns(long seed) {
        run(seed, 300);
    }

    private void run(long seed, int steps) {
        random = new Random(seed);
        grant();
        fill(0, KEYS);
        txn(delete(100, 300));
        cluster.machine = new EtcdMachine();
        for (int step = 0; step < steps; step++) {
            int from = random.nextInt(KEYS);
            int choice = random.nextInt(100);
            if (choice < 45) {
                read(from, from + random.nextInt(KEYS));
            } else if (choice < 60) {
                fill(from, from + 1 + random.nextInt(30));
            } else if (choice < 70) {
                txn(delete(from, from + random.nextInt(60)));
            } else if (choice < 74) {
                fill(0, KEYS);
                deleteMany();
            } else if (choice < 78) {
                watch(from, from + random.nextInt(KEYS));
            } else if (choice < 82) {
                lease();
            } else if (choice < 85 && model.revision() - 2 > model.compacted) {
                model.compact(model.revision() - random.nextInt(3));
                cluster.compact(model.compacted);
            } else {
                cluster.advance(random.nextBoolean() ? 100 : 1_500);
            }
        }
        assertEverythingCanBeRemoved();
    }

    /** Runs of keys share a long prefix, so that the index has both long and short bounds. */
    private static Bytes key(int number) {
        return utf8("k" + (1_000 + number / 10) + SUFFIX + number % 10);
    }

    private static DeleteRangeRequest delete(int from, int to) {
        return new DeleteRangeRequest(key(from), key(to), false);
    }

    private void txn(RequestOp... ops) {
        txn(new TxnRequest(List.of(), List.of(ops), List.of()));
    }

    private void txn(TxnRequest request) {
        TxnResponse actual = cluster.txn(request);
        TxnResponse expected = model.txn(request);
        assertThat(actual.header().revision()).isEqualTo(expected.header().revision());
        assertThat(actual.succeeded()).isEqualTo(expected.succeeded());
        assertThat(actual.responses().equals(expected.responses()))
                .as("equal responses at revision %s", model.revision())
                .isTrue();
    }

    private void fill(int from, int to) {
        for (int first = from; first < to; first += 50) {
            List<RequestOp> puts = new ArrayList<>();
            for (int i = first; i < Math.min(to, first + 50); i++) {
                puts.add(PutRequest.of(key(i), utf8("" + random.nextInt()), random.nextInt(20) == 0 ? LEASE : 0));
            }
            txn(new TxnRequest(List.of(), puts, List.of()));
        }
    }

    private void read(int from, int to) {
        long revision = random.nextBoolean() ? 0 : Math.max(model.compacted, model.revision() - random.nextInt(40));
        SortOrder order = random.nextBoolean() ? SortOrder.NONE : SortOrder.DESCEND;
        int limit = 1 + random.nextInt(random.nextBoolean() ? 3 : 150);
        RequestOp range = new RangeRequest(
                key(from),
                key(to),
                limit,
                Math.max(0, revision),
                order,
                SortTarget.KEY,
                false,
                false,
                false,
                0,
                0,
                0,
                0);
        Compare exist =
                new Compare(CompareResult.GREATER, CompareTarget.VERSION, key(from), 0, Bytes.EMPTY, key(from + 9));
        txn(new TxnRequest(List.of(exist), List.of(range), List.of(range, RangeRequest.of(key(from)))));
    }

    /** Deletes overlapping ranges in one transaction, and uses them before heartbeats have written the deletes. */
    private void deleteMany() {
        int from = random.nextInt(300);
        int to = from + 700 + random.nextInt(300);
        try {
            txn(
                    new DeleteRangeRequest(key(from), key(to), random.nextInt(4) == 0),
                    delete(to - 100, to + random.nextInt(700)),
                    delete(from - 3, from + 3),
                    PutRequest.of(utf8("other"), Bytes.EMPTY, 0));
        } catch (EtcdException e) {
            assertThat(e.error()).isEqualTo(EtcdError.TOO_MANY_KEYS);
            assertThat(cluster.nowMillis)
                    .as("time, while the index is being built")
                    .isLessThan(1_000);
        }
        for (int i = 0; i < 3; i++) {
            read(random.nextInt(KEYS), KEYS);
            cluster.advance(random.nextInt(2) * 100L);
        }
    }

    private void watch(int from, int to) {
        long first = Math.max(model.compacted + 1, model.revision() - 2);
        WatchCreateRequest request =
                new WatchCreateRequest(key(from), key(to + 1), first, false, List.of(), true, 0, false);
        LocalCluster.Client client = cluster.watch();
        client.stream.send(request);
        List<Event> events = client.events();
        List<Event> expected = model.events(request, first, model.revision());
        assertThat(client.errors).isEmpty();
        assertThat(events.size()).isEqualTo(expected.size());
        assertThat(events.equals(expected))
                .as("equal events from revision %s", first)
                .isTrue();
        client.stream.close();
    }

    private void grant() {
        cluster.<LeaseGrantResponse>call(
                done -> cluster.core.leases().grant(new LeaseGrantRequest(9_999, LEASE), done));
        model.leases.add(LEASE);
    }

    private void revoke() {
        cluster.<LeaseRevokeResponse>call(done -> cluster.core.leases().revoke(new LeaseRevokeRequest(LEASE), done));
        model.revoke(LEASE);
    }

    private void lease() {
        if (random.nextBoolean()) {
            revoke();
            grant();
        }
        LeaseTimeToLiveResponse lease =
                cluster.call(done -> cluster.core.leases().timeToLive(new LeaseTimeToLiveRequest(LEASE, true), done));
        assertThat(lease.keys().equals(model.keysOf(LEASE))).as("equal keys").isTrue();
    }

    private void assertEverythingCanBeRemoved() {
        txn(new DeleteRangeRequest(utf8("a"), utf8("z"), false));
        revoke();
        cluster.compact(cluster.put("z", "1"));
        cluster.advance(30_000);
        assertThat(cluster.state.scan(utf8("h"), Bytes.EMPTY, 10)).hasSize(1);
        assertThat(cluster.state.scan(utf8("k"), Bytes.EMPTY, 10)).hasSize(1);
        assertThat(cluster.state.scan(utf8("i"), Bytes.EMPTY, 100))
                .as("one path through the index")
                .hasSizeLessThan(10);
        LocalCluster fresh = new LocalCluster();
        fresh.put("z", "1");
        assertThat(cluster.status().dbSize()).isEqualTo(fresh.status().dbSize());
    }
}
