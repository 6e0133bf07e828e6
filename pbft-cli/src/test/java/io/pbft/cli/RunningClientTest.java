package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.client.ClientConfig;
import io.pbft.client.EventsEndedException;
import io.pbft.client.Follower;
import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.kv.KvClient;
import io.pbft.client.service.ServiceClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Place;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.kv.KvEvent;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.Timers;
import io.pbft.support.Exit;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Checks what clients and watches experience when an administrator changes the cluster around them. */
@Timeout(60)
class RunningClientTest {
    @AutoClose
    private static final Replicas REPLICAS = new Replicas();

    @TempDir
    private static Path temp;

    private static Path dir;

    @BeforeAll
    static void start() {
        dir = temp.resolve("cluster");
        NewCluster.local(4)
                .withClients(4)
                .withParameters(ProtocolParameters.builder()
                        .checkpointInterval(8)
                        .window(32)
                        .eventBytesMax(2_000)
                        .build())
                .in(dir);
        REPLICAS.startFour(dir, RunningClientTest::services);
    }

    private static StateMachine services() {
        return Timers.over(Services.of(new KvStateMachine()).with("bank", new KvStateMachine()));
    }

    private static String run(Object... words) {
        CommandRun run = CommandRun.of(words);
        assertThat(run.exit()).as(List.of(words) + ": " + run.err()).isZero();
        return run.out();
    }

    private static PbftClient connect(int client) {
        return PbftClient.connect(ClientConfig.fromDirectory(dir, client).withDeadline(Duration.ofSeconds(60)));
    }

    /** Starts a watch, waits until it runs, and returns the reason for its end. */
    private static CompletableFuture<PbftException> watch(PbftClient client) {
        CompletableFuture<PbftException> end = new CompletableFuture<>();
        Follower<KvEvent> follower = new Follower<>() {
            @Override
            public void onEvents(List<KvEvent> events) {}

            @Override
            public void onEnd(PbftException why) {
                end.complete(why);
            }
        };
        new KvClient(client).watch(Bytes.EMPTY, Place.NOW, follower).sync().join();
        return end;
    }

    @Test
    void burstAfterTheSessionWindowWasReducedExecutesEveryOperationOnce() {
        Bytes key = Bytes.utf8("burst");
        try (PbftClient client = connect(0)) {
            KvClient kv = new KvClient(client);
            kv.increment(key, 1);
            run("params", "set", "--dir", dir, "sessionWindow=64");
            for (int burst = 0; burst < 2; burst++) {
                IntStream.range(0, 500)
                        .mapToObj(i -> kv.incrementAsync(key, 1))
                        .toList()
                        .forEach(CompletableFuture::join);
            }
            assertThat(kv.increment(key, 0)).isEqualTo(1_001);
        }
    }

    @Test
    @Tag("slow")
    void watchesEndWhenTheirClientIsRevokedOrItsKeyIsRotated() {
        try (PbftClient revoked = connect(1);
                PbftClient rotated = connect(2)) {
            List<CompletableFuture<PbftException>> ends = List.of(watch(revoked), watch(rotated));
            run("client", "revoke", "--dir", dir, 1);
            run("key", "rotate", "--dir", dir, "client-2");
            CommandRun get = CommandRun.of("get", "--dir", dir, "--client", 1, "--timeout", 1, "key");
            assertThat(get.exit()).isEqualTo(Exit.UNREACHABLE);
            assertThat(get.err()).contains("the client was revoked");
            for (CompletableFuture<PbftException> end : ends) {
                EventsEndedException why = (EventsEndedException)
                        end.orTimeout(40, TimeUnit.SECONDS).join();
                assertThat(why.reason()).isEqualTo(EventsEndedException.Reason.NOT_ALLOWED);
                assertThat(why).hasMessageContaining("revoked");
            }
        }
    }

    @Test
    void watchAfterZeroStartsAtTheOldestRetainedChange() {
        try (PbftClient client = connect(0)) {
            for (int i = 0; i < 40; i++) {
                new KvClient(client).put(Bytes.utf8("trimmed/" + i), Bytes.utf8("x".repeat(200)));
            }
        }
        CommandRun oldest = CommandRun.of("watch", "--dir", dir, "trimmed/", "--after=0", "--limit=1", "--timeout=60");
        assertThat(oldest.exit()).as(oldest.err()).isZero();
        assertThat(oldest.out()).contains("\ttrimmed/").doesNotContain("trimmed/0\t");
        assertThat(oldest.err()).contains("skipping the changes up to ");
        CommandRun explicit = CommandRun.of("watch", "--dir", dir, "--after", 1, "--limit", 1, "--timeout", 60);
        assertThat(explicit.exit()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(explicit.err()).contains("no longer retained");
    }

    @Test
    void watchNamesThePositionThatItStartsAfter() throws Exception {
        try (PbftClient client = connect(0)) {
            KvClient kv = new KvClient(client);
            Bytes key = Bytes.utf8("named");
            long seq = kv.incrementAsync(key, 1).join().seq();
            kv.increment(key, 1);
            StringWriter err = new StringWriter();
            String[] watch = {"watch", "--dir", dir.toString(), "named", "--after", "" + seq, "--limit", "2"};
            CompletableFuture<Integer> exit = CompletableFuture.supplyAsync(
                    () -> Main.run(new PrintWriter(new StringWriter()), new PrintWriter(err), watch));
            Eventually.holds("the watch has started", () -> err.toString().contains("Ctrl-C"));
            kv.increment(key, 1);
            assertThat(exit.get()).isEqualTo(Exit.OK);
            assertThat(err.toString()).contains("starting after " + seq + ". ");
        }
    }

    @Test
    void watchFromAPositionThatTheClusterHasNotReachedFails() {
        CommandRun ahead = CommandRun.of("watch", "--dir", dir, "--after", 1_000_000, "--timeout", 60);
        assertThat(ahead.exit()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(ahead.err()).contains("Cannot follow events after 1000000: the cluster has only reached");
    }

    @Test
    void restoredClusterNeverReusesThePositionsOfTheOriginal() {
        Bytes key = Bytes.utf8("restored");
        Path backup = temp.resolve("backup");
        Path restored = temp.resolve("restored");
        long lost;
        try (PbftClient client = connect(0)) {
            new KvClient(client).put(key, key);
            REPLICAS.awaitExecuted(0, 1);
            run("backup", "--dir", dir, backup);
            lost = new KvClient(client)
                    .incrementAsync(Bytes.utf8("lost"), 1)
                    .join()
                    .seq();
        }
        List<Object> restore =
                new ArrayList<>(List.of("restore", "--config", dir.resolve("cluster.json"), "--dir", restored, backup));
        FreePorts.reserveOn("127.0.0.1", 4).forEach(port -> restore.addAll(List.of("--replica", "127.0.0.1:" + port)));
        run(restore.toArray());
        try (Replicas successors = new Replicas()) {
            successors.startFour(restored, RunningClientTest::services);
            try (PbftClient client =
                    PbftClient.connect(ClientConfig.fromDirectory(restored, 0).withDeadline(Duration.ofSeconds(60)))) {
                // Enough batches to pass the lost position if numbering continued from the backup.
                for (int i = 0; i < 70; i++) {
                    new KvClient(client).put(key, key);
                }
            }
            CommandRun resumed =
                    CommandRun.of("watch", "--dir", restored, "--after", lost, "--limit", 1, "--timeout", 60);
            assertThat(resumed.exit()).as(resumed.out()).isEqualTo(Exit.NEGATIVE_RESULT);
            assertThat(resumed.err()).contains("restored from a backup");
        }
    }

    @Test
    void watchPrintsTheEventsOfANamedService() {
        run("put", "--dir", dir, "ab", "unnamed");
        try (PbftClient client = connect(0)) {
            for (String key : List.of("other", "ab")) {
                client.call(
                        Service.prefix("bank").concat(new KvOperation.Put(Bytes.utf8(key), Bytes.utf8("z")).encode()));
            }
        }

        assertThat(run("watch", "--dir", dir, "--service", "bank", "61", "--encoding=hex", "--after=0", "--limit=1"))
                .endsWith("\tevent\t6162\t017a\n");
        assertThat(run("watch", "--dir", dir, "--service", "bank", "--json", "--after=0", "--limit=1"))
                .contains("other", "body")
                .doesNotContain("deleted");
        assertThat(CommandRun.of("watch", "--dir", dir, "--service", "Bank").err())
                .contains("--service: ", "a to z");
    }

    @Test
    void watchOfAnUnknownServiceFails() {
        CommandRun run = CommandRun.of("watch", "--dir", dir, "--service", "bnak", "--timeout", 60);
        assertThat(run.exit()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(run.err()).contains("cannot watch bnak", "no service of that name");
    }

    @Test
    void bundleThatReachesTheKeyValueServiceNamesItsRequirements() {
        List<Bytes> reads = List.of(new KvOperation.Get(Bytes.utf8("k")).encode());
        try (PbftClient client = connect(0)) {
            ServiceClient<Bytes, Bytes> bank = new ServiceClient<>(
                    client, Service.of(Format.bytes(), Format.bytes()).named("bank"));
            assertThatThrownBy(() -> bank.queryAll(reads)).hasMessageContaining("feature level 4");
            assertThatThrownBy(() -> bank.callAll(reads))
                    .hasMessageContaining("feature level 4")
                    .isInstanceOfSatisfying(
                            OperationFailedException.class,
                            failure -> assertThat(failure.receipt()).isPresent());
        }
    }

    @Test
    void watchEndsWhenItsOutputIsClosed() {
        run("put", "--dir", dir, "closed", "value");
        PrintWriter closed = new PrintWriter(new StringWriter());
        closed.close();
        String[] watch = {"watch", "--dir", dir.toString(), "closed", "--after", "0", "--timeout", "60"};
        StringWriter err = new StringWriter();
        assertThat(Main.run(closed, new PrintWriter(err), watch))
                .as(err.toString())
                .isNotEqualTo(Exit.UNREACHABLE);
    }

    @Test
    void administratorListsAndCancelsTimersAndRevocationCancelsTheRest() {
        Bytes key = Bytes.utf8("balance");
        Bytes put = new KvOperation.Put(key, Bytes.utf8("written by a timer")).encode();
        try (PbftClient owner = connect(3)) {
            ServiceClient<Timer, Timer.Standing> timers = new ServiceClient<>(owner, Timer.SERVICE);
            timers.call(new Timer.Set("rent", Duration.ofDays(1), put));
            timers.call(new Timer.Set("due", Duration.ofHours(1), put));
        }
        assertThat(run("timer", "list", "--dir", dir)).contains("3\trent\tWAITING\t", "3\tdue\tWAITING\t");
        assertThat(run("timer", "cancel", "--dir", dir, "--dry-run", 3)).contains("Would cancel 2 timers");
        assertThat(run("timer", "cancel", "--dir", dir, 3, "rent")).contains("Cancelled 1 timer ");
        assertThat(CommandRun.of("timer", "cancel", "--dir", dir, 3, "rent").exit())
                .isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(CommandRun.of("timer", "cancel", "--dir", dir, 3, "").exit()).isEqualTo(Exit.USAGE);
        run("client", "revoke", "--dir", dir, 3);
        assertThat(run("timer", "list", "--dir", dir, "--owner", 3)).isEmpty();
        try (PbftClient client = connect(0)) {
            new KvClient(client).put(Bytes.utf8("other"), key);
            assertThat(new KvClient(client).get(key)).isEmpty();
        }
    }
}
