package io.pbft.etcd.core;

import static io.pbft.crypto.Bytes.utf8;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.KeyValue;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.Kv.DeleteRangeResponse;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.PutResponse;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RangeResponse;
import io.pbft.etcd.api.Kv.SortOrder;
import io.pbft.etcd.api.Kv.SortTarget;
import io.pbft.etcd.api.Lease.LeaseGrantRequest;
import io.pbft.etcd.api.Lease.LeaseGrantResponse;
import io.pbft.etcd.api.Watch.Event;
import io.pbft.etcd.api.Watch.WatchCreateRequest;
import io.pbft.etcd.store.EtcdMachine;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Counts the state entries that requests for large ranges access. */
class LargeRangesTest {
    /** The entries of a request that reads only the two ends of its range. */
    private static final int SMALL = 500;

    /** The entries of a heartbeat with a backlog. */
    private static final int STEP = 11_000;

    private static final Bytes FIRST = utf8("k");
    private static final Bytes END = utf8("l");

    private LocalCluster cluster = new LocalCluster();

    private static RangeRequest sorted(SortOrder order, SortTarget target, int limit) {
        return new RangeRequest(FIRST, END, limit, 0, order, target, false, false, false, 0, 0, 0, 0);
    }

    private static List<String> keys(RangeResponse response) {
        return response.kvs().stream().map(kv -> kv.key().toUtf8()).toList();
    }

    private DeleteRangeResponse delete(String from, String to) {
        return cluster.call(
                done -> cluster.core.deleteRange(new DeleteRangeRequest(utf8(from), utf8(to), false), done));
    }

    private RangeResponse cheapRange(RangeRequest request) {
        cluster.entries = 0;
        RangeResponse response = cluster.range(request);
        assertThat(cluster.entries).as("entries").isLessThan(SMALL);
        return response;
    }

    private LocalCluster.Client watch(long revision) {
        LocalCluster.Client client = cluster.watch();
        client.stream.send(new WatchCreateRequest(FIRST, END, revision, false, List.of(), true, 0, false));
        return client;
    }

    @Tag("slow")
    @Test
    void moreKeysThanARevisionHasPositionsAreDeletedInOneRevisionInBoundedSteps() {
        cluster.fill(70_000, 1, 0);
        long before = cluster.put("other", "");
        cluster.commandEntriesMax = 0;
        DeleteRangeResponse response = delete("k", "l");
        assertThat(response.deleted()).isEqualTo(70_000);
        assertThat(response.header().revision()).isEqualTo(before + 1);

        long now = cluster.nowMillis;
        assertThat(cheapRange(RangeRequest.of(FIRST, END, 1, 0)).count()).isZero();
        assertThat(cheapRange(RangeRequest.of(FIRST, END, 1, before)).count()).isEqualTo(70_000);
        assertThat(cluster.put("other", "")).isEqualTo(before + 2);
        assertThat(cluster.nowMillis)
                .as("time after requests that need not wait")
                .isEqualTo(now);

        cluster.put("k069999", "again");
        assertThat(cluster.range(RangeRequest.of(FIRST, END, 0, 0)).kvs())
                .extracting(KeyValue::version)
                .containsExactly(1L);
        List<Event> events = watch(before + 1).events();
        assertThat(events).hasSize(70_001);
        assertThat(events.subList(0, 70_000))
                .allMatch(event -> event.kv().modRevision() == before + 1 && event.prevKv() != null)
                .extracting(event -> event.kv().key())
                .isSorted();
        assertThat(cluster.commandEntriesMax).isLessThan(STEP);
    }

    /** The large values are adjacent, and the keys that share a position would not fit into one page with them. */
    @Test
    void watcherReceivesLargePreviousValuesOfALargeDelete() {
        cluster.fill(19_000, 0, 0);
        for (int i = 10; i < 30; i++) {
            cluster.put("k0000" + i, "v".repeat(90_000));
        }
        long revision = delete("k", "l").header().revision();
        assertThat(watch(revision).events()).hasSize(19_000);
    }

    @Test
    void putsThatWaitForALargeDeleteDoNotBlockOtherWrites() {
        cluster.fill(15_000, 0, 0);
        long now = cluster.nowMillis;
        delete("k", "l");
        List<List<Object>> waiting = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            PutRequest put = PutRequest.of(utf8("kz" + i), Bytes.EMPTY, 0);
            waiting.add(cluster.<PutResponse>start(done -> cluster.core.put(put, done)));
        }
        List<Object> other = cluster.<PutResponse>start(
                done -> cluster.core.put(PutRequest.of(utf8("other"), Bytes.EMPTY, 0), done));

        // The delete cannot proceed, because no time passes and so there is no heartbeat.
        for (int commands = 0; commands < 500 && other.isEmpty(); commands++) {
            cluster.core.flush();
            LocalCluster.SentCommand command = cluster.sent.remove();
            cluster.core.onResponse(command.id(), cluster.execute(command));
        }
        assertThat(other).singleElement().isInstanceOf(PutResponse.class);
        assertThat(waiting).allMatch(List::isEmpty);
        assertThat(cluster.nowMillis).isEqualTo(now);

        cluster.settle();
        assertThat(waiting).allMatch(outcome -> outcome.get(0) instanceof PutResponse);
    }

    @Test
    void leaseExpiresAfterItsKeysOfALargeDeleteAreDetached() {
        cluster.<LeaseGrantResponse>call(done -> cluster.core.leases().grant(new LeaseGrantRequest(2, 7), done));
        cluster.fill(15_000, 0, 7);
        cluster.put("leased", Bytes.EMPTY, 7);
        cluster.advance(3_200);
        long revision = delete("k", "l").header().revision();
        cluster.advance(2_000);
        assertThat(cluster.get("leased").count()).isZero();
        assertThat(cluster.status().header().revision()).isEqualTo(revision + 1);
        assertThat(cluster.state.scan(utf8("a"), Bytes.EMPTY, 1)).isEmpty();
    }

    @Test
    void earlierDeletesDoNotCountAgainstARange() {
        cluster.fill(33_001, 0, 0);
        for (String end : List.of("k008000", "k016000")) {
            delete("k", end);
        }
        for (String from : List.of("k024000", "k016001")) {
            delete(from, "l");
        }
        cluster.advance(2_000);
        for (SortOrder order : SortOrder.values()) {
            assertThat(keys(cheapRange(sorted(order, SortTarget.KEY, 1)))).containsExactly("k016000");
        }
        cluster.entries = 0;
        assertThat(delete("k", "l").deleted()).isOne();
        assertThat(cluster.entries).isLessThan(SMALL);
    }

    @ParameterizedTest
    @CsvSource({"ASCEND, k000000, k000001", "DESCEND, k019999, k019998"})
    void limitedRangeAndItsCountCostAboutAsMuchAsTheResult(SortOrder order, String first, String second) {
        cluster.fill(20_000, 10, 0);
        RangeResponse response = cheapRange(sorted(order, SortTarget.KEY, 2));
        assertThat(keys(response)).containsExactly(first, second);
        assertThat(response.count()).isEqualTo(20_000);
        assertThat(response.more()).isTrue();
    }

    @Test
    void countOfAPastRevisionReadsOnlyTheKeysNearLaterChanges() {
        cluster.fill(20_000, 0, 0);
        long revision = cluster.status().header().revision();
        cluster.fill(1_000, 1, 0);
        delete("k007000", "k007010");
        cluster.put("k015000x", "");
        assertThat(cheapRange(RangeRequest.of(utf8("k002500"), END, 1, revision))
                        .count())
                .isEqualTo(17_500);
    }

    @ParameterizedTest
    @EnumSource(SortTarget.class)
    void limitedRangeBuffersOnlyItsResultEvenWithVersion2(SortTarget target) {
        cluster = new LocalCluster(
                EtcdMachine.version2(), new FrontEnd.Settings(0, 0, 1, 1, 0, 0, 100_000, 1, 1, 16 << 20, 64 << 20));
        cluster.fill(1_000, 1_000, 0);
        cluster.put("k000999", "v".repeat(1_000));
        cluster.put("k001000", "u");
        RangeResponse response = cluster.range(sorted(SortOrder.DESCEND, target, 2));
        assertThat(keys(response)).hasSize(2).containsAnyOf("k000999", "k001000");
        assertThat(response.count()).isEqualTo(1_001);
    }

    @Test
    void heartbeatsIndexTheKeysOfVersion2InBoundedSteps() {
        cluster.machine = EtcdMachine.version2();
        cluster.fill(30_000, 0, 0);
        cluster.machine = new EtcdMachine();
        cluster.commandEntriesMax = 0;
        cluster.advance(2_000);
        assertThat(cluster.commandEntriesMax).isLessThan(STEP);
        assertThat(cheapRange(RangeRequest.of(FIRST, END, 1, 0)).count()).isEqualTo(30_000);
    }
}
