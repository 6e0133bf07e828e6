package io.pbft.etcd.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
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
import io.pbft.testing.InMemoryState;
import java.util.List;
import java.util.Random;
import java.util.function.Supplier;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Compares the front end and the state machine with the {@link Model} on random sequences of requests. */
class ModelTest {
    private static final int LEASES = 3;

    private final Model model = new Model();
    private final LocalCluster cluster = new LocalCluster(new EtcdMachine(), LocalCluster.settings(1, 4_000, 2_000));

    /** The larger values exercise pages, values that are stored in parts, and uploads. */
    @ParameterizedTest
    @CsvSource({"1,4000,10", "2,4000,10", "3,800,120000", "4,300,600000"})
    void responsesAndEventsMatchTheModel(long seed, int steps, int valueBytesMax) {
        Random random = new Random(seed);
        RandomRequests requests = new RandomRequests(random, valueBytesMax, LEASES);
        for (int step = 0; step < steps; step++) {
            int choice = random.nextInt(100);
            if (choice < 80) {
                TxnRequest txn = requests.txn(model.revision());
                assertThat(outcome(() -> summary(cluster.txn(txn))))
                        .as("step %s: %s", step, txn)
                        .isEqualTo(outcome(() -> summary(model.txn(txn))));
            } else if (choice < 84) {
                long revision = model.revision() + 1 - random.nextInt(12);
                assertSameError(() -> cluster.compact(revision), () -> model.compact(revision));
            } else if (choice < 92) {
                lease(1 + random.nextInt(LEASES), random.nextInt(3));
            } else if (choice < 96) {
                watch(requests.watch(Math.max(1, model.revision() - random.nextInt(15))));
            } else {
                // Lagging replicas have no history at all, so the front end must repeat its stale reads.
                cluster.staleState = random.nextInt(4) == 0 ? new InMemoryState() : cluster.state;
                cluster.advance(1_500);
            }
        }
        assertThat(model.revision()).isGreaterThan(steps / 5);
        assertEverythingCanBeRemoved();
    }

    private static List<Object> summary(TxnResponse response) {
        return List.of(response.header().revision(), response.succeeded(), response.responses());
    }

    private static Object outcome(Supplier<Object> request) {
        try {
            return request.get();
        } catch (EtcdException e) {
            return e.error();
        }
    }

    private static void assertSameError(Runnable actual, Runnable expected) {
        assertThat(outcome(() -> run(actual))).isEqualTo(outcome(() -> run(expected)));
    }

    private static Object run(Runnable action) {
        action.run();
        return "ok";
    }

    private void lease(long id, int action) {
        LeaseCalls leases = cluster.core.leases();
        if (action == 0) {
            assertSameError(
                    () -> cluster.<LeaseGrantResponse>call(
                            done -> leases.grant(new LeaseGrantRequest(9_999, id), done)),
                    () -> Model.require(model.leases.add(id), EtcdError.LEASE_EXISTS));
        } else if (action == 1) {
            assertSameError(
                    () -> cluster.<LeaseRevokeResponse>call(done -> leases.revoke(new LeaseRevokeRequest(id), done)),
                    () -> model.revoke(id));
        } else {
            LeaseTimeToLiveResponse lease =
                    cluster.call(done -> leases.timeToLive(new LeaseTimeToLiveRequest(id, true), done));
            assertThat(lease.keys()).isEqualTo(model.keysOf(id));
            assertThat(lease.ttl() >= 0).isEqualTo(model.leases.contains(id));
        }
    }

    private void watch(WatchCreateRequest request) {
        LocalCluster.Client client = cluster.watch();
        client.stream.send(request);
        if (request.startRevision() < model.compacted) {
            assertThat(client.drain().get(1).compactRevision()).isEqualTo(model.compacted);
        } else {
            List<Event> expected = model.events(request, request.startRevision(), model.revision()).stream()
                    .map(event -> event.kv().modRevision() == model.compacted
                            ? new Event(event.type(), event.kv(), null)
                            : event)
                    .toList();
            assertThat(client.events()).as("%s", request).isEqualTo(expected);
        }
        client.stream.close();
    }

    /** A compaction must leave no entry and no quota usage behind, except for the one change at its own revision. */
    private void assertEverythingCanBeRemoved() {
        List.copyOf(model.leases).forEach(id -> lease(id, 1));
        cluster.txn(List.of(new DeleteRangeRequest(Bytes.utf8("a"), Bytes.utf8("z"), false)));
        cluster.compact(cluster.put("z", "1"));
        cluster.advance(6_000);
        assertThat(cluster.state.scan(Bytes.EMPTY, Bytes.EMPTY, 100))
                .extracting(entry -> (char) entry.key().get(0))
                .containsExactly('h', 'i', 'k', 'm', 's');
        LocalCluster fresh = new LocalCluster();
        fresh.put("z", "1");
        assertThat(cluster.status().dbSize()).isEqualTo(fresh.status().dbSize());
    }
}
