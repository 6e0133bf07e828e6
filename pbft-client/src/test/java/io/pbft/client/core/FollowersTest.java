package io.pbft.client.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.testing.TestCluster;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Place;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.Events.Availability;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.protocol.proof.EventChain;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests event subscriptions against four replicas, one of which may be Byzantine. */
class FollowersTest {
    private static final long TICKET = 9;
    private static final int SMALL_BUDGET = 1 << 20;

    private final TestCluster cluster = new TestCluster(4);
    private final ClientCoreConfig config = ClientCoreConfig.of(0, new Quorum(4), ProtocolParameters.DEFAULT);
    private ClientCore core = new ClientCore(config, 1_000);
    private final Effects effects = new Effects();

    /** The events of each batch, by sequence number. */
    private final TreeMap<Long, List<Emitted>> log = new TreeMap<>();

    private final List<Emitted> told = new ArrayList<>();
    private final List<Effect> seen = new ArrayList<>();

    /** The latest event query and horizon query that was sent to each replica. */
    private final FollowRequest[] asked = new FollowRequest[4];

    private final FollowRequest[] horizon = new FollowRequest[4];

    @BeforeEach
    void follow() {
        happens(1, "a", "b", "c");
        happens(3, "d");
        step(new Input.Subscribe(TICKET, Bytes.EMPTY, Bytes.EMPTY, Place.START));
    }

    private void happens(long seq, String... bodies) {
        List<Emitted> batch = new ArrayList<>();
        for (String body : bodies) {
            batch.add(new Emitted(new Place(seq, batch.size()), 1, 2, Bytes.utf8("k"), Bytes.utf8(body)));
        }
        log.put(seq, batch);
    }

    private void step(Input input) {
        core.step(input, effects);
        for (Effect effect : effects.drain()) {
            seen.add(effect);
            if (effect instanceof Effect.DeliverEvents tell) {
                told.addAll(tell.events());
            } else if (effect instanceof Effect.SendUnsigned send && send.message() instanceof FollowRequest follow) {
                FollowRequest[] last = follow.after().equals(Place.NOW) ? horizon : asked;
                if (last[send.to()] == null || last[send.to()].nonce() <= follow.nonce()) {
                    last[send.to()] = follow;
                }
            }
        }
    }

    private void tick(int times) {
        for (int i = 0; i < times; i++) {
            step(new Input.Tick());
        }
    }

    private void say(int replica, Events answer) {
        step(new Input.Received(cluster.verified(replica, answer)));
    }

    private static Events answer(FollowRequest question, Place upTo, List<List<Emitted>> links) {
        EventChain chain = new EventChain(question.fullEvents());
        links.forEach(chain::add);
        return new Events(
                question.id(),
                question.nonce(),
                Availability.KEPT,
                upTo,
                chain.marks(),
                question.fullEvents() ? Optional.of(chain.content()) : Optional.empty());
    }

    /** Returns the reply of a correct replica that has executed up to the given sequence number. */
    private Events honest(int replica, long executed) {
        List<List<Emitted>> links = new ArrayList<>();
        for (List<Emitted> batch : log.headMap(executed, true).values()) {
            List<Emitted> wanted = batch.stream()
                    .filter(event -> event.place().compareTo(asked[replica].after()) > 0)
                    .toList();
            if (!wanted.isEmpty()) {
                links.add(wanted);
            }
        }
        return answer(asked[replica], Place.endOf(executed), links);
    }

    private int source() {
        for (int replica = 0; replica < 4; replica++) {
            if (asked[replica].fullEvents()) {
                return replica;
            }
        }
        throw new AssertionError("no replica is the source");
    }

    private int other(int distance) {
        return (source() + distance) % 4;
    }

    private String bodies() {
        StringBuilder text = new StringBuilder();
        told.forEach(event -> text.append(event.body().toUtf8()));
        return text.toString();
    }

    @Test
    void eventsAreDeliveredOnlyAfterTwoReplicasAgree() {
        int source = source();
        Events second = honest(other(1), 3);
        int witness = other(1);
        say(source, honest(source, 3));
        assertThat(told).isEmpty();
        say(witness, second);
        assertThat(bodies()).isEqualTo("abcd");
        assertThat(asked[0].after()).isEqualTo(Place.endOf(3));
    }

    @Test
    void commonPrefixIsDeliveredIfOneReplicaIsAhead() {
        int source = source();
        int witness = other(1);
        say(source, honest(source, 3));
        say(witness, honest(witness, 2));
        assertThat(bodies()).isEqualTo("abc");
        assertThat(asked[0].after()).isEqualTo(Place.endOf(2));
        say(source(), honest(source(), 3));
        say(other(1), honest(other(1), 3));
        assertThat(bodies()).isEqualTo("abcd");
    }

    @Test
    void omittedEventIsDetectedAndTheSourceReplaced() {
        int liar = source();
        int second = other(1);
        int third = other(2);
        say(liar, answer(asked[liar], Place.endOf(3), List.of(log.get(1L).subList(1, 3), log.get(3L))));
        say(second, honest(second, 3));
        assertThat(told).isEmpty();
        say(third, honest(third, 3));
        assertThat(told).isEmpty();
        assertThat(seen).contains(new Effect.ReportForgedEvents(liar));
        assertThat(asked[second].fullEvents()).as("the next one is the source").isTrue();
        say(second, honest(second, 3));
        assertThat(bodies()).isEqualTo("abcd");
    }

    /** A replica's reply to the digest-only query may arrive after it has become the source. */
    @Test
    void lateDigestOnlyReplyDoesNotDiscreditTheNewSource() {
        int liar = source();
        int next = (liar + 1) % 4;
        Events late = honest(next, 3);
        say(liar, answer(asked[liar], Place.endOf(3), List.of()));
        say(other(2), honest(other(2), 3));
        say(other(3), honest(other(3), 3));
        assertThat(seen).contains(new Effect.ReportForgedEvents(liar));
        say(next, late);
        assertThat(seen).doesNotContain(new Effect.ReportForgedEvents(next));
        say(next, honest(next, 3));
        assertThat(bodies()).isEqualTo("abcd");
    }

    @Test
    void forgedEventsFromADifferentReplicaDoNotDiscreditTheSource() {
        log.clear();
        int source = source();
        int liar = other(2);
        int witness = other(3);
        say(source, honest(source, 3));
        happens(1, "forged");
        say(liar, answer(asked[source], Place.endOf(3), List.of(log.remove(1L))));
        say(witness, honest(witness, 3));
        assertThat(seen).doesNotContain(new Effect.ReportForgedEvents(source));
        say(source(), honest(source(), 3));
        assertThat(asked[0].after()).isEqualTo(Place.endOf(3));
        assertThat(told).isEmpty();
    }

    /** A link that spans a position cannot confirm that no events precede the position. */
    @Test
    void positionInsideALinkIsNotConfirmed() {
        int liar = other(1);
        int honest = other(2);
        say(liar, answer(asked[liar], new Place(1, 1), List.of()));
        say(honest, honest(honest, 3));
        assertThat(told).isEmpty();
        assertThat(asked[0].after()).isEqualTo(Place.START);
        say(source(), honest(source(), 3));
        assertThat(bodies()).isEqualTo("abcd");
    }

    @Test
    void silentSourceIsReplaced() {
        int silent = source();
        int second = other(1);
        say(second, honest(second, 3));
        say(other(2), honest(other(2), 3));
        tick(config.fetchDelayTicks());
        assertThat(seen).doesNotContain(new Effect.ReportForgedEvents(silent));
        assertThat(asked[second].fullEvents()).isTrue();
        say(second, honest(second, 3));
        assertThat(bodies()).isEqualTo("abcd");
    }

    /** A reply still counts if it arrives after the source was replaced for being slow. */
    @Test
    void lateEventsFromAReplacedSourceAreAccepted() {
        int slow = source();
        Events late = honest(slow, 3);
        say(other(1), honest(other(1), 3));
        say(other(2), honest(other(2), 3));
        tick(config.fetchDelayTicks());
        assertThat(asked[(slow + 1) % 4].fullEvents()).isTrue();
        say(slow, late);
        assertThat(bodies()).isEqualTo("abcd");
    }

    /** Its peers will discard the same events at their next checkpoint. */
    @Test
    void sourceWithATruncatedLogIsNotReportedAsFaulty() {
        int early = source();
        int second = other(1);
        say(early, new Events(asked[early], Availability.GONE, Place.endOf(3)));
        say(second, honest(second, 3));
        say(other(2), honest(other(2), 3));
        assertThat(seen).doesNotContain(new Effect.ReportForgedEvents(early));
        say(second, honest(second, 3));
        assertThat(bodies()).isEqualTo("abcd");
    }

    @Test
    void singleReplicaCannotEndASubscription() {
        say(0, new Events(asked[0], Availability.GONE, Place.endOf(1_000)));
        say(1, new Events(asked[1], Availability.NONE, Place.endOf(1_000)));
        assertThat(seen).noneMatch(Effect.EndSubscription.class::isInstance);
        say(2, new Events(asked[2], Availability.GONE, Place.endOf(7)));
        assertThat(seen).contains(new Effect.EndSubscription(TICKET, Availability.GONE, Place.endOf(7)));
        assertThat(core.hasSubscriptions()).isFalse();
    }

    @Test
    void quietIsReportedOnceTheHorizonIsReached() {
        horizonAnswers(3, 1, 2);
        assertThat(quiet()).as("no events were delivered yet").isEmpty();
        assertThat(asked[0].untilSeq()).isEqualTo(3);
        int source = source();
        int witness = other(1);
        say(source, honest(source, 3));
        say(witness, honest(witness, 3));
        assertThat(quiet()).containsExactly(Place.endOf(3));
    }

    /** The first three replies form a quorum with an inflated value, which the fourth reply outvotes. */
    @Test
    void inflatedHorizonIsOutvotedOnceAllReplicasReply() {
        int source = source();
        int witness = other(1);
        say(source, honest(source, 3));
        say(witness, honest(witness, 3));
        horizonAnswers(3, 1_000_000, 3);
        assertThat(quiet()).isEmpty();
        say(3, new Events(horizon[3], Availability.KEPT, Place.endOf(3)));
        assertThat(quiet()).containsExactly(Place.endOf(3));
    }

    /** A slow replica always replies after the next query has started. Its reply to the earlier query must count. */
    @Test
    void inflatedHorizonIsOutvotedDespiteASlowReplica() {
        say(source(), honest(source(), 3));
        say(other(1), honest(other(1), 3));
        step(new Input.SyncSubscription(TICKET, 70));
        FollowRequest first = horizon[3];
        for (int question = 0; question < 40; question++) {
            horizonAnswers(3, 1_000_000, 3);
            tick(config.retransmitTicks());
        }
        assertThat(horizon[3].nonce()).isEqualTo(first.nonce() + 40);
        assertThat(quiet()).isEmpty();
        say(3, new Events(first, Availability.KEPT, Place.endOf(3)));
        assertThat(quiet()).as("as of the first query").containsExactly(Place.endOf(3));

        // From now on, the slow replica answers each query after later ones have started.
        horizonAnswers(3, 1_000_000, 3);
        FollowRequest second = horizon[3];
        tick(config.retransmitTicks());
        horizonAnswers(3, 1_000_000, 3);
        tick(config.retransmitTicks());
        say(3, new Events(second, Availability.KEPT, Place.endOf(3)));
        assertThat(seen).contains(new Effect.CompleteSync(TICKET, 70, Place.endOf(3)));
    }

    private void horizonAnswers(long... executed) {
        for (int replica = 0; replica < executed.length; replica++) {
            say(replica, new Events(horizon[replica], Availability.KEPT, Place.endOf(executed[replica])));
        }
    }

    private List<Place> quiet() {
        return seen.stream()
                .filter(Effect.ReportEventProgress.class::isInstance)
                .map(effect -> ((Effect.ReportEventProgress) effect).position())
                .toList();
    }

    @Test
    void syncWaitsForAHorizonQueryThatStartedAfterIt() {
        step(new Input.SyncSubscription(TICKET, 70));
        int source = source();
        int witness = other(1);
        say(source, honest(source, 3));
        say(witness, honest(witness, 3));
        horizonAnswers(3, 3, 3, 3);
        assertThat(seen).as("that query predates the sync").noneMatch(Effect.CompleteSync.class::isInstance);
        happens(4, "e");
        horizonAnswers(4, 4, 4);
        assertThat(seen).noneMatch(Effect.CompleteSync.class::isInstance);
        say(source(), honest(source(), 4));
        say(other(1), honest(other(1), 4));
        assertThat(bodies()).isEqualTo("abcde");
        assertThat(seen).contains(new Effect.CompleteSync(TICKET, 70, Place.endOf(4)));
    }

    @Test
    void unconsumedEventsApplyBackpressure() {
        String large = "x".repeat(200_000);
        happens(4, large, large, large, large, large);
        int source = source();
        int witness = other(1);
        say(source, honest(source, 3));
        say(witness, honest(witness, 3));
        long before = asked[0].nonce();
        // A reply contains at most 1 MiB, and this one is slightly smaller.
        source = source();
        witness = other(1);
        say(source, honest(source, 4));
        say(witness, honest(witness, 4));
        happens(5, large);
        assertThat(asked[0].nonce()).isEqualTo(before + 1);
        source = source();
        witness = other(1);
        say(source, honest(source, 5));
        say(witness, honest(witness, 5));
        assertThat(asked[0].nonce()).as("no further query").isEqualTo(before + 1);
        step(new Input.EventsConsumed(TICKET, 1_000_000));
        assertThat(asked[0].nonce()).isEqualTo(before + 2);
        assertThat(asked[0].after()).isEqualTo(Place.endOf(5));
    }

    @Test
    void startPositionBeyondTheClusterEndsTheSubscription() {
        step(new Input.Subscribe(TICKET + 1, Bytes.EMPTY, Bytes.EMPTY, Place.endOf(4)));
        step(new Input.Subscribe(TICKET + 2, Bytes.EMPTY, Bytes.EMPTY, new Place(5, 0)));
        horizonAnswers(3, 3, 3, 3);
        assertThat(seen)
                .as("that question is older than the subscriptions")
                .noneMatch(Effect.StartAheadOfCluster.class::isInstance);
        horizonAnswers(0, 3, 4);
        assertThat(seen)
                .filteredOn(Effect.StartAheadOfCluster.class::isInstance)
                .containsExactly(new Effect.StartAheadOfCluster(TICKET + 2, Place.endOf(3)));
    }

    @Test
    void subscriptionEndsOnlyIfAQuorumKeepsRejectingTheKey() {
        step(new Input.KeyRejected(0));
        step(new Input.KeyRejected(1));
        tick(config.retransmitTicksMax());
        step(new Input.KeyRejected(2));
        tick(config.retransmitTicksMax() - 1);
        step(new Input.ConnectionChanged(2, true));
        tick(config.retransmitTicksMax());
        assertThat(core.hasSubscriptions()).isTrue();
        step(new Input.KeyRejected(3));
        tick(config.retransmitTicksMax());
        assertThat(seen).contains(new Effect.SubscriptionRejected(TICKET, Place.START));
        assertThat(core.hasSubscriptions()).isFalse();
    }

    @Test
    void faultyReplicaCannotNameAResumePositionThatIsNoProgress() {
        say(0, new Events(asked[0], Availability.GONE, Place.START));
        say(1, new Events(asked[1], Availability.GONE, Place.endOf(7)));
        say(2, new Events(asked[2], Availability.GONE, Place.endOf(7)));
        assertThat(seen).contains(new Effect.EndSubscription(TICKET, Availability.GONE, Place.endOf(7)));
    }

    /** Starts further subscriptions, and returns their queries to each replica in the order of the subscriptions. */
    private List<FollowRequest[]> subscribeMany(int count) {
        List<FollowRequest[]> queries = new ArrayList<>();
        for (int i = 1; i <= count; i++) {
            Arrays.fill(asked, null);
            step(new Input.Subscribe(TICKET + i, Bytes.EMPTY, Bytes.EMPTY, Place.endOf(3)));
            queries.add(asked.clone());
        }
        return queries;
    }

    private void sayEvents(int replica, FollowRequest query, long... seqs) {
        List<List<Emitted>> links = Arrays.stream(seqs).mapToObj(log::get).toList();
        say(replica, answer(query, Place.endOf(seqs[seqs.length - 1]), links));
    }

    private long queriesSent() {
        return seen.stream()
                .filter(effect -> effect instanceof Effect.SendUnsigned send
                        && send.message() instanceof FollowRequest query
                        && !query.upToDate())
                .count();
    }

    @Test
    void syncOfOneSubscriptionSendsNoQueriesForItsSiblings() {
        subscribeMany(100);
        horizonAnswers(3, 3, 3, 3);
        horizonAnswers(3, 3, 3, 3);
        seen.clear();
        step(new Input.SyncSubscription(TICKET + 1, 70));
        horizonAnswers(4, 4, 4, 4);
        assertThat(queriesSent()).isEqualTo(4);
        tick(config.retransmitTicks());
        horizonAnswers(4, 4, 4, 4);
        assertThat(queriesSent()).as("the heartbeat concerns all of them").isEqualTo(400);
    }

    @Test
    void unconfirmedEventsOfOneReplicaAreRetainedOnlyForTheOldestQueries() {
        happens(4, "x".repeat(200_000));
        List<FollowRequest[]> queries = subscribeMany(400).stream()
                .filter(query -> query[0].fullEvents())
                .toList();
        queries.forEach(query -> sayEvents(0, query[0], 4));
        sayEvents(1, queries.get(0)[1], 4);
        assertThat(told).hasSize(1);
        queries.forEach(query -> sayEvents(1, query[1], 4));
        assertThat(told.size() * 200_000).isLessThan(config.bufferedBytesMax());
        queries.forEach(query -> sayEvents(0, query[0], 4));
        assertThat(told).as("the discarded events are accepted again").hasSize(queries.size());
    }

    /** Starts a client whose subscribers may hold {@link #SMALL_BUDGET}. */
    private void useSmallBudget() {
        ClientCoreConfig small =
                ClientCoreConfig.of(0, config.members(), 0, ProtocolParameters.DEFAULT, 0, 6 * SMALL_BUDGET);
        core = new ClientCore(small, 1_000);
    }

    /** Lets all replicas answer with one event per batch. Events with a different index are distinct. */
    private void offer(FollowRequest[] query, int index, int bodyBytes, long... seqs) {
        for (long seq : seqs) {
            Bytes body = Bytes.wrap(new byte[bodyBytes]);
            log.put(seq, List.of(new Emitted(new Place(seq, index), 1, 2, Bytes.utf8("k"), body)));
        }
        for (int replica = 0; replica < 4; replica++) {
            sayEvents(replica, query[replica], seqs);
        }
    }

    /** Offers a distinct event to each of 80 subscribers that consume nothing, which exceeds the budget. */
    private List<FollowRequest[]> exhaustBudget() {
        List<FollowRequest[]> queries = subscribeMany(82);
        seen.clear();
        for (int i = 0; i < 80; i++) {
            offer(queries.get(i), i, 16_000, 4);
        }
        return queries;
    }

    @Test
    void subscribersOfTheSameEventShareOneCopy() {
        useSmallBudget();
        subscribeMany(100).forEach(query -> offer(query, 0, 16_000, 4));
        assertThat(told).hasSize(100).allMatch(event -> event == told.getFirst());
    }

    @Test
    void blockedSubscribersStayWithinTheBudgetAndStopNoSmallEvents() {
        useSmallBudget();
        List<FollowRequest[]> queries = exhaustBudget();
        assertThat(told).hasSizeBetween(SMALL_BUDGET / 17_000, SMALL_BUDGET / 16_000 + 1);
        told.clear();
        seen.clear();
        tick(1);
        assertThat(queriesSent()).as("the waiting subscribers fetch nothing").isZero();
        offer(queries.get(80), 80, 1_000, 4, 5);
        assertThat(told).extracting(Emitted::place).containsExactly(new Place(4, 80));
    }

    @Test
    void manySmallEventsCountWithTheirOverheadForEachSubscriber() {
        useSmallBudget();
        happens(4, Collections.nCopies(1_000, "").toArray(String[]::new));
        for (FollowRequest[] query : subscribeMany(20)) {
            for (int replica = 0; replica < 4; replica++) {
                sayEvents(replica, query[replica], 4);
            }
        }
        assertThat(told).hasSizeBetween(1_000, SMALL_BUDGET / 128);
    }

    @Test
    void releasedMemoryGoesToTheSubscriberThatHasWaitedLongest() {
        useSmallBudget();
        List<FollowRequest[]> queries = exhaustBudget();
        int first = told.size();
        long bytes = EventChain.encodedSize(List.of(told.getFirst()));
        List<Input> releases = List.of(
                new Input.EventsConsumed(TICKET + 1, bytes),
                new Input.Unsubscribe(TICKET + 2),
                new Input.EventsConsumed(TICKET + 3, bytes));
        for (int i = 0; i < releases.size(); i++) {
            told.clear();
            step(releases.get(i));
            offer(queries.get(81), 81, 16_000, 4);
            seen.clear();
            Arrays.fill(asked, null);
            tick(1);
            assertThat(queriesSent()).as("one subscriber resumes").isEqualTo(4);
            FollowRequest[] resumed = asked.clone();
            assertThat(resumed[0].id()).isEqualTo(queries.get(first + i)[0].id());
            assertThat(resumed[0].after()).as("it skips no event").isEqualTo(Place.endOf(3));
            offer(resumed, first + i, 16_000, 4);
            assertThat(told).extracting(Emitted::place).containsExactly(new Place(4, first + i));
        }
    }

    @Test
    void closedSubscriptionsLeaveTheWholeBudget() {
        useSmallBudget();
        exhaustBudget();
        int fitting = told.size();
        // Each of these subscriptions holds an event, waits, or has a reservation when it is closed.
        LongStream.rangeClosed(1, 82).forEach(i -> step(new Input.Unsubscribe(TICKET + i)));
        told.clear();
        exhaustBudget();
        assertThat(told).hasSize(fitting);
    }

    @Test
    void subscriberCatchesUpInOneRoundWhileBlockedOnesStopAllPrefetching() {
        useSmallBudget();
        List<FollowRequest[]> blocked = subscribeMany(10);
        for (int i = 0; i < blocked.size(); i++) {
            told.clear();
            offer(blocked.get(i), i, 40_000, 4, 5, 6, 7, 8);
        }
        assertThat(told).as("the last subscriber receives only one batch").hasSize(1);
        long[] backlog = LongStream.rangeClosed(9, 108).toArray();
        Arrays.stream(backlog).forEach(seq -> happens(seq, "small"));
        told.clear();
        Arrays.fill(asked, null);
        step(new Input.Subscribe(TICKET + 21, Bytes.EMPTY, Bytes.EMPTY, Place.endOf(8)));
        FollowRequest[] query = asked.clone();
        for (int replica = 0; replica < 4; replica++) {
            sayEvents(replica, query[replica], backlog);
        }
        assertThat(told).hasSameSizeAs(backlog);
    }

    @Test
    void refusalOfOneReplicaDoesNotEndASubscription() {
        int liar = source();
        say(liar, new Events(asked[liar], Availability.REFUSED, Place.endOf(3)));
        for (int distance : List.of(1, 2, 1)) {
            say((liar + distance) % 4, honest((liar + distance) % 4, 3));
        }
        assertThat(bodies()).isEqualTo("abcd");
    }
}
