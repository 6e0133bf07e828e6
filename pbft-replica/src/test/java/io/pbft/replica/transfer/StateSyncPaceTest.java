package io.pbft.replica.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.message.StateNodes;
import io.pbft.replica.TransferReport;
import java.lang.reflect.Proxy;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.assertj.core.data.Offset;
import org.junit.jupiter.api.Test;

/** Tests the size of responses and the time estimates of a state transfer. */
class StateSyncPaceTest extends StateSyncFixture {
    @Test
    void responsesHaveAboutTheTargetSize() {
        for (int id = 0; id < 3; id++) {
            for (int i = 0; i < 20_000; i++) {
                stores.get(id).state().put(Bytes.utf8("long-" + i), Bytes.utf8("x".repeat(100)));
            }
        }
        checkpoint(2 * SEQ, Map.of());
        assertThat(largestAnswer(0))
                .isBetween(StateSync.RESPONSE_TARGET_BYTES / 2, 2 * StateSync.RESPONSE_TARGET_BYTES);
        assertThat(largestAnswer(5)).as("distant sources").isGreaterThan(StateSync.RESPONSE_TARGET_BYTES / 2);
    }

    private int largestAnswer(int oneWayTicks) {
        start(3, new MemoryStateStore(new MemoryStateStore.Disk()));
        installed.clear();
        int[] largest = new int[1];
        for (int id = 0; id < 3; id++) {
            lies.set(id, message -> {
                int bytes = ((StateNodes) message)
                        .nodes().stream()
                                .mapToInt(node -> node.content().size())
                                .sum();
                largest[0] = Math.max(largest[0], bytes);
                return message;
            });
        }
        fetch(2 * SEQ);
        Deque<List<MessageInFlight>> underWay = new ArrayDeque<>(Collections.nCopies(oneWayTicks, List.of()));
        for (int i = 0; i < 10_000 && installed.isEmpty(); i++) {
            tickFarAway(underWay);
        }
        isInstalled(2 * SEQ);
        return largest[0];
    }

    @Test
    void reportEstimatesTheRemainingFetchTime() {
        fetch(SEQ);
        assertThat(syncs.get(3).report().orElseThrow().secondsLeft())
                .as("no nodes received")
                .isZero();
        deliver(30);
        int ticks = 1_000;
        for (int i = 0; i < ticks; i++) {
            syncs.get(3).tick();
        }
        TransferReport report = syncs.get(3).report().orElseThrow();
        double share = (double) (report.bytesExpected() - report.bytesReceived()) / report.bytesReceived();
        assertThat((double) report.secondsLeft())
                .isCloseTo(1 + share * ticks * TICK_MILLIS / 1_000, Offset.offset(0.51));
        assertThat(report.timeInWords()).isEqualTo(", about " + report.secondsLeft() + " s left");
    }

    /** There is no estimate while the store finishes other writes or has installed too little. */
    @Test
    void reportEstimatesTheRemainingInstallTime() {
        double[] committed = new double[1];
        seen = store -> with(
                StateStore.class,
                store,
                "install",
                install -> with(StateInstall.class, (StateInstall) install, "commitProgress", part -> committed[0]));
        start(3, new MemoryStateStore(disk, this::write));
        slowDisk = true;
        fetch(SEQ);
        deliverAll();
        tick();
        assertThat(secondsLeftAfter(60)).as("install not started").isZero();
        committed[0] = 0.000_01;
        assertThat(secondsLeftAfter(1)).as("install just started").isZero();
        committed[0] = 0.25;
        assertThat(secondsLeftAfter(9)).isBetween(30L, 32L);
        committed[0] = 1;
        assertThat(secondsLeftAfter(1)).isZero();
    }

    private long secondsLeftAfter(int seconds) {
        for (int i = 0; i < seconds * 1_000 / TICK_MILLIS; i++) {
            tick();
        }
        TransferReport report = syncs.get(3).report().orElseThrow();
        assertThat(report.phase()).isEqualTo("INSTALLING");
        return report.secondsLeft();
    }

    /** Returns a proxy for {@code real} that replaces the result of one method. */
    private static <T> T with(Class<T> type, T real, String method, UnaryOperator<Object> instead) {
        return type.cast(
                Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (proxy, called, values) -> {
                    Object given = called.invoke(real, values);
                    return called.getName().equals(method) ? instead.apply(given) : given;
                }));
    }
}
