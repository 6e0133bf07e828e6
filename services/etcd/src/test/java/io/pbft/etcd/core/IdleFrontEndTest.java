package io.pbft.etcd.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.PutResponse;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.api.Lease.LeaseGrantRequest;
import io.pbft.etcd.api.Lease.LeaseGrantResponse;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.CallCodec;
import io.pbft.etcd.codec.Command;
import io.pbft.protocol.ProtocolParameters;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests a front end that has stopped its heartbeats, in virtual time. */
class IdleFrontEndTest {
    private final LocalCluster cluster = new LocalCluster();

    @BeforeEach
    void becomeIdle() {
        cluster.put("k", "v");
        cluster.advance(120_000);
        cluster.orderedCommands = 0;
    }

    private void runAtAnotherFrontEnd(Call call) {
        cluster.execute(new LocalCluster.SentCommand(
                0, Effects.Mode.ORDERED, Command.encodeBatch(List.of(CallCodec.encode(call)))));
    }

    private void assertIdle() {
        cluster.advance(15_000);
        int before = cluster.orderedCommands;
        cluster.advance(60_000);
        assertThat(cluster.orderedCommands).isEqualTo(before);
    }

    @Test
    void dayAddsOnlyTheHourlyHeartbeatsAndKeepsTheLeader() {
        boolean hasLeader = true;
        for (int step = 0; step < 2 * 86_400; step++) {
            cluster.nowMillis += 500;
            cluster.core.tick(cluster.nowMillis);
            hasLeader &= cluster.core.hasLeader();
            cluster.settle();
        }
        assertThat(hasLeader).isTrue();
        // With ticks this far apart, a second heartbeat is due before the next probe has been answered.
        assertThat(cluster.orderedCommands).isEqualTo(2 * 24);
    }

    @Test
    void leaseExpiresOnTime() {
        long id = cluster.<LeaseGrantResponse>call(
                        done -> cluster.core.leases().grant(new LeaseGrantRequest(30, 0), done))
                .id();
        cluster.put("leased", Bytes.EMPTY, id);
        cluster.advance(30_000);
        assertThat(cluster.get("leased").count()).isOne();
        cluster.advance(1_750);
        assertThat(cluster.get("leased").count()).isZero();
        assertIdle();
    }

    @Test
    void leaseOfACrashedFrontEndExpires() {
        runAtAnotherFrontEnd(new Call.GrantLease(7, 3));
        PutRequest put = PutRequest.of(Bytes.utf8("leased"), Bytes.EMPTY, 7);
        runAtAnotherFrontEnd(new Call.Txn(new TxnRequest(List.of(), List.of(put), List.of()), true));
        // The deadline is 4,250 ms away on a clock that gains nothing from the time in which the front end was idle.
        cluster.advance(4_200);
        assertThat(cluster.get("leased").count()).isOne();
        cluster.advance(1_050);
        assertThat(cluster.get("leased").count()).isZero();
    }

    @Test
    void compactedHistoryIsRemoved() {
        cluster.put("k", Bytes.wrap(new byte[10_000]), 0);
        cluster.put("k", "small");
        long revision = cluster.put("k", "small");
        assertIdle();
        cluster.compact(revision);
        assertIdle();
        assertThat(cluster.status().dbSize()).isLessThan(10_000);
    }

    /** A front end of release 0.4.0 never pauses, so its heartbeats evict the idle ones. */
    @Test
    void evictedFrontEndRegistersAgainBeforeAnUpload() {
        for (int second = 0; second < 100; second++) {
            cluster.advance(1_000);
            runAtAnotherFrontEnd(new Call.Heartbeat(99, cluster.nowMillis));
        }
        assertThat(cluster.orderedCommands).isEqualTo(100);
        PutRequest put = PutRequest.of(Bytes.utf8("large"), Bytes.wrap(new byte[1 << 20]), 0);
        List<Object> outcome = cluster.<PutResponse>start(done -> cluster.core.put(put, done));
        cluster.settle();
        cluster.advance(100);
        assertThat(outcome).singleElement().isInstanceOf(PutResponse.class);
    }

    @Test
    void outageIsReported() {
        cluster.held = command -> true;
        cluster.advance(6_000);
        assertThat(cluster.core.isLeaderLost(ProtocolParameters.DEFAULT, 1)).isTrue();
        cluster.held = command -> false;
        cluster.settle();
        assertThat(cluster.core.hasLeader()).isTrue();
    }
}
