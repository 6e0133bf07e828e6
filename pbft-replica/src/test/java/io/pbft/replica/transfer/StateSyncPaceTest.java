package io.pbft.replica.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.message.StateNodes;
import io.pbft.replica.TransferReport;
import io.pbft.replica.core.checkpoint.FetchHaste;
import java.lang.reflect.Proxy;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.assertj.core.data.Offset;
import org.junit.jupiter.api.Test;

/** How much is asked for at a time, and how long it takes, while others may need the same processors. */
class StateSyncPaceTest extends StateSyncBench {
    @Test
    void mostOfALargeStateCanWaitWhileTheOthersGoOn() {
        becomesLarge(2 * SEQ);
        fetch(2 * SEQ);
        deliver(12);
        othersGoOnTo(3 * SEQ);
        assertThat(paces).as("the beginning").containsExactly(true);
        paces.clear();
        run(10_000);
        assertThat(installed.get(0).seq()).isEqualTo(2 * SEQ);
        assertThat(paces).as("the rest, and what has changed").containsExactly(false, true);
    }

    @Test
    void nothingIsAskedForWhileItIsNotItsTurn() {
        requestsAtOnce = 0;
        fetch(SEQ);
        for (int i = 0; i < 100; i++) {
            tick();
        }
        assertThat(syncs.get(3).report().orElseThrow().bytesReceived()).isZero();
        requestsAtOnce = 1;
        syncs.get(3).tick();
        assertThat(letters).as("one request for each source").hasSizeLessThanOrEqualTo(3);
        run(1_000);
        isInstalled(SEQ);
        assertThat(notes).isEmpty();
    }

    /** A source reads it between its votes, which clients wait for. */
    @Test
    void oneRequestAtATimeIsASmallOne() {
        for (int id = 0; id < 3; id++) {
            for (int i = 0; i < 20_000; i++) {
                stores.get(id).state().put(Bytes.utf8("long-" + i), Bytes.utf8("x".repeat(100)));
            }
        }
        checkpoint(2 * SEQ, Map.of());
        int usual = largestAnswer(0);
        requestsAtOnce = 1;
        int small = largestAnswer(0);
        assertThat(largestAnswer(5)).as("of sources that are far away").isGreaterThan(StateSync.REQUEST_BYTES / 2);
        assertThat(usual).isBetween(StateSync.REQUEST_BYTES / 2, 2 * StateSync.REQUEST_BYTES);
        assertThat(small).isBetween(StateSync.SMALL_REQUEST_BYTES / 2, 2 * StateSync.SMALL_REQUEST_BYTES);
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
        Deque<List<Letter>> underWay = new ArrayDeque<>(Collections.nCopies(oneWayTicks, List.of()));
        for (int i = 0; i < 10_000 && installed.isEmpty(); i++) {
            tickFarAway(underWay);
        }
        isInstalled(2 * SEQ);
        return largest[0];
    }

    @Test
    void theReportSaysHowLongItWillTakeAtThePaceOfBefore() {
        fetch(SEQ);
        assertThat(syncs.get(3).report().orElseThrow().secondsLeft())
                .as("nothing has come")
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

    /** The store may have to write other things first, and its first pieces tell nothing of the others. */
    @Test
    void theReportSaysHowLongInstallingTakes() {
        double[] committed = new double[1];
        seen = store -> with(
                StateStore.class,
                store,
                "install",
                install -> with(StateInstall.class, (StateInstall) install, "committed", part -> committed[0]));
        start(3, new MemoryStateStore(disk, this::write));
        slowDisk = true;
        fetch(SEQ);
        deliverAll();
        tick();
        assertThat(secondsLeftAfter(60)).as("it has not begun").isZero();
        committed[0] = 0.000_01;
        assertThat(secondsLeftAfter(1)).as("it has only begun").isZero();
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

    /** {@code real}, but for what one of its methods gives. */
    private static <T> T with(Class<T> type, T real, String method, UnaryOperator<Object> instead) {
        return type.cast(
                Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (proxy, called, values) -> {
                    Object given = called.invoke(real, values);
                    return called.getName().equals(method) ? instead.apply(given) : given;
                }));
    }

    /** They may need this replica to go on: then no later target is named any more. */
    @Test
    void whereTheOthersStandStillAnInstallWaitsForNoTurn() {
        becomesLarge(2 * SEQ);
        slowDisk = true;
        fetch(2 * SEQ);
        for (int i = 0; i < 10_000 && writes.isEmpty(); i++) {
            tick();
        }
        othersGoOnTo(3 * SEQ);
        installPaces.clear();
        tick();
        assertThat(installPaces).as("the others go on").containsExactly(false);
        for (int i = 0; i < FetchHaste.ALONE_MILLIS / TICK_MILLIS; i++) {
            tick();
        }
        assertThat(installPaces).as("they do not any more").contains(true);
        assertThat(installed).isEmpty();
    }
}
