package io.pbft.etcd.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.PutResponse;
import io.pbft.etcd.api.Lease.LeaseGrantRequest;
import io.pbft.etcd.api.Lease.LeaseGrantResponse;
import io.pbft.etcd.api.Lease.LeaseKeepAliveRequest;
import io.pbft.etcd.api.Lease.LeaseKeepAliveResponse;
import io.pbft.etcd.api.Lease.LeaseLeasesResponse;
import io.pbft.etcd.api.Lease.LeaseStatus;
import io.pbft.etcd.api.Lease.LeaseTimeToLiveRequest;
import io.pbft.etcd.api.Lease.LeaseTimeToLiveResponse;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LeaseTest {
    private final LocalCluster cluster = new LocalCluster();
    private final LeaseCalls leases = cluster.core.leases();

    private LeaseGrantResponse grant(long ttl, long id) {
        return cluster.call(done -> leases.grant(new LeaseGrantRequest(ttl, id), done));
    }

    private long keepAlive(long id) {
        return cluster.<LeaseKeepAliveResponse>call(done -> leases.keepAlive(new LeaseKeepAliveRequest(id), done))
                .ttl();
    }

    private long timeToLive(long id) {
        return cluster.<LeaseTimeToLiveResponse>call(
                        done -> leases.timeToLive(new LeaseTimeToLiveRequest(id, false), done))
                .ttl();
    }

    private List<LeaseStatus> list() {
        return cluster.<LeaseLeasesResponse>call(leases::list).leases();
    }

    @Test
    void grantFollowsEtcdsLimits() {
        assertThat(grant(-5, -1).ttl()).isEqualTo(2);
        assertThat(grant(9_000_000_000L, 1).ttl()).isEqualTo(9_000_000_000L);
        assertThat(timeToLive(grant(10, 2).id())).isEqualTo(9);
        assertThatThrownBy(() -> grant(9_000_000_001L, 0)).hasMessage(EtcdError.LEASE_TTL_TOO_LARGE.text());
        assertThat(list()).extracting(LeaseStatus::id).containsExactly(-1L, 2L, 1L);
        assertThat(grant(10, 0).id()).isEqualTo(3);
    }

    /** The renewal arrives at different points between two heartbeats, the second of which may be late. */
    @ParameterizedTest
    @ValueSource(ints = {0, 499, 1_240})
    void leaseExpiresLateButNeverEarly(int millisSinceHeartbeat) {
        long id = grant(3, 0).id();
        cluster.put("a", Bytes.EMPTY, id);
        long revision = cluster.put("b", Bytes.EMPTY, id);
        cluster.advance(2_000);
        cluster.nowMillis += millisSinceHeartbeat;
        assertThat(keepAlive(id)).isEqualTo(3);
        cluster.advance(3_000);
        assertThat(cluster.get("a").count()).isOne();
        cluster.advance(1_750);
        assertThat(cluster.get("a").count() + cluster.get("b").count()).isZero();
        assertThat(cluster.status().header().revision()).isEqualTo(revision + 1);
        assertThat(keepAlive(id)).isZero();
        assertThat(timeToLive(id)).isEqualTo(-1);
    }

    @Test
    void backlogOfWritesDoesNotDelayOrRejectRenewals() {
        long id = grant(3, 0).id();
        cluster.held = command -> command.command().size() > 100_000;
        PutRequest put = PutRequest.of(Bytes.utf8("k"), Bytes.wrap(new byte[200_000]), 0);
        List<Object> outcome = List.of();
        while (outcome.isEmpty()) {
            outcome = cluster.<PutResponse>start(done -> cluster.core.put(put, done));
            cluster.settle();
        }
        assertThat(outcome).containsExactly(EtcdError.TOO_MANY_REQUESTS);
        for (int i = 0; i < 6; i++) {
            cluster.advance(1_000);
            assertThat(keepAlive(id)).isEqualTo(3);
        }
    }

    @Test
    void primaryWithAFastClockCannotExpireALease() {
        long id = grant(5, 0).id();
        for (int i = 0; i < 10; i++) {
            cluster.agreedOffsetMillis += 60_000;
            cluster.advance(500);
        }
        assertThat(timeToLive(id)).isZero();
    }

    @Test
    void outageDoesNotExpireALeaseButIsReported() {
        long id = grant(5, 0).id();
        cluster.held = command -> true;
        cluster.advance(1_900);
        assertThat(cluster.core.hasLeader()).isTrue();
        cluster.advance(60_000);
        assertThat(cluster.core.hasLeader()).isFalse();
        cluster.held = command -> false;
        cluster.advance(500);
        assertThat(cluster.core.hasLeader()).isTrue();
        assertThat(timeToLive(id)).isPositive();
    }

    @Test
    void manyLeasesAreListedAndExpireInSeveralHeartbeats() {
        for (int i = 0; i < 20_000; i++) {
            cluster.<LeaseGrantResponse>start(done -> leases.grant(new LeaseGrantRequest(2, 0), done));
        }
        cluster.settle();
        assertThat(list().stream().distinct().count()).isEqualTo(20_000);
        cluster.advance(3_500);
        assertThat(list().size()).isBetween(1, 19_999);
        cluster.advance(1_000);
        assertThat(list()).isEmpty();
    }
}
