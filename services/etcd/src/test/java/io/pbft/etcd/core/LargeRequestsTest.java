package io.pbft.etcd.core;

import static io.pbft.crypto.Bytes.utf8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.KeyValue;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.Kv.DeleteRangeResponse;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.PutResponse;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RangeResponse;
import io.pbft.etcd.api.Kv.RequestOp;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.api.Lease;
import io.pbft.etcd.api.Lease.LeaseGrantRequest;
import io.pbft.etcd.api.Lease.LeaseGrantResponse;
import io.pbft.etcd.api.Lease.LeaseRevokeRequest;
import io.pbft.etcd.api.Lease.LeaseRevokeResponse;
import io.pbft.etcd.api.Lease.LeaseTimeToLiveRequest;
import io.pbft.etcd.api.Lease.LeaseTimeToLiveResponse;
import io.pbft.etcd.api.Watch.WatchCreateRequest;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.etcd.wire.GatewayJson;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/** Tests validation, limits, and requests that need more than one command. */
class LargeRequestsTest {
    private static final Bytes FIRST = utf8("k");
    private static final Bytes END = utf8("l");

    private LocalCluster cluster = new LocalCluster();

    private static void assertFails(EtcdError error, ThrowingCallable request) {
        assertThatThrownBy(request).hasMessage(error.text());
    }

    private static PutRequest put(String key) {
        return PutRequest.of(utf8(key), Bytes.EMPTY, 0);
    }

    private static DeleteRangeRequest delete(String key, String end) {
        return new DeleteRangeRequest(utf8(key), utf8(end), false);
    }

    private static TxnRequest either(RequestOp success, RequestOp failure) {
        return new TxnRequest(List.of(), List.of(success), List.of(failure));
    }

    @Test
    void invalidRequestsAreRejectedWithoutACommand() {
        int before = cluster.commands;
        Bytes value = utf8("v");
        assertFails(EtcdError.EMPTY_KEY, () -> cluster.get(""));
        assertFails(EtcdError.KEY_TOO_LONG, () -> cluster.put("k".repeat(4_001), ""));
        assertFails(EtcdError.REQUEST_TOO_LARGE, () -> cluster.put("k", "v".repeat(3 << 19)));
        assertFails(
                EtcdError.VALUE_PROVIDED,
                () -> cluster.txn(List.of(new PutRequest(FIRST, value, 0, false, true, false))));
        assertFails(
                EtcdError.LEASE_PROVIDED,
                () -> cluster.txn(List.of(new PutRequest(FIRST, value, 1, false, false, true))));
        assertFails(EtcdError.TOO_MANY_OPS, () -> cluster.txn(Collections.nCopies(129, RangeRequest.of(FIRST))));
        assertFails(EtcdError.TOO_MANY_OPS, () -> cluster.txn(Collections.nCopies(128, either(put("a"), put("b")))));
        assertFails(EtcdError.DUPLICATE_KEY, () -> cluster.txn(List.of(put("a"), put("a"))));
        assertFails(EtcdError.DUPLICATE_KEY, () -> cluster.txn(List.of(put("e"), delete("a", "g"), delete("b", "c"))));
        assertFails(EtcdError.DUPLICATE_KEY, () -> cluster.txn(List.of(either(put("a"), put("b")), delete("b", ""))));
        assertThat(cluster.commands).isEqualTo(before);
        assertThat(cluster.txn(List.of(either(put("a"), put("a")), delete("b", "c"), put("c")))
                        .responses())
                .hasSize(3);
    }

    @Test
    void boundsMayBeLongerThanKeys() {
        String longest = "k".repeat(4_000);
        cluster.put(longest, "v");
        assertThat(cluster.get(longest).count()).isOne();
        assertThat(cluster.get(longest + "k").count()).isZero();
        assertThat(cluster.range(RangeRequest.of(FIRST, utf8(longest + longest), 0, 0))
                        .count())
                .isOne();
        assertThat(cluster.range(RangeRequest.of(utf8(longest + longest), END, 0, 0))
                        .count())
                .isZero();
    }

    @Test
    void largestValueSurvivesARoundTrip() {
        String value = "0123456".repeat(((3 << 19) - 100) / 7);
        cluster.put("k", value);
        assertThat(cluster.get("k").kvs().get(0).value()).isEqualTo(utf8(value));
    }

    @Test
    void paginatedListCountsTheRangeOnlyOnce() {
        cluster.fill(25_000, 1, 0);
        RangeResponse page = cluster.range(RangeRequest.of(FIRST, END, 500, 0));
        long revision = page.header().revision();
        cluster.txn(List.of(delete("k000700", "k000900")));
        int before = cluster.commands;
        int pages = 0;
        for (long left = 25_000; page.more(); pages++, left -= 500) {
            assertThat(page.count()).isEqualTo(left);
            page = cluster.range(
                    RangeRequest.of(KeyRange.keyPlusZeroByte(page.kvs().get(499).key()), END, 500, revision));
        }
        assertThat(pages).isEqualTo(49);
        assertThat(cluster.commands - before).isEqualTo(pages);
        assertFails(
                EtcdError.TOO_MANY_KEYS, () -> cluster.txn(List.of(put("a"), delete("k", "l"), RangeRequest.of(END))));
        assertThat(cluster.get("a").count()).isZero();
    }

    @Test
    void oldRevisionOfAFrequentlyChangedKeyIsFoundAcrossPages() {
        long first = cluster.put("k", "first");
        for (int i = 0; i < 25_000; i++) {
            cluster.<PutResponse>start(done -> cluster.core.put(put("k"), done));
        }
        cluster.settle();
        int before = cluster.commands;
        assertThat(cluster.range(RangeRequest.of(FIRST, Bytes.EMPTY, 0, first)).kvs())
                .extracting(KeyValue::value)
                .containsExactly(utf8("first"));
        assertThat(cluster.commands - before).isEqualTo(3);
    }

    @Test
    void callsThatDoNotFitIntoOneResultRunExactlyOnce() {
        cluster.put("k", "v".repeat(9_000));
        PutRequest touch = new PutRequest(FIRST, Bytes.EMPTY, 0, true, true, false);
        List<List<Object>> outcomes = new ArrayList<>();
        for (int i = 0; i < 1_000; i++) {
            outcomes.add(cluster.<PutResponse>start(done -> cluster.core.put(touch, done)));
        }
        cluster.settle();
        assertThat(outcomes.stream()
                        .map(outcome -> ((PutResponse) outcome.get(0)).prevKv().version())
                        .sorted())
                .isEqualTo(
                        IntStream.rangeClosed(1, 1_000).asLongStream().boxed().toList());
        assertThat(cluster.get("k").kvs().get(0).version()).isEqualTo(1_001);
    }

    @Test
    void leaseHasALimitedNumberOfKeys() {
        LeaseCalls leases = cluster.core.leases();
        cluster.<LeaseGrantResponse>call(done -> leases.grant(new LeaseGrantRequest(100, 7), done));
        cluster.fill(20_000, 0, 7);
        assertFails(EtcdError.TOO_MANY_LEASE_KEYS, () -> cluster.put("more", Bytes.EMPTY, 7));
        long revision = cluster.put("k000000", Bytes.EMPTY, 7);
        LeaseTimeToLiveResponse lease =
                cluster.call(done -> leases.timeToLive(new LeaseTimeToLiveRequest(7, true), done));
        assertThat(lease.keys()).hasSize(20_000).isSorted();
        LeaseRevokeResponse revoked = cluster.call(done -> leases.revoke(new LeaseRevokeRequest(7), done));
        assertThat(revoked.header().revision()).isEqualTo(revision + 1);
        assertThat(cluster.range(RangeRequest.of(FIRST, END, 1, 0)).count()).isZero();
    }

    @Test
    void compactionDuringPagesRestartsAReadButNeverAWrite() {
        cluster.fill(100, 10_000, 0);
        cluster.held = command -> command.mode() == Effects.Mode.STALE;
        List<Object> read =
                cluster.<RangeResponse>start(done -> cluster.core.range(RangeRequest.of(FIRST, END, 0, 0), done));
        cluster.settle();
        List<Object> write = cluster.<DeleteRangeResponse>start(
                done -> cluster.core.deleteRange(new DeleteRangeRequest(FIRST, END, true), done));
        cluster.settle();
        cluster.compact(cluster.put("k", "new"));
        cluster.advance(5_000);
        cluster.held = command -> false;
        cluster.settle();
        assertThat(write).containsExactly(EtcdError.RESPONSE_COMPACTED);
        assertThat(((RangeResponse) read.get(0)).kvs())
                .extracting(KeyValue::value)
                .containsExactly(utf8("new"));
    }

    @Test
    void largePutsLeaveMemoryForSmallCallsAndReleaseTheirOwn() {
        cluster =
                new LocalCluster(new EtcdMachine(), new FrontEnd.Settings(0, 0, 1, 1, 0, 0, 1 << 20, 1, 1, 1, 1 << 20));
        PutRequest put = PutRequest.of(utf8("k"), Bytes.wrap(new byte[100_000]), 0);
        for (int round = 0; round < 2; round++) {
            List<List<Object>> outcomes = new ArrayList<>();
            for (int i = 0; i < 20; i++) {
                outcomes.add(cluster.<PutResponse>start(done -> cluster.core.put(put, done)));
            }
            assertThat(cluster.get("absent").count()).isZero();
            // Each put counts twice, as a request and as its encoding.
            assertThat(outcomes.subList(0, 4)).allMatch(outcome -> outcome.get(0) instanceof PutResponse);
            assertThat(outcomes.subList(4, 20)).containsOnly(List.of(EtcdError.TOO_MANY_REQUESTS));
        }
    }

    @Test
    void smallPutsLeaveMemoryForWatchesAndLeases() {
        cluster = new LocalCluster(
                new EtcdMachine(), new FrontEnd.Settings(0, 0, 1, 1, 0, 0, 1 << 20, 1, 1, 1 << 20, 1 << 20));
        List<Object> last = List.of();
        for (int i = 0; i < 2_000; i++) {
            last = cluster.<PutResponse>start(done -> cluster.core.put(PutRequest.of(FIRST, END, 0), done));
        }
        assertThat(last).containsExactly(EtcdError.TOO_MANY_REQUESTS);

        List<Object> grant = cluster.<LeaseGrantResponse>start(
                done -> cluster.core.leases().grant(new LeaseGrantRequest(600, 7), done));
        LocalCluster.Client watcher = cluster.watch();
        watcher.send(WatchCreateRequest.of(utf8("other"), Bytes.EMPTY, 0));
        assertThat(watcher.errors).isEmpty();
        assertThat(grant).singleElement().isInstanceOf(LeaseGrantResponse.class);
    }

    @Test
    void keysOfALeaseCountAsAResponse() {
        cluster =
                new LocalCluster(new EtcdMachine(), new FrontEnd.Settings(0, 0, 1, 1, 0, 0, 100_000, 1, 1, 1, 8 << 20));
        cluster.<Lease.LeaseGrantResponse>start(
                done -> cluster.core.leases().grant(new Lease.LeaseGrantRequest(600, 7), done));
        cluster.settle();
        for (int i = 0; i < 100; i++) {
            cluster.txn(List.of(PutRequest.of(utf8(i + "k".repeat(3_900)), Bytes.EMPTY, 7)));
        }
        List<Object> outcome = cluster.<Lease.LeaseTimeToLiveResponse>start(
                done -> cluster.core.leases().timeToLive(new Lease.LeaseTimeToLiveRequest(7, true), done));
        cluster.settle();
        assertThat(outcome).containsExactly(EtcdError.RESPONSE_TOO_LARGE);
        assertThat(cluster.range(RangeRequest.of(utf8("0"), utf8("a"), 10, 0)).kvs())
                .hasSize(10);
    }

    @Test
    void responseBeyondTheMemoryLimitFailsAndReleasesItsMemory() {
        cluster = new LocalCluster(
                new EtcdMachine(), new FrontEnd.Settings(0, 0, 1, 1, 0, 0, 1_200_000, 1, 1, 16 << 20, 64 << 20));
        cluster.fill(100, 10_000, 0);
        assertFails(EtcdError.RESPONSE_TOO_LARGE, () -> cluster.range(RangeRequest.of(FIRST, END, 0, 0)));
        assertThat(cluster.range(RangeRequest.of(FIRST, END, 50, 0)).kvs()).hasSize(50);
        assertFails(EtcdError.RESPONSE_DROPPED, () -> cluster.txn(List.of(new DeleteRangeRequest(FIRST, END, true))));
        assertThat(cluster.get("k000000").count()).isZero();
    }

    /** The server's limit for unsent responses is at least three quarters of this memory, and a larger response is lost. */
    @Test
    void largestPermittedRangeFitsTheMemoryLimitAsJson() {
        int memoryBytes = 600_000;
        cluster = new LocalCluster(
                new EtcdMachine(), new FrontEnd.Settings(0, 0, 1, 1, 0, 0, memoryBytes, 1, 1, 16 << 20, 64 << 20));
        cluster.fill(60, 10_000, 0);
        List<Object> outcomes = new ArrayList<>();
        for (long limit = 60; outcomes.stream().noneMatch(RangeResponse.class::isInstance); limit--) {
            RangeRequest request = RangeRequest.of(FIRST, END, limit, 0);
            outcomes = cluster.<RangeResponse>start(callback -> cluster.core.range(request, callback));
            cluster.settle();
        }
        ByteArrayOutputStream json = new ByteArrayOutputStream();
        GatewayJson.write(outcomes.get(0), json);
        assertThat(json.size()).isBetween(memoryBytes / 2, memoryBytes / 4 * 3);
    }

    @Test
    void fullStoreAcceptsPutsAgainAfterADeleteAndACompaction() {
        cluster = new LocalCluster(new EtcdMachine(100_000), LocalCluster.settings(1, 1, 1));
        cluster.put("a", "v".repeat(99_000));
        assertFails(EtcdError.NO_SPACE, () -> cluster.put("b", "v".repeat(1_000)));
        cluster.compact(cluster.txn(List.of(delete("a", ""))).header().revision());
        cluster.advance(3_000);
        assertThat(cluster.put("b", "v".repeat(99_000))).isEqualTo(4);
    }

    @Test
    void automaticCompactionRetainsRevisionsOrTime() {
        cluster = new LocalCluster(
                new EtcdMachine(), new FrontEnd.Settings(0, 0, 1, 1, 3, 0, 1 << 20, 1, 1, 16 << 20, 64 << 20));
        cluster.fill(1_000, 0, 0);
        cluster.advance(61_000);
        assertThat(cluster.status().compactRevision()).isEqualTo(8);

        cluster = new LocalCluster(
                new EtcdMachine(), new FrontEnd.Settings(0, 0, 1, 1, 0, 10_000, 1 << 20, 1, 1, 16 << 20, 64 << 20));
        long old = cluster.put("k", "old");
        cluster.advance(5_000);
        cluster.put("k", "new");
        cluster.advance(4_000);
        assertThat(cluster.status().compactRevision()).isEqualTo(-1);
        cluster.advance(4_000);
        assertThat(cluster.status().compactRevision()).isEqualTo(old);
    }
}
