package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Place;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.replica.core.admin.Registry;
import io.pbft.replica.core.execution.EventSubscriptions;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.ResponseQuota;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** Checks that searching a full event log is metered, and that throttled subscribers still make progress. */
class FollowQuotaTest {
    private static final int BATCHES = 150;
    private static final long ONE_TURN = EventSubscriptions.SCAN_BYTES_MAX + 110_000;

    private final ReplicaState state =
            CoreHarness.newState(new Config(0, new Quorum(4), 2, ProtocolParameters.NEW_CLUSTER), Recovered.nothing());
    private final EventSubscriptions followers = new EventSubscriptions(state, (Registry) state.registry);

    FollowQuotaTest() {
        state.eventLog.setRetention(16 << 20, 1);
        for (int i = 0; i < BATCHES; i++) {
            execute(Collections.nCopies(100, event("other")));
        }
    }

    private static Input.Event event(String key) {
        return new Input.Event(Bytes.utf8(key), Bytes.wrap(new byte[1_000]));
    }

    private void execute(List<Input.Event> events) {
        state.markExecuted(state.lastExecuted() + 1);
        state.eventLog.add(state.lastExecuted(), 1, 0, events);
    }

    private List<Effect.Send> follow(int client, long id, Place after) {
        followers.onSubscribe(
                NodeId.client(client),
                new FollowRequest(id, 1, Bytes.utf8("rare"), Bytes.EMPTY, after, Long.MAX_VALUE, false, false));
        return answers();
    }

    private List<Effect.Send> tick() {
        state.advanceTick();
        followers.tick();
        return answers();
    }

    private List<Effect.Send> answers() {
        Effects out = new Effects();
        followers.sendResponses(out);
        return out.drain().stream().map(Effect.Send.class::cast).toList();
    }

    @Test
    void searchesWithoutMatchesUseUpTheClientsQuota() {
        for (int id = 0; id < 25; id++) {
            follow(1, id, Place.START);
        }
        assertThat(state.eventLog.decodedBytes()).isBetween(ONE_TURN, ResponseQuota.BURST_BYTES + ONE_TURN);
        assertThat(follow(2, 0, Place.START)).as("a second client is served").hasSize(1);
    }

    @Test
    void manyClientsShareOneQuotaAndAreAllServedEventually() {
        Set<NodeId> served = new TreeSet<>();
        for (int client = 0; client < 30; client++) {
            follow(client, 0, Place.START).forEach(send -> served.add(send.to()));
        }
        assertThat(state.eventLog.decodedBytes())
                .isLessThan(EventSubscriptions.SHARED_QUOTA_SCALE * ResponseQuota.BURST_BYTES + ONE_TURN);
        for (int i = 0; i < 10; i++) {
            // The clients that were served first keep asking.
            follow(0, 0, Place.START).forEach(send -> served.add(send.to()));
            tick().forEach(send -> served.add(send.to()));
        }
        assertThat(served).hasSize(30);
    }

    @Test
    void throttledSubscriberReachesTheEventAtTheEndOfTheLog() {
        execute(List.of(event("rare")));
        Place after = Place.START;
        Events last;
        do {
            List<Effect.Send> answers = follow(1, 0, after);
            while (answers.isEmpty()) {
                assertThat(state.currentTick()).isLessThan(100);
                answers = tick();
            }
            last = (Events) answers.get(0).message();
            assertThat(last.upTo()).isGreaterThan(after);
            after = last.upTo();
        } while (last.marks().isEmpty());
        assertThat(last.marks()).extracting(Events.ChainMark::position).containsExactly(new Place(BATCHES + 1, 0));
        assertThat(state.eventLog.decodedBytes()).as("no batch is read twice").isLessThan(BATCHES * 103_000L);
    }
}
