package io.pbft.replica.core.execution;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Signature;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.Events.Availability;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.protocol.proof.EventChain;
import io.pbft.protocol.service.Service;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.ReplicaHeap;
import io.pbft.replica.core.admin.Registry;
import io.pbft.replica.core.state.ReplicaState;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests a replica's responses to event subscribers. */
class EventSubscriptionsTest {
    private static final NodeId CLIENT = NodeId.client(5);

    private static final String LONG_PREFIX = "p".repeat((4_096 - EventSubscriptions.REQUEST_OVERHEAD_BYTES) / 2);
    private static final int LONG_REQUESTS_MAX = EventSubscriptions.CLIENT_BYTES_MAX / 4_096;

    private CoreHarness world = new CoreHarness(4, CoreHarness.PARAMETERS.withEventBytesMax(1 << 20));
    private long number = 1;

    private void run(String... operations) {
        var request = world.request(0, number, operations);
        for (int replica : world.all()) {
            world.inFlight.add(new CoreHarness.Envelope(NodeId.client(0), replica, request));
        }
        number += operations.length;
        world.deliver();
    }

    private static FollowRequest after(long id, Place after, String prefix, long until) {
        return new FollowRequest(id, 1, Bytes.utf8(prefix), Bytes.EMPTY, after, until, false, true);
    }

    private void ask(int replica, FollowRequest question) {
        world.step(replica, new Input.Received(world.verified(CLIENT, question)));
    }

    private List<Events> answers(int replica) {
        return world.node(replica).effects(Effect.Send.class).stream()
                .filter(send -> send.to().equals(CLIENT) && send.message() instanceof Events)
                .map(send -> (Events) send.message())
                .toList();
    }

    private static List<String> keys(Events answer) {
        return EventChain.decodeLinks(answer.content().orElseThrow()).stream()
                .flatMap(link -> link.events().stream())
                .map(event -> event.key().toUtf8())
                .toList();
    }

    @Test
    void storedEventsAreSentImmediatelyAndNewOnesWhenEmitted() {
        run("tell a/1", "nothing", "tell b/1");
        ask(1, after(1, Place.START, "a/", Long.MAX_VALUE));
        assertThat(answers(1)).hasSize(1);
        assertThat(keys(answers(1).get(0))).containsExactly("a/1");
        assertThat(answers(1).get(0).upTo()).isEqualTo(Place.endOf(1));

        ask(1, after(1, Place.endOf(1), "a/", Long.MAX_VALUE));
        run("tell b/2");
        assertThat(answers(1)).as("no matching event").hasSize(1);
        run("tell a/2");
        assertThat(keys(answers(1).get(1))).containsExactly("a/2");
        run("tell a/3");
        assertThat(answers(1)).as("a request is answered only once").hasSize(2);
    }

    @Test
    void replicasReturnSameMarksWithOrWithoutContent() {
        run("tell a", "tell b");
        run("tell c");
        for (int replica = 0; replica < 4; replica++) {
            ask(replica, new FollowRequest(1, 1, Bytes.EMPTY, Bytes.EMPTY, new Place(1, 0), 0, false, replica == 2));
        }
        for (int replica = 0; replica < 4; replica++) {
            assertThat(answers(replica).get(0).marks())
                    .hasSize(2)
                    .isEqualTo(answers(2).get(0).marks());
            assertThat(answers(replica).get(0).content().isPresent()).isEqualTo(replica == 2);
        }
        assertThat(keys(answers(2).get(0))).containsExactly("b", "c");
    }

    /** Clients that use their full limit must not lock out a new client. */
    @Test
    void clientWithMostRequestsIsEvictedFirst() {
        int greedy = (int) ReplicaHeap.LARGEST.subscriptions() / EventSubscriptions.CLIENT_BYTES_MAX;
        ReplicaState state = CoreHarness.newState(world.config(0), Recovered.nothing());
        EventSubscriptions followers = new EventSubscriptions(state, (Registry) state.registry);
        for (int client = 0; client < greedy; client++) {
            for (int id = 0; id < 2 * LONG_REQUESTS_MAX; id++) {
                followers.onSubscribe(NodeId.client(client), after(id, Place.START, LONG_PREFIX, Long.MAX_VALUE));
            }
            assertThat(followers.storedCount(client)).isEqualTo(LONG_REQUESTS_MAX);
        }
        for (int id = 0; id < 100 * greedy; id++) {
            followers.onSubscribe(NodeId.client(greedy), after(id, Place.START, LONG_PREFIX, Long.MAX_VALUE));
        }
        assertThat(followers.storedCount(greedy)).isEqualTo(100 * greedy);
        assertThat(followers.storedCount(0)).isEqualTo(LONG_REQUESTS_MAX - 100);
    }

    @Test
    void emptyResponseIsSentAtRequestedSequenceNumber() {
        run("a");
        ask(1, after(1, Place.START, "", 2));
        assertThat(answers(1)).isEmpty();
        run("b");
        assertThat(answers(1)).singleElement().satisfies(answer -> {
            assertThat(answer.marks()).isEmpty();
            assertThat(answer.upTo()).isEqualTo(Place.endOf(2));
        });
    }

    @Test
    void newRequestReplacesWaitingRequestWithSameId() {
        ask(1, after(1, Place.START, "a", Long.MAX_VALUE));
        ask(1, after(1, Place.START, "b", Long.MAX_VALUE));
        run("tell a");
        assertThat(answers(1)).isEmpty();
        run("tell b");
        assertThat(answers(1)).hasSize(1);
    }

    @Test
    void requestExpiresUnlessResent() {
        ask(1, after(1, Place.START, "", Long.MAX_VALUE));
        world.tick(world.ticks(EventSubscriptions.EXPIRY_MILLIS));
        run("tell a");
        assertThat(answers(1)).isEmpty();
    }

    @Test
    void upToDateRequestWaitsOnlyForPromisedCommits() {
        world.link = letter -> letter.to() != 1 || letter.from().index() == 0;
        run("a");
        assertThat(world.node(1).report().lastExecuted()).isZero();
        assertThat(world.node(1).promises(Promise.SendCommit.class)).isEmpty();
        ask(1, new FollowRequest(1, 1, Bytes.EMPTY, Bytes.EMPTY, Place.NOW, 0, true, false));
        assertThat(answers(1)).as("no COMMIT was promised").hasSize(1);
    }

    /** Otherwise a replica that always lags slightly would never answer a client that keeps resending. */
    @Test
    void resentUpToDateRequestKeepsItsOriginalBound() {
        ReplicaState state = CoreHarness.newState(world.config(0), Recovered.nothing());
        EventSubscriptions followers = new EventSubscriptions(state, (Registry) state.registry);
        Effects out = new Effects();
        for (int promised = 1; promised <= 3; promised++) {
            Signed<PrePrepare> prePrepare = new Signed<>(
                    new PrePrepare(0, promised, Batch.NULL.digest(), 0),
                    Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE));
            state.log.getOrCreateSlot(promised).accept(new ProposedBatch(prePrepare, Batch.NULL));
            state.log.recordCommitSent(new PreparedCertificate(prePrepare, List.of()));
            followers.onSubscribe(CLIENT, new FollowRequest(1, 1, Bytes.EMPTY, Bytes.EMPTY, Place.NOW, 0, true, false));
            followers.sendResponses(out);
        }
        assertThat(out.drain()).isEmpty();
        state.markExecuted(1);
        followers.sendResponses(out);
        assertThat(out.drain()).hasSize(1);
    }

    @Test
    void clusterWithEventsDisabledReportsNone() {
        world = new CoreHarness(4);
        run("tell a");
        ask(1, after(1, Place.START, "", 0));
        assertThat(answers(1))
                .singleElement()
                .satisfies(a -> assertThat(a.availability()).isEqualTo(Availability.NONE));
    }

    @Test
    void evictedEventsAreReportedAsGone() {
        world = new CoreHarness(4, CoreHarness.PARAMETERS.withEventBytesMax(1));
        for (int i = 0; i < 20; i++) {
            run("tell " + i);
        }
        ask(1, after(1, Place.START, "", 0));
        ask(1, after(2, Place.endOf(16), "", 0));
        assertThat(answers(1).get(0).availability()).isEqualTo(Availability.GONE);
        assertThat(answers(1).get(0).upTo()).isEqualTo(Place.endOf(16));
        assertThat(keys(answers(1).get(1))).containsExactly("16", "17", "18", "19");
    }

    private static Input.Event event(String key) {
        return new Input.Event(Bytes.utf8(key), Bytes.EMPTY);
    }

    /** Returns the responses to requests that wait while one batch emits the events. */
    private List<Events> responses(int emitter, List<Input.Event> events, FollowRequest... requests) {
        ReplicaState state = CoreHarness.newState(world.config(0), Recovered.nothing());
        EventSubscriptions followers = new EventSubscriptions(state, (Registry) state.registry);
        Effects out = new Effects();
        state.eventLog.setRetention(1 << 20, 1);
        Stream.of(requests).forEach(request -> followers.onSubscribe(CLIENT, request));
        followers.sendResponses(out);
        state.eventLog.add(1, 0, emitter, events);
        state.markExecuted(1);
        followers.sendResponses(out);
        return out.drain().stream()
                .map(effect -> (Events) ((Effect.Send) effect).message())
                .sorted(Comparator.comparingLong(Events::id))
                .toList();
    }

    private static FollowRequest waiting(long id, Bytes prefix, Bytes keyLimit, Place after) {
        return new FollowRequest(id, 1, prefix, keyLimit, after, Long.MAX_VALUE, false, true);
    }

    @ParameterizedTest
    @CsvSource({"bank, 0 1 2", "shop, 0 3", "'', 0 4 5"})
    void gapEndsExactlyTheRequestsThatCanMatchItsService(String name, String ended) {
        Bytes bank = Service.prefix("bank");
        List<Events> responses = responses(
                Administrators.FIRST_ID,
                List.of(Input.Event.gap(name.isEmpty() ? Bytes.EMPTY : Service.prefix(name))),
                waiting(0, Bytes.EMPTY, Bytes.EMPTY, Place.START),
                waiting(1, bank, Bytes.EMPTY, Place.START),
                waiting(2, bank.concat(Bytes.utf8("accounts#")), Bytes.EMPTY, Place.START),
                waiting(3, Service.prefix("shop"), Bytes.EMPTY, Place.START),
                waiting(4, Bytes.EMPTY, Bytes.fromHex("ff"), Place.START),
                waiting(5, Bytes.utf8("bank"), Bytes.EMPTY, Place.START),
                waiting(6, Bytes.fromHex("ffff"), Bytes.EMPTY, Place.START));

        assertThat(responses).extracting(response -> "" + response.id()).containsExactly(ended.split(" "));
        assertThat(responses)
                .allMatch(response -> response.availability() == Availability.GONE
                        && response.upTo().equals(new Place(1, 0)));
    }

    @Test
    void gapWithholdsNeitherTheEventsBeforeItNorThoseAfterIt() {
        List<Events> responses = responses(
                Administrators.FIRST_ID,
                List.of(event("old"), Input.Event.gap(Bytes.EMPTY), event("new")),
                after(0, Place.START, "", Long.MAX_VALUE),
                after(1, new Place(1, 0), "", Long.MAX_VALUE),
                after(2, new Place(1, 1), "", Long.MAX_VALUE));

        assertThat(responses)
                .extracting(Events::availability, Events::upTo)
                .containsExactly(
                        tuple(Availability.KEPT, new Place(1, 0)),
                        tuple(Availability.GONE, new Place(1, 1)),
                        tuple(Availability.KEPT, Place.endOf(1)));
        assertThat(keys(responses.get(0))).containsExactly("old");
        assertThat(keys(responses.get(2))).containsExactly("new");
    }

    @Test
    void clientCannotEmitAGap() {
        assertThat(responses(0, List.of(Input.Event.gap(Bytes.EMPTY)), after(0, Place.START, "", Long.MAX_VALUE)))
                .extracting(Events::availability)
                .containsExactly(Availability.KEPT);
    }

    @Test
    void largeResponseIsSplit() {
        world = new CoreHarness(4, CoreHarness.withResultBytesMax(64 << 20).withEventBytesMax(1 << 20));
        String large = "tell " + "x".repeat(200_000);
        run(large, large, large, large);
        run(large, large, large, large);
        ask(1, after(1, Place.START, "", 0));
        assertThat(keys(answers(1).get(0))).hasSize(5);
        assertThat(answers(1).get(0).upTo()).isEqualTo(new Place(2, 0));
        ask(1, after(1, new Place(2, 0), "", 0));
        assertThat(keys(answers(1).get(1))).hasSize(3);
        assertThat(answers(1).get(1).upTo()).isEqualTo(Place.endOf(2));
    }

    @Test
    void requestBeyondTheLimitDisplacesTheOldestWhichIsAnsweredWhenResent() {
        for (int id = 0; id <= LONG_REQUESTS_MAX; id++) {
            ask(1, after(id, Place.START, LONG_PREFIX, 1));
        }
        run("nothing");
        world.tick(1);
        assertThat(answers(1)).hasSize(LONG_REQUESTS_MAX).noneMatch(answer -> answer.id() == 0);
        ask(1, after(0, Place.START, LONG_PREFIX, 1));
        assertThat(answers(1).get(LONG_REQUESTS_MAX).id()).isZero();
    }
}
