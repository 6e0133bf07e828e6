package io.pbft.replica.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.replica.Outbox;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class StateServerTest {
    private static final int TICK_MILLIS = 10;
    private static final long SEQ = 128;
    private static final int VALUE_BYTES = 100_000;

    private record SentNodes(int to, StateNodes nodes) {}

    private final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
    private final List<SentNodes> sent = new ArrayList<>();
    private final StateServer server = new StateServer(
            store,
            new Outbox() {
                @Override
                public void send(NodeId to, Message message) {
                    sent.add(new SentNodes(to.index(), (StateNodes) message));
                }

                @Override
                public void broadcast(Message message) {
                    throw new AssertionError("state transfer must not broadcast");
                }
            },
            TICK_MILLIS);

    StateServerTest() {
        store.state().put(Bytes.utf8("k"), Bytes.wrap(new byte[VALUE_BYTES]));
        checkpoint(SEQ);
    }

    private void checkpoint(long seq) {
        store.state().put(Bytes.utf8("n"), Bytes.utf8("" + seq));
        store.takeCheckpoint(seq, Map.of(), root -> {});
    }

    private static StateFetch value() {
        return new StateFetch(SEQ, List.of(Bytes.fromHex("1000"), Bytes.fromHex("1001")));
    }

    private void ticks(int millis) {
        for (int i = 0; i < millis / TICK_MILLIS; i++) {
            server.tick();
        }
    }

    @Test
    void rateLimitIsSharedFairlyAmongPeers() {
        int seconds = 3;
        for (int i = 0; i < seconds * 1_000 / TICK_MILLIS; i++) {
            for (int from = 1; from < 4; from++) {
                for (int k = 0; k < 20; k++) {
                    server.onFetch(from, value());
                }
            }
            server.tick();
        }
        long bytes = sent.stream()
                .flatMap(answer -> answer.nodes().nodes().stream())
                .mapToLong(node -> node.content().size())
                .sum();
        assertThat(bytes)
                .isBetween(
                        (long) seconds * StateServer.BYTES_PER_SECOND / 2,
                        (long) seconds * StateServer.BYTES_PER_SECOND + 2 * VALUE_BYTES);
        // Replica 1 asked first, and had the budget of the first tick to itself.
        List<SentNodes> shared =
                sent.stream().dropWhile(answer -> answer.to() == 1).toList();
        int answers = shared.size();
        for (int from = 1; from < 4; from++) {
            int to = from;
            assertThat(shared.stream().filter(answer -> answer.to() == to).count())
                    .as("answers to replica %d", from)
                    .isBetween(answers / 3L, answers / 3L + 1);
        }
    }

    @Test
    void requestQueueIsBoundedPerPeer() {
        for (int i = 0; i < 100; i++) {
            server.onFetch(1, value());
        }
        server.onFetch(2, value());
        ticks(2_000);
        assertThat(sent.stream().filter(answer -> answer.to() == 1).count())
                .isBetween((long) StateServer.QUEUED_REQUESTS_MAX, StateServer.QUEUED_REQUESTS_MAX + 4L);
        assertThat(sent.stream().filter(answer -> answer.to() == 2)).hasSize(1);
    }

    @Test
    void unknownCheckpointIsReportedAsUnavailable() {
        server.onFetch(2, new StateFetch(7 * SEQ, List.of(Bytes.EMPTY)));
        assertThat(sent).containsExactly(new SentNodes(2, new StateNodes(7 * SEQ, false, List.of())));
        server.onFetch(2, new StateFetch(SEQ, List.of(Bytes.fromHex("0102"), Bytes.fromHex("ff"))));
        assertThat(sent.get(1).nodes()).isEqualTo(new StateNodes(SEQ, true, List.of()));
    }

    @Test
    void checkpointIsRetainedWhileItIsFetched() {
        server.onFetch(2, value());
        for (int i = 2; i <= 6; i++) {
            checkpoint(i * SEQ);
            server.releaseOldCheckpoints(new CheckpointCertificate(i * SEQ, store.durableRoot(), List.of()));
        }
        assertThat(store.hasCheckpoint(SEQ)).isTrue();
        assertThat(store.hasCheckpoint(2 * SEQ)).isFalse();
        ticks(StateServer.IDLE_RETENTION_MILLIS + 2 * TICK_MILLIS);
        server.releaseOldCheckpoints(new CheckpointCertificate(6 * SEQ, store.durableRoot(), List.of()));
        assertThat(store.hasCheckpoint(SEQ)).isFalse();
        assertThat(store.hasCheckpoint(5 * SEQ)).isTrue();
    }

    @Test
    void peerThatRequestsEveryCheckpointDoesNotDisplaceThatOfADifferentPeer() {
        server.onFetch(2, new StateFetch(SEQ, List.of(Bytes.EMPTY)));
        for (int i = 2; i <= 20; i++) {
            checkpoint(i * SEQ);
            server.onFetch(1, new StateFetch(i * SEQ, List.of(Bytes.EMPTY)));
            server.releaseOldCheckpoints(new CheckpointCertificate(i * SEQ, store.durableRoot(), List.of()));
        }
        assertThat(store.hasCheckpoint(SEQ)).isTrue();
        assertThat(store.hasCheckpoint(18 * SEQ)).isFalse();
    }

    @Test
    void retentionOfAServedCheckpointIsLimited() {
        for (int millis = 0; millis <= StateServer.RETENTION_MILLIS_MAX; millis += 1_000) {
            server.onFetch(2, value());
            ticks(1_000);
        }
        for (int i = 2; i <= 4; i++) {
            checkpoint(i * SEQ);
            server.releaseOldCheckpoints(new CheckpointCertificate(i * SEQ, store.durableRoot(), List.of()));
        }
        assertThat(store.hasCheckpoint(SEQ)).isFalse();
    }

    @Test
    void lookupsOfMissingNodesCountAgainstTheRate() {
        StateFetch missing = new StateFetch(SEQ, Collections.nCopies(256, Bytes.fromHex("0f0f0f0f0f")));
        for (int i = 0; i < 100; i++) {
            server.onFetch(1, missing);
        }
        long perTick = (long) StateServer.BYTES_PER_SECOND * TICK_MILLIS / 1_000;
        assertThat(sent).allMatch(answer -> answer.nodes().nodes().isEmpty());
        assertThat((long) sent.size()).isBetween(1L, perTick / (256 * StateServer.NODE_LOOKUP_COST_BYTES) + 1);
    }
}
