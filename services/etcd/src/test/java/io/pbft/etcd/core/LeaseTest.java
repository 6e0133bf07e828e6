package io.pbft.etcd.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.PutResponse;
import io.pbft.etcd.api.Kv.RequestOp;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.api.Kv.TxnResponse;
import io.pbft.etcd.api.Lease.LeaseGrantRequest;
import io.pbft.etcd.api.Lease.LeaseGrantResponse;
import io.pbft.etcd.api.Lease.LeaseKeepAliveRequest;
import io.pbft.etcd.api.Lease.LeaseKeepAliveResponse;
import io.pbft.etcd.api.Lease.LeaseLeasesResponse;
import io.pbft.etcd.api.Lease.LeaseStatus;
import io.pbft.etcd.api.Lease.LeaseTimeToLiveRequest;
import io.pbft.etcd.api.Lease.LeaseTimeToLiveResponse;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.Command;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class LeaseTest {
    private final LocalCluster cluster = new LocalCluster();
    private final LeaseCalls leases = cluster.core.leases();

    private LeaseGrantResponse grant(long ttl, long id) {
        return cluster.call(done -> leases.grant(new LeaseGrantRequest(ttl, id), done));
    }

    private long keepAlive(long id) {
        return cluster.<LeaseKeepAliveResponse>call(
                        done -> leases.keepAlive(new LeaseKeepAliveRequest(id), "light", done))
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

    /** The cluster executes the commands of a session in order, and defers any work beyond the budget of a batch. */
    @ParameterizedTest
    @CsvSource({"1, 1000, 5000, 480", "100, 0, 200, 20"})
    void renewalAndHeartbeatWaitForAtMostTwoCommandsOfLimitedWork(int puts, int valueBytes, int txns, int txnsAhead) {
        long id = grant(3, 0).id();
        List<RequestOp> ops = IntStream.range(0, puts)
                .<RequestOp>mapToObj(i -> PutRequest.of(Bytes.utf8("k" + i), Bytes.wrap(new byte[valueBytes]), 0))
                .toList();
        TxnRequest txn = new TxnRequest(List.of(), ops, List.of());
        List<List<Object>> bulk = Stream.generate(() -> cluster.<TxnResponse>start(done -> cluster.core.txn(txn, done)))
                .limit(txns)
                .toList();
        cluster.core.flush();
        List<Object> renewal = startRenewal("light", id);
        cluster.nowMillis += 500;
        cluster.core.tick(cluster.nowMillis);
        cluster.core.flush();

        List<List<Call>> sent = cluster.sent.stream()
                .map(command -> ((Command.Batch) Command.decode(command.command())).calls())
                .toList();
        assertThat(sent.stream().map(calls -> calls.getFirst().getClass().getSimpleName()))
                .containsExactly("Txn", "Txn", "KeepAlive", "Heartbeat");
        assertThat(sent.get(0).size() + sent.get(1).size()).isLessThanOrEqualTo(txnsAhead);
        cluster.settle();
        assertThat(renewal).hasExactlyElementsOfTypes(LeaseKeepAliveResponse.class);
        assertThat(bulk).allSatisfy(outcome -> assertThat(outcome).hasExactlyElementsOfTypes(TxnResponse.class));
    }

    /** The light connection's ID sorts before or after those of the flood. */
    @ParameterizedTest
    @CsvSource({"1, a", "1, z", "100, a", "100, z"})
    void floodOfRenewalsNeitherRejectsNorBuriesThoseOfADifferentConnection(int connections, String light) {
        long id = grant(3, 0).id();
        List<List<Object>> flood = new ArrayList<>();
        List<Object> renewal = List.of();
        for (int i = 0; i < 2 * Renewals.WAITING_MAX; i++) {
            flood.add(startRenewal("flood" + i % connections, 1_000L + i));
            if (i == Renewals.DISPATCHED_MAX + Renewals.WAITING_MAX - 1) {
                renewal = startRenewal(light, id);
            }
        }
        while (renewal.isEmpty()) {
            cluster.core.flush();
            LocalCluster.SentCommand oldest = cluster.sent.remove();
            cluster.core.onResponse(oldest.id(), cluster.execute(oldest));
        }

        assertThat(renewal).hasExactlyElementsOfTypes(LeaseKeepAliveResponse.class);
        List<Object> outcomes = flood.stream().flatMap(List::stream).toList();
        assertThat(outcomes.contains(EtcdError.TOO_MANY_REQUESTS)).isTrue();
        assertThat(outcomes.stream()
                        .filter(LeaseKeepAliveResponse.class::isInstance)
                        .count())
                .isLessThan(2L * Renewals.DISPATCHED_MAX);
        cluster.core.stop();
        assertThat(flood.stream().allMatch(outcome -> outcome.size() == 1)).isTrue();
    }

    private List<Object> startRenewal(String connection, long id) {
        return cluster.<LeaseKeepAliveResponse>start(
                done -> leases.keepAlive(new LeaseKeepAliveRequest(id), connection, done));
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
