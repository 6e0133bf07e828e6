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
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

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

    private List<Effect.Send> follow(int client, long id, String prefix, long after, long until) {
        followers.onSubscribe(
                NodeId.client(client),
                new FollowRequest(id, 1, Bytes.utf8(prefix), Bytes.EMPTY, Place.endOf(after), until, false, false));
        return answers();
    }

    /** No tick passes, so a replica that checked every request after each batch would exhaust the quota. */
    @ParameterizedTest
    @ValueSource(ints = {5, 140, 3_000})
    void idleSubscriptionsCauseNoWorkPerBatchOrHeartbeat(int commonBytes) {
        String common = "p".repeat(commonBytes);
        for (int id = 0; id < 1_000; id++) {
            assertThat(follow(1, id, common + id + "/", BATCHES, Long.MAX_VALUE))
                    .isEmpty();
        }
        for (int i = 0; i < 100; i++) {
            execute(List.of(event(common + (i == 50 ? "999/key" : "other"))));
            assertThat(answers()).hasSize(i == 50 ? 1 : 0);
        }
        long decoded = state.eventLog.decodedBytes();
        for (int id = 0; id < 999; id++) {
            assertThat(follow(1, id, common + id + "/", BATCHES, BATCHES + 50)).hasSize(1);
            assertThat(follow(1, id, common + id + "/", BATCHES + 50, Long.MAX_VALUE))
                    .isEmpty();
        }
        assertThat(state.eventLog.decodedBytes()).isEqualTo(decoded);
    }

    /** Compares the responses with a search of the whole log, while nested prefixes come and go. */
    @Test
    void indexFindsExactlyTheMatchingBatches() {
        Random random = new Random(1);
        Supplier<String> names = () -> "x".repeat(random.nextBoolean() ? 0 : 126)
                + Integer.toBinaryString(random.nextInt(40)).substring(1);
        List<String> prefixes = new ArrayList<>(Stream.generate(names).limit(30).toList());
        TreeMap<Long, String> keyBySeq = new TreeMap<>();
        TreeMap<Long, Long> waitingAfter = new TreeMap<>();
        for (int round = 0; round < 2_000; round++) {
            List<Effect.Send> sent = new ArrayList<>(tick());
            long id = random.nextInt(prefixes.size());
            if (random.nextInt(4) == 0) {
                prefixes.set((int) id, names.get());
            }
            waitingAfter.put(id, Math.max(BATCHES, state.lastExecuted() - random.nextInt(1 << random.nextInt(10))));
            sent.addAll(follow(1, id, prefixes.get((int) id), waitingAfter.get(id), Long.MAX_VALUE));
            for (int step = 0; step < 2; step++) {
                TreeMap<Long, List<Long>> found = new TreeMap<>();
                for (Effect.Send send : sent) {
                    Events events = (Events) send.message();
                    found.put(
                            events.id(),
                            events.marks().stream()
                                    .map(mark -> mark.position().seq())
                                    .toList());
                }
                waitingAfter.forEach((waiting, after) -> assertThat(found.getOrDefault(waiting, List.of()))
                        .isEqualTo(keyBySeq.tailMap(after, false).keySet().stream()
                                .filter(seq -> keyBySeq.get(seq).startsWith(prefixes.get(waiting.intValue())))
                                .toList()));
                waitingAfter.keySet().removeAll(found.keySet());
                if (step == 0) {
                    keyBySeq.put(state.lastExecuted() + 1, names.get());
                    execute(List.of(event(keyBySeq.lastEntry().getValue())));
                    sent = answers();
                }
            }
        }
    }

    /** Such requests wake up after every batch, and never get a response. */
    @Test
    void requestsThatExcludeAllKeysCannotExceedTheirClientsQuota() {
        for (int id = 0; id < 5_000; id++) {
            followers.onSubscribe(
                    NodeId.client(1),
                    new FollowRequest(
                            id, 1, Bytes.EMPTY, Bytes.utf8("a"), Place.endOf(BATCHES), BATCHES + 2, false, false));
        }
        follow(2, 0, "rare", BATCHES, Long.MAX_VALUE);
        execute(List.of(event("other")));
        answers();
        execute(List.of(event("rare")));
        assertThat(answers()).extracting(Effect.Send::to).containsExactly(NodeId.client(2));
    }
}
