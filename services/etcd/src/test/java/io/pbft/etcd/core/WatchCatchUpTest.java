package io.pbft.etcd.core;

import static io.pbft.crypto.Bytes.utf8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.RequestOp;
import io.pbft.etcd.api.Watch.WatchCancelRequest;
import io.pbft.etcd.api.Watch.WatchCreateRequest;
import io.pbft.etcd.api.Watch.WatchProgressRequest;
import io.pbft.etcd.api.Watch.WatchResponse;
import io.pbft.etcd.store.EtcdMachine;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Counts the pages of the history that watchers need after they resume at an old revision. */
class WatchCatchUpTest {
    /** The pages that the history of {@link #fillHistory} occupies if none of its keys is skipped. */
    private static final int PAGES = 20;

    private LocalCluster cluster = new LocalCluster();
    private int pages;

    /** Writes 100 revisions. Afterwards, the cluster sends a page only when the test calls {@link #sendPage}. */
    private long fillHistory() {
        long revision = 0;
        for (int i = 0; i < 100; i++) {
            revision = cluster.put("m" + i, "v".repeat(45_000));
        }
        holdPages();
        return revision;
    }

    private void holdPages() {
        cluster.held = command -> command.mode() == Effects.Mode.STALE;
    }

    private void sendPage() {
        LocalCluster.SentCommand page = cluster.sent.remove();
        pages++;
        cluster.core.onResponse(page.id(), cluster.execute(page));
        cluster.settle();
    }

    private void sendAllPages() {
        while (!cluster.sent.isEmpty()) {
            sendPage();
        }
    }

    private static WatchCreateRequest key(String key, long start) {
        return WatchCreateRequest.of(utf8(key), Bytes.EMPTY, start);
    }

    /** Returns keys on both sides of the history's keys, so that a shared read cannot skip those. */
    private static String idle(int index) {
        return (index % 2 == 0 ? "a" : "z") + index;
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 200})
    void watchersAtDifferentRevisionsShareTheirReads(int streams) {
        fillHistory();
        List<LocalCluster.Client> clients =
                IntStream.range(0, streams).mapToObj(i -> cluster.watch()).toList();
        for (int i = 0; i < 200; i++) {
            clients.get(i % streams).stream.send(key(idle(i), 2 + i % 100));
        }
        cluster.txn(IntStream.range(0, 100)
                .<RequestOp>mapToObj(i -> PutRequest.of(utf8(idle(i)), utf8("new"), 0))
                .toList());
        sendAllPages();
        assertThat(clients.stream().flatMap(client -> client.events().stream())).hasSize(100);
        assertThat(pages).isLessThan(3 * PAGES);
    }

    /** etcd's Go client resumes its next watcher only after the previous one has been created. */
    @Test
    void watchersThatResumeOneAtATimeShareTheirReads() {
        fillHistory();
        LocalCluster.Client client = cluster.watch();
        for (int i = 0; i < 150; i++) {
            client.send(key(idle(i), 2));
            sendPage();
        }
        assertThat(client.send(new WatchProgressRequest())).isEmpty();
        sendAllPages();
        assertThat(client.drain()).extracting(WatchResponse::watchId).containsExactly(-1L);
        assertThat(pages).isLessThan(150 + 3 * PAGES);
    }

    @Test
    void oldWatchersDelayNeitherNewEventsNorARecentWatcher() {
        long last = fillHistory();
        for (int i = 0; i < 50; i++) {
            cluster.watch().send(key(idle(i), 2 + i));
        }
        LocalCluster.Client client = cluster.watch();
        client.send(key("live", 0));
        cluster.put("live", "v");
        sendPage();
        sendPage();
        assertThat(client.events()).hasSize(1);

        client.send(key("m99", last));
        IntStream.range(0, 4).forEach(i -> sendPage());
        assertThat(client.events()).hasSize(1);
    }

    @Test
    void watcherIsNotStarvedByOlderAndNewerArrivals() {
        long last = fillHistory();
        LocalCluster.Client client = cluster.watch();
        LocalCluster.Client others = cluster.watch();
        others.send(key("a", 2));
        client.send(key("m50", 42));
        for (int i = 0; i < 2 * PAGES; i++) {
            others.send(key(idle(2 * i), 2));
            others.send(key(idle(2 * i + 1), last));
            sendPage();
        }
        assertThat(client.events()).hasSize(1);
    }

    @Test
    void largeValuesBetweenTheWatchedKeysAreNotRead() {
        cluster.put("m", "v".repeat(1_000_000));
        holdPages();
        LocalCluster.Client client = cluster.watch();
        client.stream.send(key("a", 2));
        client.send(key("z", 2));
        sendAllPages();
        assertThat(pages).isOne();
    }

    @Test
    void watchersShareAReadIfScanningTheBufferForEachWouldCostMore() {
        cluster.watch().send(key("live", 0));
        cluster.fill(2_000, 0, 0);
        holdPages();
        LocalCluster.Client client = cluster.watch();
        for (int i = 1_000; i < 2_000; i++) {
            client.stream.send(key("k00" + i, 2));
        }
        cluster.core.flush();
        LocalCluster.SentCommand creation = cluster.sent.remove();
        cluster.core.onResponse(creation.id(), cluster.execute(creation));
        cluster.core.flush();
        assertThat(client.unread.stream().filter(response -> !response.created()))
                .hasSize(Watches.ROUND_EVENTS_MAX / 2_000);
        sendAllPages();
        assertThat(client.events()).hasSize(1_000);
        assertThat(pages).isOne();
    }

    @Test
    void stalledAndCanceledWatchersCauseNoFurtherReads() {
        fillHistory();
        cluster.watch().stream.send(WatchCreateRequest.of(utf8("m"), utf8("n"), 2));
        LocalCluster.Client client = cluster.watch();
        client.send(key("a", 2));
        client.send(new WatchCancelRequest(0));
        sendAllPages();
        assertThat(pages).isLessThan(PAGES / 2);
    }

    @Test
    void revisionThatIsTooLargeCancelsOnlyTheWatchersThatNeedAllOfIt() {
        cluster = new LocalCluster(
                new EtcdMachine(), new FrontEnd.Settings(0, 0, 1, 1, 0, 0, 1 << 20, 1, 1 << 20, 16 << 20, 64 << 20));
        cluster.fill(100, 10_000, 0);
        LocalCluster.Client client = cluster.watch();
        client.stream.send(WatchCreateRequest.of(utf8("k"), utf8("l"), 2));
        client.stream.send(WatchCreateRequest.of(utf8("k"), utf8("k000040"), 2));
        assertThat(client.send(WatchCreateRequest.of(utf8("k000060"), utf8("l"), 2)))
                .filteredOn(response -> !response.created())
                .extracting(
                        WatchResponse::watchId,
                        WatchResponse::canceled,
                        response -> response.events().size())
                .containsExactlyInAnyOrder(tuple(0L, true, 0), tuple(1L, false, 40), tuple(2L, false, 40));
    }

    @Test
    void compactionCancelsOnlyTheWatchersBeforeIt() {
        long last = fillHistory();
        LocalCluster.Client client = cluster.watch();
        client.stream.send(key("m99", 2));
        client.stream.send(key("m99", 50));
        client.send(key("m99", last));
        cluster.compact(last);
        cluster.advance(5_000);
        sendAllPages();
        assertThat(client.drain())
                .extracting(
                        WatchResponse::watchId,
                        WatchResponse::compactRevision,
                        response -> response.events().size())
                .containsExactly(tuple(0L, last, 0), tuple(1L, last, 0), tuple(2L, 0L, 1));
    }
}
