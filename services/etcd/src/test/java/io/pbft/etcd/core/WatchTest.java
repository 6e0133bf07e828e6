package io.pbft.etcd.core;

import static io.pbft.crypto.Bytes.utf8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.api.Watch;
import io.pbft.etcd.api.Watch.WatchCancelRequest;
import io.pbft.etcd.api.Watch.WatchCreateRequest;
import io.pbft.etcd.api.Watch.WatchProgressRequest;
import io.pbft.etcd.api.Watch.WatchResponse;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.CallCodec;
import io.pbft.etcd.codec.Command;
import io.pbft.etcd.store.EtcdMachine;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class WatchTest {
    private static final int WINDOW_BYTES = 50_000;
    private static final WatchCreateRequest ALL = WatchCreateRequest.of(utf8("k"), utf8("l"), 0);

    private final LocalCluster cluster =
            new LocalCluster(new EtcdMachine(), LocalCluster.settings(1, 200_000, WINDOW_BYTES));
    private final LocalCluster.Client client = cluster.watch();

    private static WatchCreateRequest create(long id, boolean progress, boolean previous, boolean fragment) {
        return new WatchCreateRequest(utf8("k"), utf8("l"), 0, progress, List.of(), previous, id, fragment);
    }

    private static long revision(WatchResponse response) {
        return response.header().revision();
    }

    @Test
    void revisionJustBeforeTheFirstNotificationIsDeliveredWithoutAHeartbeat() {
        cluster.core.setSubscribed(false);
        client.send(ALL);
        putThroughADifferentFrontEnd();
        cluster.core.setSubscribed(true);
        assertThat(client.events()).hasSize(1);
    }

    @Test
    void revisionIsDeliveredWithoutAHeartbeatIfNotificationsStartWhileTheWatcherIsCreated() {
        cluster.core.setSubscribed(false);
        client.stream.send(ALL);
        cluster.core.flush();
        LocalCluster.SentCommand status = cluster.sent.remove();
        Bytes beforeThePut = cluster.execute(status);
        putThroughADifferentFrontEnd();
        cluster.core.setSubscribed(true);
        cluster.core.onResponse(status.id(), beforeThePut);
        assertThat(client.events()).hasSize(1);
    }

    private void putThroughADifferentFrontEnd() {
        TxnRequest put = new TxnRequest(List.of(), List.of(PutRequest.of(utf8("k"), utf8("v"), 0)), List.of());
        Bytes command = Command.encodeBatch(List.of(CallCodec.encode(new Call.Txn(put, true))));
        cluster.execute(new LocalCluster.SentCommand(0, Effects.Mode.ORDERED, command));
    }

    @Test
    void stopFailsOtherStreamsAndPendingCallsEvenIfAListenerThrows() {
        IllegalStateException thrown = new IllegalStateException("thrown by a test");
        List<EtcdError> errors = new ArrayList<>();
        Watch.Listener failing = new Watch.Listener() {
            @Override
            public void onResponse(WatchResponse response) {}

            @Override
            public void onError(EtcdException error) {
                errors.add(error.error());
                throw thrown;
            }
        };
        cluster.core.watch(failing);
        cluster.core.watch(failing);
        List<Object> outcome = cluster.start(cluster.core::status);
        assertThatThrownBy(cluster.core::stop).isSameAs(thrown);
        assertThat(errors).containsExactly(EtcdError.STOPPED, EtcdError.STOPPED);
        assertThat(outcome).containsExactly(EtcdError.STOPPED);
    }

    @Test
    void idsAreAssignedAndRejectedAsInEtcd() {
        client.stream.send(create(1, false, false, false));
        client.stream.send(ALL);
        client.stream.send(ALL);
        client.stream.send(create(2, false, false, false));
        client.stream.send(WatchCreateRequest.of(utf8("b"), utf8("a"), 0));
        client.stream.send(WatchCreateRequest.of(utf8("a"), Bytes.EMPTY, -1));
        client.stream.send(new WatchCancelRequest(9));
        assertThat(client.send(new WatchCancelRequest(1)))
                .extracting(
                        WatchResponse::watchId,
                        WatchResponse::created,
                        WatchResponse::canceled,
                        WatchResponse::cancelReason)
                .containsExactly(
                        tuple(1L, true, false, ""),
                        tuple(0L, true, false, ""),
                        tuple(2L, true, false, ""),
                        tuple(-1L, true, true, "mvcc: duplicate watch ID provided on the WatchStream"),
                        tuple(-1L, true, true, "mvcc: watcher range is empty"),
                        tuple(-1L, true, true, "etcdserver: mvcc: required revision has been compacted"),
                        tuple(1L, false, true, ""));
        cluster.put("k", "v");
        assertThat(client.drain()).extracting(WatchResponse::watchId).containsExactly(0L, 2L);
    }

    @Test
    void watchersShareOneReadOfEachRevision() {
        for (int i = 0; i < 50; i++) {
            client.send(ALL);
        }
        int before = cluster.commands;
        cluster.put("k", "v");
        assertThat(client.events()).hasSize(50);
        assertThat(cluster.commands - before).isEqualTo(2);
    }

    @Test
    void watcherFromAFutureRevisionSkipsEarlierEvents() {
        client.send(WatchCreateRequest.of(utf8("k"), Bytes.EMPTY, 4));
        List.of("2", "3", "4").forEach(value -> cluster.put("k", value));
        assertThat(client.events()).extracting(event -> event.kv().value()).containsExactly(utf8("4"));
    }

    /** A client resumes after the revision of the last progress, so it would receive events before its start. */
    @Test
    void watcherFromAFutureRevisionReceivesNoEarlierProgress() {
        client.send(new WatchCreateRequest(utf8("k"), utf8("l"), 4, true, List.of(), false, 0, false));
        cluster.put("k", "2");
        cluster.advance(5_000);
        assertThat(client.send(new WatchProgressRequest())).isEmpty();
        cluster.put("k", "3");
        cluster.advance(5_000);
        assertThat(client.send(new WatchProgressRequest()))
                .extracting(WatchResponse::watchId, WatchTest::revision)
                .containsExactly(tuple(0L, 3L), tuple(-1L, 3L));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void watchersAreLimitedByTheirMemory(boolean compacted) {
        cluster.compact(cluster.put("k", "v"));
        WatchCreateRequest large = WatchCreateRequest.of(utf8("k".repeat(4_000)), Bytes.EMPTY, compacted ? 1 : 0);
        List<WatchResponse> responses = new ArrayList<>();
        for (int i = 0; i < 2_500; i++) {
            responses.addAll(client.send(large));
        }
        assertThat(responses.get(responses.size() - 1).cancelReason()).contains("too many watchers");
        client.send(new WatchCancelRequest(0));
        assertThat(client.send(large).get(0).canceled()).isFalse();
        client.stream.close();
        assertThat(cluster.watch().send(large).get(0).canceled()).isFalse();
    }

    @Test
    void slowWatcherUsesBoundedMemoryAndMissesNothing() {
        LocalCluster.Client fast = cluster.watch();
        fast.send(ALL);
        client.send(ALL);
        for (int i = 0; i < 500; i++) {
            cluster.put("k", "v".repeat(10_000));
            assertThat(fast.events()).hasSize(1);
        }
        assertThat(client.unread).hasSize(WINDOW_BYTES / 10_000);
        client.stream.send(new WatchProgressRequest());
        List<WatchResponse> responses = client.drain();
        assertThat(responses.stream()
                        .flatMap(response -> response.events().stream())
                        .map(event -> event.kv().modRevision()))
                .isEqualTo(LongStream.rangeClosed(2, 501).boxed().toList());
        assertThat(responses.stream().filter(response -> response.watchId() == -1))
                .containsExactly(responses.get(responses.size() - 1))
                .extracting(WatchTest::revision)
                .containsExactly(501L);
    }

    @Test
    void slowWatcherIsCanceledOnceItsEventsAreGone() {
        client.send(ALL);
        for (int i = 0; i < 100; i++) {
            cluster.put("k", "v".repeat(10_000));
        }
        cluster.compact(101);
        cluster.advance(5_000);
        List<WatchResponse> responses = client.drain();
        assertThat(responses).hasSize(WINDOW_BYTES / 10_000 + 1);
        assertThat(responses.get(responses.size() - 1))
                .extracting(WatchResponse::canceled, WatchResponse::compactRevision)
                .containsExactly(true, 101L);
    }

    @Test
    void compactionDoesNotOvertakeAWatcherThatKeepsUp() {
        client.send(ALL);
        cluster.held = command -> command.mode() == Effects.Mode.STALE;
        cluster.put("k", "1");
        cluster.compact(cluster.put("k", "2"));
        cluster.advance(1_000);
        cluster.held = command -> false;
        assertThat(client.events()).hasSize(2);
    }

    @Test
    void requestedProgressFollowsAllEventsUpToTheLatestReturnedRevision() {
        assertThat(client.send(new WatchProgressRequest())).isEmpty();
        client.send(ALL);
        cluster.held = command -> command.mode() == Effects.Mode.STALE;
        cluster.put("k", "v");
        long revision = cluster.put("other", "v");
        assertThat(client.send(new WatchProgressRequest())).isEmpty();
        cluster.held = command -> false;
        assertThat(client.drain())
                .extracting(WatchResponse::watchId, WatchTest::revision)
                .containsExactly(tuple(0L, revision - 1), tuple(-1L, revision));
    }

    @Test
    void nullRequestCountsAsAProgressRequest() {
        client.send(ALL);
        assertThat(client.send(null)).extracting(WatchResponse::watchId).containsExactly(-1L);
    }

    @Test
    void periodicProgressReachesOnlyIdleWatchersThatRequestedIt() {
        client.send(create(1, false, false, false));
        client.send(create(2, true, false, false));
        cluster.put("k", "v");
        cluster.advance(5_000);
        assertThat(client.drain()).allMatch(response -> response.events().size() == 1);
        long revision = cluster.put("other", "v");
        cluster.advance(5_000);
        assertThat(client.drain())
                .extracting(WatchResponse::watchId, WatchTest::revision)
                .containsExactly(tuple(2L, revision));
    }

    @Test
    void revisionLargerThanTheBufferIsSplitOnlyIntoAllowedFragments() {
        cluster.fill(400, 10_000, 0);
        client.send(create(1, false, true, false));
        client.send(create(2, false, true, true));
        cluster.txn(List.of(new DeleteRangeRequest(utf8("k"), utf8("l"), false)));
        List<WatchResponse> responses = client.drain();
        assertThat(responses)
                .extracting(WatchResponse::watchId, WatchResponse::fragment)
                .containsExactly(tuple(1L, false), tuple(2L, true), tuple(2L, true), tuple(2L, false));
        assertThat(responses.stream()
                        .skip(1)
                        .flatMap(response -> response.events().stream())
                        .toList())
                .isEqualTo(responses.get(0).events())
                .hasSize(400)
                .allMatch(event -> event.prevKv().value().size() == 10_000);
    }

    @Test
    void streamEndsIfTheClientSendsRequestsWithoutReadingResponses() {
        for (int i = 0; i < 1_000 && client.errors.isEmpty(); i++) {
            client.stream.send(WatchCreateRequest.of(Bytes.wrap(new byte[50_000]), Bytes.EMPTY, 0));
            cluster.settle();
        }
        assertThat(client.errors).containsExactly(EtcdError.TOO_MANY_REQUESTS);
    }

    @Test
    void waitingRequestsOfAllStreamsShareOneLimit() {
        WatchCreateRequest large = WatchCreateRequest.of(Bytes.wrap(new byte[1 << 20]), Bytes.EMPTY, 0);
        List<LocalCluster.Client> hoarders =
                Stream.generate(cluster::watch).limit(10).toList();
        client.stream.send(WatchCreateRequest.of(utf8("k"), Bytes.EMPTY, 0));
        hoarders.forEach(hoarder -> hoarder.stream.send(large));
        assertThat(hoarders).filteredOn(hoarder -> hoarder.errors.isEmpty()).hasSize(3);
        assertThat(client.errors).isEmpty();
    }
}
