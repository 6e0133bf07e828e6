package io.pbft.replica.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.replica.Outbox;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.driver.FakeStore;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/** Replica 0 of seven requests individual nodes and receives various responses. */
class StateRefetcherTest {
    private static final int REPLICAS = 7;
    private static final int TICK_MILLIS = 50;
    private static final long SEQ = 80;
    private static final StateNodes.Node FIRST = node("0102", "first");
    private static final StateNodes.Node SECOND = node("0301", "second");

    private final FakeStore store = new FakeStore();
    private final List<Integer> asked = new ArrayList<>();
    private final List<StateFetch> questions = new ArrayList<>();
    private final List<String> notes = new ArrayList<>();
    private final StateRefetcher restore = restoring();

    private StateRefetcher restoring() {
        lose(SEQ, FIRST, SECOND);
        Outbox outbox = new Outbox() {
            @Override
            public void send(NodeId to, Message message) {
                asked.add(to.index());
                questions.add((StateFetch) message);
            }

            @Override
            public void broadcast(Message message) {
                throw new IllegalStateException("repair must not broadcast");
            }
        };
        return new StateRefetcher(
                0,
                Members.initial(REPLICAS),
                TICK_MILLIS,
                store,
                outbox,
                (event, seq, detail) -> notes.add(event + " " + detail));
    }

    private static StateNodes.Node node(String path, String content) {
        return new StateNodes.Node(Bytes.fromHex(path), Bytes.utf8(content));
    }

    private void lose(long seq, StateNodes.Node... nodes) {
        TreeMap<Bytes, Digest> lost = new TreeMap<>();
        for (StateNodes.Node node : nodes) {
            lost.put(node.path(), StateStore.digest(node));
        }
        store.lost = new StateStore.LostNodes(seq, lost);
    }

    private void answer(int from, long seq, StateNodes.Node... nodes) {
        restore.onNodes(from, new StateNodes(seq, true, List.of(nodes)));
    }

    /** Advances time by one request interval. */
    private void pass() {
        for (int i = 0; i < StateRefetcher.REQUEST_INTERVAL_MILLIS / TICK_MILLIS; i++) {
            restore.tick();
        }
    }

    @Test
    void validNodesAreRestoredFromAnyPeer() {
        pass();
        assertThat(asked).containsExactly(1);
        assertThat(questions.get(0).seq()).isEqualTo(SEQ);
        assertThat(questions.get(0).paths()).containsExactly(FIRST.path(), SECOND.path());
        answer(1, SEQ, SECOND);
        assertThat(store.restored).containsExactly(SECOND);
        pass();
        assertThat(questions.get(1).paths()).containsExactly(FIRST.path());
        answer(2, SEQ, FIRST);
        assertThat(store.restored).containsExactly(SECOND, FIRST);
        pass();
        assertThat(asked).containsExactly(1, 2);
        assertThat(notes).isEmpty();
    }

    @Test
    @DisplayName("A peer that sends an invalid node is banned, and the next peer is tried immediately")
    void peerWithAnInvalidNodeIsBannedAndReported() {
        pass();
        answer(1, SEQ, node("0102", "something else"), SECOND);
        assertThat(store.restored).isEmpty();
        assertThat(notes)
                .containsExactly(CoreEvent.STATE_SOURCE_BANNED
                        + " replica 1 sent a node at path '0102' that does not belong to this checkpoint");
        assertThat(asked).containsExactly(1, 2);
        for (int i = 0; i < 2 * REPLICAS; i++) {
            pass();
        }
        assertThat(asked.subList(1, asked.size())).doesNotContain(0, 1).contains(2, 3, 4, 5, 6);
        // A banned peer is ignored even if its node is valid.
        answer(1, SEQ, FIRST);
        assertThat(store.restored).isEmpty();
    }

    @Test
    void bannedPeerIsQueriedAgainAfterItsBanEnds() {
        pass();
        answer(1, SEQ, node("0102", "something else"));
        asked.clear();
        for (int i = 0; i < SourceBans.BAN_MILLIS / StateRefetcher.REQUEST_INTERVAL_MILLIS + REPLICAS; i++) {
            pass();
        }
        assertThat(asked).contains(1);
        answer(1, SEQ, FIRST);
        assertThat(store.restored).containsExactly(FIRST);
    }

    /** Valid content under the wrong path must fail the digest check, for both values and tree nodes. */
    @Test
    void validContentAtTheWrongPathCausesABan() {
        StateNodes.Node value = node("01021003", "first");
        lose(SEQ, value, SECOND);
        pass();
        answer(1, SEQ, node("01021003", "second"));
        answer(2, SEQ, node("0301", "first"));
        assertThat(notes).hasSize(2);
        assertThat(store.restored).isEmpty();
        answer(3, SEQ, value, SECOND);
        assertThat(store.restored).containsExactly(value, SECOND);
    }

    @Test
    @DisplayName("Nodes of a different checkpoint are ignored without a ban")
    void nodesOfOtherCheckpointsAreIgnored() {
        pass();
        answer(1, SEQ - 8, node("0102", "as it was before"));
        answer(2, SEQ + 8, node("0102", "as it is by now"));
        assertThat(store.restored).isEmpty();
        assertThat(notes).isEmpty();

        // The state advances while a request is in flight, so the response is for the previous checkpoint.
        lose(SEQ + 8, node("0102", "as it is by now"));
        answer(1, SEQ, FIRST);
        assertThat(store.restored).isEmpty();
        assertThat(notes).isEmpty();
        pass();
        assertThat(questions.get(questions.size() - 1)).isEqualTo(new StateFetch(SEQ + 8, List.of(FIRST.path())));
    }

    @Test
    @DisplayName("Repeated nodes are restored once, and unrequested nodes are ignored")
    void duplicateAndUnrequestedNodesAreIgnored() {
        pass();
        for (int i = 0; i < 1_000; i++) {
            answer(1, SEQ, FIRST, node("0f0f", "unasked " + i));
        }
        assertThat(store.restored).containsExactly(FIRST);
        assertThat(notes).isEmpty();
    }

    @Test
    void missingOrEmptyResponseMovesOnToTheNextPeer() {
        pass();
        pass();
        restore.onNodes(2, new StateNodes(SEQ, false, List.of()));
        pass();
        answer(3, SEQ);
        pass();
        assertThat(asked).containsExactly(1, 2, 3, 4);
        assertThat(notes).isEmpty();
    }

    @Test
    void bansAreLiftedWhenAllPeersAreBanned() {
        pass();
        for (int liar = 1; liar < REPLICAS; liar++) {
            answer(liar, SEQ, node("0102", "something else"));
        }
        assertThat(notes).hasSize(REPLICAS - 1);
        answer(1, SEQ, FIRST);
        assertThat(store.restored).containsExactly(FIRST);
    }
}
