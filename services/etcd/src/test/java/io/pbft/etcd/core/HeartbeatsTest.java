package io.pbft.etcd.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Status;
import io.pbft.protocol.ProtocolParameters;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HeartbeatsTest {
    private final LocalCluster cluster = new LocalCluster();

    private static boolean isLost(FrontEnd core) {
        return core.isLeaderLost(ProtocolParameters.DEFAULT, 1);
    }

    @ParameterizedTest
    @CsvSource({"1, 1000, 6000", "2, 1000, 8000", "1, 10000, 15000", "3, 20000, 125000"})
    void leaderIsLostOnlyAfterTheTimeForAllViewChanges(int faulty, int viewChangeMillis, int lostMillis) {
        ProtocolParameters parameters = ProtocolParameters.builder()
                .viewChangeTimeoutMillis(viewChangeMillis)
                .build();
        cluster.held = command -> true;
        cluster.advance(lostMillis - 100);
        assertThat(cluster.core.hasLeader()).isFalse();
        assertThat(cluster.core.isLeaderLost(parameters, faulty)).isFalse();
        cluster.advance(100);
        assertThat(cluster.core.isLeaderLost(parameters, faulty)).isTrue();
        cluster.held = command -> false;
        cluster.settle();
        assertThat(cluster.core.isLeaderLost(parameters, faulty)).isFalse();
    }

    @Test
    void statusWithoutALeaderReportsTheLastHeartbeatOnce() {
        cluster.put("k", "v");
        cluster.advance(500);
        Status last = cluster.status();
        Status leaderless = new Status(last.header(), last.compactRevision(), last.dbSize(), false);
        assertThat(last.hasLeader()).isTrue();
        cluster.held = command -> true;
        List<Object> early = cluster.start(cluster.core::status);
        cluster.advance(2_000);
        assertThat(early).containsExactly(leaderless);
        assertThat(cluster.status()).isEqualTo(leaderless);
        cluster.held = command -> false;
        cluster.settle();
        assertThat(early).hasSize(1);
        assertThat(cluster.status()).isEqualTo(last);
    }

    @Test
    void pauseOfTheFrontEndIsNotAnOutage() {
        cluster.core.tick(60_000);
        assertThat(cluster.core.hasLeader()).isTrue();
        assertThat(isLost(cluster.core)).isFalse();
    }

    @Test
    void startingFrontEndLosesTheLeaderOnlyIfItsFirstHeartbeatFails() {
        List<Long> sent = new ArrayList<>();
        FrontEnd core = new FrontEnd(LocalCluster.settings(2, 1, 1), (id, mode, command) -> sent.add(id));
        for (int millis = 0; millis < 15_000; millis += 100) {
            core.tick(millis);
            core.flush();
        }
        assertThat(core.hasLeader()).isFalse();
        assertThat(isLost(core)).isFalse();
        core.onFailure(sent.get(0), new EtcdException(EtcdError.TIMEOUT));
        assertThat(isLost(core)).isTrue();
    }
}
