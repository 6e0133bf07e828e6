package io.pbft.etcd.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.Result;
import io.pbft.replica.Operation;
import io.pbft.replica.frontend.SessionClock;
import io.pbft.testing.InMemoryState;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Applies the agreed calls to a {@link Model}, expires its leases, and checks that the same calls fail. */
final class LogReplay {
    final Model model = new Model();
    private final SessionClock.Counters counters = new SessionClock.Counters();
    private final SessionClock clock = new SessionClock(new InMemoryState(), Bytes.utf8("s"), counters);
    private final Map<Long, Long> ttls = new TreeMap<>();
    private final Map<Long, Long> deadlines = new TreeMap<>();
    private long beatSeq;

    /** The keys that were deleted because their lease expired. */
    int expiredKeys;

    void apply(Operation operation, Call call, Result result) {
        EtcdError actual = result instanceof Result.Failed failed ? failed.error() : null;
        if (actual == EtcdError.TOO_MANY_KEYS) {
            // The front end resends the call with padding.
            return;
        }
        EtcdError expected = null;
        try {
            apply(operation, call);
        } catch (EtcdException e) {
            expected = e.error();
        }
        assertThat(actual).as("error of %s", call).isEqualTo(expected);
    }

    private void apply(Operation operation, Call call) {
        if (call instanceof Call.Txn txn) {
            model.txn(txn.request());
        } else if (call instanceof Call.Compact compact) {
            model.compact(compact.revision());
        } else if (call instanceof Call.GrantLease grant) {
            Model.require(model.leases.add(grant.id()), EtcdError.LEASE_EXISTS);
            ttls.put(grant.id(), grant.ttl());
            renew(grant.id());
        } else if (call instanceof Call.KeepAlive keepAlive && model.leases.contains(keepAlive.id())) {
            renew(keepAlive.id());
        } else if (call instanceof Call.RevokeLease revoke) {
            model.revoke(revoke.id());
        } else if (call instanceof Call.Heartbeat beat) {
            clock.heartbeat(beat.frontEndId(), beat.clockMillis(), operation.client(), operation.timeMillis());
            if (operation.seq() != beatSeq) {
                beatSeq = operation.seq();
                expire();
            }
        }
    }

    private void renew(long id) {
        deadlines.put(id, counters.millis() + ttls.get(id) * 1_000 + SessionClock.STEP_MILLIS_MAX);
    }

    private void expire() {
        List<Long> expired = deadlines.entrySet().stream()
                .filter(lease -> model.leases.contains(lease.getKey()) && lease.getValue() <= counters.millis())
                .sorted(Map.Entry.comparingByValue())
                .map(Map.Entry::getKey)
                .toList();
        for (long id : expired) {
            expiredKeys += model.keysOf(id).size();
            model.revoke(id);
        }
    }
}
