package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.client.ClientConfig;
import io.pbft.client.Follower;
import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.ReadMode;
import io.pbft.client.Reply;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Place;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.replica.server.net.FreePorts;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Replicas keep their connections in a new era, and ignore the reads of a client with the old membership. */
@Tag("slow")
class ReadAcrossErasTest {
    private static final Duration DEADLINE = Duration.ofSeconds(30);
    private static final Bytes GET = new KvOperation.Get(Bytes.utf8("k")).encode();

    /** This query resembles a typed command, so the client orders it only after f + 1 replicas have answered it. */
    private static final Bytes TYPED = Bytes.utf8("{\"type\":\"Balance\"}");

    private static final class IdleFollower implements Follower<Emitted> {
        @Override
        public void onEvents(List<Emitted> events) {}

        @Override
        public void onEnd(PbftException cause) {}
    }

    @TempDir
    private Path dir;

    @AutoClose
    private final Replicas replicas = new Replicas();

    @Test
    void clientsThatOrderNothingLearnOfTheNewMembers() throws Exception {
        ClusterConfig first = new ClusterDirectory(dir)
                .create(new ClusterDirectory.Layout("127.0.0.1", FreePorts.reserveOn("127.0.0.1", 5), 3));
        IntStream.range(0, 5).forEach(id -> replicas.startWith(first, dir, id));
        try (PbftClient unordered = PbftClient.connect(ClientConfig.fromDirectory(dir, 0));
                PbftClient typed = PbftClient.connect(ClientConfig.fromDirectory(dir, 1));
                PbftClient subscriber = PbftClient.connect(ClientConfig.fromDirectory(dir, 2))) {
            List<PbftClient> clients = List.of(unordered, typed, subscriber);
            for (PbftClient client : clients) {
                client.call(GET);
                Eventually.holds(
                        "the client connects", () -> client.connectedReplicas().join() == 5);
            }
            ClusterFixture.run("member", "remove", "--dir", dir, 4);
            Eventually.holds(
                    "the era changes",
                    () -> IntStream.range(0, 4)
                            .allMatch(id -> replicas.status(id).era() == 1));

            CompletableFuture<Reply> neverOrdered = unordered.readWithoutOrdering(GET, DEADLINE);
            CompletableFuture<Place> synced = subscriber
                    .follow(Bytes.EMPTY, Place.NOW, new IdleFollower())
                    .sync();
            // The key-value service answers JSON with a failure.
            assertThat(typed.read(TYPED, ReadMode.FAST, DEADLINE)
                            .handle((_, failure) -> failure)
                            .join())
                    .isInstanceOf(OperationFailedException.class);
            neverOrdered.join();
            assertThat(synced).succeedsWithin(DEADLINE);
            assertThat(clients).allMatch(client -> client.cluster().era().number() == 1);
        }
    }
}
