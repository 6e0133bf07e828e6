package io.pbft.testing;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.ClosedException;
import io.pbft.client.EventsEndedException;
import io.pbft.client.Follower;
import io.pbft.client.Following;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Place;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.kv.KvEvent;
import io.pbft.replica.kv.KvStateMachine;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests event subscriptions against a cluster with real connections and disks. */
@Timeout(180)
class FollowingTest {
    private static final Bytes KEY = Bytes.utf8("count");

    /** Records the events that it receives. */
    private static final class Listener implements Follower<KvEvent> {
        final List<KvEvent> told = new CopyOnWriteArrayList<>();
        final CompletableFuture<PbftException> end = new CompletableFuture<>();

        @Override
        public void onEvents(List<KvEvent> events) {
            told.addAll(events);
        }

        @Override
        public void onEnd(PbftException why) {
            end.complete(why);
        }

        List<Integer> numbers() {
            return told.stream()
                    .map(event -> Integer.parseInt(event.value().orElseThrow().toUtf8()))
                    .toList();
        }

        Place last() {
            return told.get(told.size() - 1).place();
        }
    }

    private static List<Integer> numbers(int from, int to) {
        return IntStream.rangeClosed(from, to).boxed().toList();
    }

    @Test
    @Tag("slow")
    void deliversEachChangeOnceDespiteByzantineAndRestartingReplicas() {
        try (TestCluster cluster = TestCluster.of(KvStateMachine::new)
                .withClients(2)
                .withLiar(3, "lie-events")
                .start()) {
            KvClient writer = new KvClient(cluster.client(0));
            KvClient reader = new KvClient(cluster.client(1));
            Listener first = new Listener();
            Following following = reader.watch(KEY, Place.START, first);
            for (int i = 1; i <= 90; i++) {
                writer.put(Bytes.utf8("other"), KEY);
                writer.increment(KEY, 1);
                switch (i) {
                    case 20 -> cluster.pause(0);
                    case 40 -> cluster.resume(0);
                    case 60 -> cluster.stop(1);
                    case 80 -> cluster.restart(1);
                    default -> {}
                }
            }
            Place seen = following.sync().join();
            assertThat(first.numbers()).isEqualTo(numbers(1, 90));
            assertThat(seen).isGreaterThanOrEqualTo(first.last());
            following.close();

            // A new subscription can resume from the position of any event.
            Listener second = new Listener();
            Place middle = first.told.get(49).place();
            try (Following again = reader.watch(KEY, middle, second)) {
                writer.increment(KEY, 1);
                again.sync().join();
                assertThat(second.numbers()).isEqualTo(numbers(51, 91));
            }
            writer.increment(KEY, 1);
            assertThat(first.told).as("it was closed").hasSize(90);
        }
    }

    @Test
    @Tag("slow")
    void logSurvivesAFullRestartAndDiscardsItsOldestEvents() {
        ProtocolParameters little = ProtocolParameters.DEFAULT.withEventBytesMax(2_000);
        try (TestCluster cluster =
                TestCluster.of(KvStateMachine::new).withParameters(little).start()) {
            KvClient kv = new KvClient(cluster.client());
            for (int i = 1; i <= 130; i++) {
                kv.increment(KEY, 1);
            }
            for (int replica = 0; replica < 4; replica++) {
                cluster.stop(replica);
            }
            for (int replica = 0; replica < 4; replica++) {
                cluster.restart(replica);
            }
            Listener late = new Listener();
            kv.watch(KEY, Place.START, late);
            EventsEndedException gone = (EventsEndedException) late.end.join();
            assertThat(gone.reason()).isEqualTo(EventsEndedException.Reason.GONE);
            assertThat(late.told).isEmpty();

            Listener rest = new Listener();
            kv.watch(KEY, gone.place(), rest).sync().join();
            assertThat(rest.numbers())
                    .isNotEmpty()
                    .endsWith(130)
                    .isEqualTo(numbers(rest.numbers().get(0), 130));
        }
    }

    @Test
    void subscriptionEndsIfEventsAreDisabledOrTheClientIsClosed() {
        try (TestCluster cluster = TestCluster.of(KvStateMachine::new)
                .withParameters(ProtocolParameters.DEFAULT)
                .start()) {
            PbftClient client = cluster.client();
            Listener none = new Listener();
            new KvClient(client).watch(KEY, Place.START, none);
            EventsEndedException why = (EventsEndedException) none.end.join();
            assertThat(why.reason()).isEqualTo(EventsEndedException.Reason.NOT_KEPT);
            assertThat(why).hasMessageContaining("eventBytesMax=16777216");
            client.close();
            Listener late = new Listener();
            new KvClient(client).watch(KEY, Place.START, late);
            assertThat(late.end.join()).isInstanceOf(ClosedException.class);
        }
    }

    @Test
    @Tag("slow")
    void oneClientServesAsManyWatchesAsItsLimit() throws Exception {
        try (TestCluster cluster = TestCluster.of(KvStateMachine::new).start()) {
            KvClient kv = new KvClient(cluster.client());
            List<Listener> listeners =
                    Stream.generate(Listener::new).limit(1_024).toList();
            List<Following> watches = IntStream.range(0, listeners.size())
                    .mapToObj(i -> kv.watch(Bytes.utf8(i + "/"), Place.START, listeners.get(i)))
                    .toList();
            awaitAll(watches.stream().map(Following::sync));
            awaitAll(IntStream.range(0, watches.size()).mapToObj(i -> kv.incrementAsync(Bytes.utf8(i + "/n"), i)));
            awaitAll(watches.stream().map(Following::sync));
            for (int i = 0; i < listeners.size(); i++) {
                assertThat(listeners.get(i).numbers()).containsExactly(i);
            }
        }
    }

    private static void awaitAll(Stream<CompletableFuture<?>> futures) throws Exception {
        CompletableFuture.allOf(futures.toArray(CompletableFuture<?>[]::new)).get(60, TimeUnit.SECONDS);
    }
}
