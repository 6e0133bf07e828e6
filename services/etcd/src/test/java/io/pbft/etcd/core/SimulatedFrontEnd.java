package io.pbft.etcd.core;

import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Kv.CompactionRequest;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.api.Lease.LeaseGrantRequest;
import io.pbft.etcd.api.Lease.LeaseKeepAliveRequest;
import io.pbft.etcd.api.Lease.LeaseRevokeRequest;
import io.pbft.etcd.api.Watch;
import io.pbft.etcd.api.Watch.WatchCreateRequest;
import io.pbft.etcd.api.Watch.WatchResponse;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * A front end with etcd clients that send concurrent transactions, use leases and compact, and with watchers that read
 * slowly and reconnect.
 */
final class SimulatedFrontEnd {
    static final int LEASES = 4;

    private static final int ROUND_MILLIS = 30;
    private static final int WATCHERS = 3;

    final FrontEnd core;
    final ArrayDeque<LocalCluster.SentCommand> sent = new ArrayDeque<>();
    private final History history;
    private final Random random;
    private final RandomRequests requests;
    private final List<Connection> connections = new ArrayList<>();
    private long nowMillis;

    SimulatedFrontEnd(int index, History history, Random random, RandomRequests requests) {
        this.history = history;
        this.random = random;
        this.requests = requests;
        // The small buffer and window make watchers fall behind often.
        this.core = new FrontEnd(
                LocalCluster.settings(index, 3_000, 600),
                (id, mode, command) -> sent.add(new LocalCluster.SentCommand(id, mode, command)));
        for (int i = 0; i < WATCHERS; i++) {
            History.Subscription subscription = new History.Subscription(requests.watch(1));
            history.subscriptions.add(subscription);
            connections.add(new Connection(subscription));
        }
    }

    /** Runs one round. Without {@code busy}, clients only catch up on their watches. */
    void round(boolean busy, List<SimulatedFrontEnd> all) {
        nowMillis += ROUND_MILLIS;
        core.tick(nowMillis);
        for (int i = busy ? random.nextInt(3) : 0; i > 0; i--) {
            TxnRequest request = requests.txn(history.returned);
            core.txn(request, history.invoke(request));
        }
        if (busy) {
            maintain();
        }
        for (Connection connection : List.copyOf(connections)) {
            int choice = random.nextInt(100);
            if (connection.failed || (busy && choice < 2)) {
                connection.stream.close();
                connections.remove(connection);
                SimulatedFrontEnd other = all.get(random.nextInt(all.size()));
                other.connections.add(other.new Connection(connection.subscription));
            } else if (choice < 15) {
                connection.stream.send(new Watch.WatchProgressRequest());
            } else if (choice < 30 || !busy) {
                connection.acknowledgeAll();
            }
        }
        core.flush();
    }

    /** Sometimes changes a lease or compacts. The replay of the log checks the outcome. */
    private void maintain() {
        int choice = random.nextInt(200);
        long id = 1L + random.nextInt(LEASES);
        if (choice < 30) {
            core.leases().grant(new LeaseGrantRequest(2, id), ignored());
        } else if (choice < 32) {
            core.leases().keepAlive(new LeaseKeepAliveRequest(id), "client", ignored());
        } else if (choice < 34) {
            core.leases().revoke(new LeaseRevokeRequest(id), ignored());
        } else if (choice < 38) {
            long revision = Math.max(1, history.returned - random.nextInt(10));
            core.compact(
                    new CompactionRequest(revision, false),
                    Callback.of(done -> history.compacted = Math.max(history.compacted, revision), error -> {}));
        }
    }

    private static <T> Callback<T> ignored() {
        return Callback.of(response -> {}, error -> {});
    }

    private final class Connection implements Watch.Listener {
        final History.Subscription subscription;
        final Watch.Stream stream = core.watch(this);
        boolean failed;
        private int unacknowledged;

        Connection(History.Subscription subscription) {
            this.subscription = subscription;
            WatchCreateRequest first = subscription.request;
            stream.send(new WatchCreateRequest(
                    first.key(),
                    first.rangeEnd(),
                    subscription.next(),
                    false,
                    first.filters(),
                    first.prevKv(),
                    0,
                    false));
        }

        void acknowledgeAll() {
            for (; unacknowledged > 0; unacknowledged--) {
                stream.acknowledge();
            }
        }

        @Override
        public void onResponse(WatchResponse response) {
            unacknowledged++;
            failed |= response.canceled();
            if (!response.created()) {
                subscription.responses.add(response);
            }
        }

        @Override
        public void onError(EtcdException error) {
            failed = true;
        }
    }
}
