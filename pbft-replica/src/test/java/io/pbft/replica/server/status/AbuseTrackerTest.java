package io.pbft.replica.server.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.NodeId;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class AbuseTrackerTest {
    private long seconds;
    private final AbuseTracker watch = new AbuseTracker(() -> TimeUnit.SECONDS.toNanos(seconds));

    private void allAtOnce(int host) throws UnknownHostException {
        watch.onClientThrottled(NodeId.client(1));
        watch.onClientNotReading(NodeId.client(2));
        watch.onUnauthenticatedPeer(InetAddress.getByAddress(new byte[] {10, 0, (byte) (host >> 8), (byte) host}));
    }

    @Test
    void repeatedAbuseIsReportedUntilAMinuteAfterItStops() throws Exception {
        for (int i = 0; i < AbuseTracker.INCIDENTS_MIN; i++) {
            assertThat(watch.recentReport()).isEqualTo(AbuseReport.NONE);
            seconds++;
            allAtOnce(Math.min(i, 1));
        }
        assertThat(watch.recentReport())
                .isEqualTo(new AbuseReport(List.of(1), List.of(2), List.of("10.0.0.1", "10.0.0.0"), List.of()));
        seconds += 61;
        assertThat(watch.recentReport()).isEqualTo(AbuseReport.NONE);
    }

    @Test
    void occasionalBurstsAreNotReported() throws Exception {
        for (int i = 0; i < 1_000; i++) {
            seconds = i / 100 * 61L;
            allAtOnce(1);
            assertThat(watch.recentReport()).isEqualTo(AbuseReport.NONE);
        }
    }

    @Test
    void changingAddressesAreDetectedWithBoundedMemory() throws Exception {
        for (int host = 0; host < 4 * AbuseTracker.TRACKED_MAX; host++) {
            seconds = host / AbuseTracker.TRACKED_MAX;
            allAtOnce(host);
        }
        assertThat(watch.recentReport().strangers())
                .hasSize(AbuseReport.LIST_SIZE_MAX)
                .allMatch(address -> address.startsWith("10.0.3."));
    }

    @Test
    void clientIsExpensiveOnceItsLongTurnsAddUpToThreeSeconds() {
        watch.onLongTurn(1, Duration.ofSeconds(2));
        watch.onLongTurn(2, Duration.ofSeconds(20));
        assertThat(watch.recentReport().expensive()).containsExactly(2);
        seconds += 5;
        watch.onLongTurn(1, Duration.ofSeconds(1));
        assertThat(watch.recentReport().expensive()).containsExactly(2, 1);
    }
}
