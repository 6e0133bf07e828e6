package io.pbft.replica.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.protocol.message.StateNodes;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests a Byzantine source that responds just before each timeout (rule: slow progress). */
class DrippingSourceTest extends StateSyncFixture {
    private final TreeMap<Integer, List<MessageInFlight>> arrivals = new TreeMap<>();
    private int now;

    /**
     * Runs one tick. Responses take {@code roundTrip} ticks, except those of replica {@code faulty}, which take {@code
     * dripTicks} and contain at most {@code nodesMax} nodes.
     */
    private void tick(int roundTrip, int faulty, int dripTicks, int nodesMax) {
        now++;
        syncs.forEach(StateSync::tick);
        servers.forEach(StateServer::tick);
        arrivals.getOrDefault(now, List.of()).forEach(this::deliver);
        while (!letters.isEmpty()) {
            MessageInFlight letter = letters.remove();
            if (letter.message() instanceof StateNodes response) {
                boolean drips = letter.from() == faulty;
                List<StateNodes.Node> nodes = response.nodes().stream()
                        .limit(drips ? nodesMax : Integer.MAX_VALUE)
                        .toList();
                arrivals.computeIfAbsent(now + (drips ? dripTicks : roundTrip), due -> new ArrayList<>())
                        .add(new MessageInFlight(
                                letter.from(), 3, new StateNodes(response.seq(), !nodes.isEmpty(), nodes)));
            } else {
                deliver(letter);
            }
        }
    }

    private int ticksToFetch(int roundTrip, int faulty, int dripTicks, int nodesMax) {
        start(3, new MemoryStateStore(new MemoryStateStore.Disk()));
        installed.clear();
        arrivals.clear();
        now = 0;
        fetch(SEQ);
        while (installed.isEmpty() && now < 10_000) {
            tick(roundTrip, faulty, dripTicks, nodesMax);
        }
        assertThat(installed).hasSize(1);
        assertThat(installed.get(0).root()).isEqualTo(root);
        return now;
    }

    /**
     * The timeout is 10 ticks for a round trip of 1 tick, and 50 ticks for one of 10. Replica 0 receives the request for
     * the root, which it can delay once, because no round trip is known yet.
     */
    @ParameterizedTest
    @CsvSource({"1, 0", "1, 1", "1, 256", "10, 0", "10, 1", "10, 256"})
    void drippingSourceSlowsTransferOnlySlightly(int roundTrip, int nodesMax) {
        int alone = ticksToFetch(roundTrip, -1, 0, 0);
        int[] delays = roundTrip == 1 ? new int[] {1, 2, 3, 8} : new int[] {10, 15, 19, 21, 48};
        for (int dripTicks : delays) {
            for (int faulty = 0; faulty < 3; faulty++) {
                int ticks = ticksToFetch(roundTrip, faulty, dripTicks, nodesMax);
                assertThat(ticks)
                        .as("replica " + faulty + " responds after " + dripTicks + " ticks")
                        .isLessThanOrEqualTo(3 * alone + (faulty == 0 ? dripTicks : 0));
            }
        }
    }

    /** After an outage, the correct sources are in a long backoff, which only a probe ends early. */
    @Test
    void drippingSourceDoesNotSuppressProbes() {
        fetch(SEQ);
        for (int i = 0; i < 3_700; i++) {
            syncs.get(3).tick();
            letters.clear();
        }
        for (int i = 0; i < 10_000 && installed.isEmpty(); i++) {
            tick(1, 0, 8, 1);
            if (syncs.get(3)
                    .report()
                    .filter(report -> report.bytesReceived() == 0)
                    .isPresent()) {
                // The Byzantine source is the first to be reachable again.
                arrivals.values().forEach(due -> due.removeIf(letter -> letter.from() != 0));
            }
        }
        isInstalled(SEQ);
        assertThat(now).isLessThan(8 * StateSync.TIMEOUT_MILLIS / TICK_MILLIS);
    }
}
