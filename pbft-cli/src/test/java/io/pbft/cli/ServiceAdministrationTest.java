package io.pbft.cli;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.client.ClientConfig;
import io.pbft.client.EventsEndedException;
import io.pbft.client.Follower;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.service.ServiceClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Place;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Releases;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.service.Services;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Administers one cluster that runs two named, versioned services. */
@Timeout(120)
class ServiceAdministrationTest {
    private static final Service<Bytes, Bytes> BANK =
            Service.of(Format.bytes(), Format.bytes()).named("bank");

    @AutoClose
    private static final Replicas REPLICAS = new Replicas();

    @TempDir
    private static Path dir;

    @BeforeAll
    static void start() {
        NewCluster.local(4).withClients(3).in(dir);
        Services services = Services.of(new KvStateMachine())
                .with("bank", Releases.of("bank", 1, new KvStateMachine()))
                .with("shop", Releases.of("shop", 1, new KvStateMachine()).with(2, new KvStateMachine(), state -> {}));
        REPLICAS.startFour(dir, () -> services);
    }

    @Test
    void activatesOneOfSeveralServices() {
        assertThat(CommandRun.of("upgrade", "activate", "--dir", dir, "--service", "mail=2")
                        .err())
                .contains("replica 0 has bank [1], shop [1, 2]");
        assertThat(CommandRun.of("upgrade", "activate", "--dir", dir, "--service", "bank=2")
                        .err())
                .contains("replica 0 has bank [1] but needs version 2");
        assertThat(run("upgrade", "activate", "--dir", dir, "--service", "shop=2"))
                .contains("Version 2 of shop");
    }

    @Test
    void prefixLimitedClientFollowsOnlyItsOwnKeysInANamedService() throws Exception {
        int id = Integer.parseInt(run("client", "add", "--dir", dir, "--prefix", "own/"));
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, id))) {
            ServiceClient<Bytes, Bytes> bank = new ServiceClient<>(client, BANK);
            bank.call(new KvOperation.Put(Bytes.utf8("own/a"), Bytes.EMPTY).encode());
            assertThat(first(bank, "own/")).isEqualTo("own/a");
            assertThat(first(bank, "other/")).isEqualTo(EventsEndedException.Reason.NOT_ALLOWED);
            assertThat(first(bank, "")).isEqualTo(EventsEndedException.Reason.NOT_ALLOWED);
        }
    }

    /** Returns the key of the first event, or the reason why the subscription ended. */
    private static Object first(ServiceClient<Bytes, Bytes> service, String prefix) throws Exception {
        CompletableFuture<Object> first = new CompletableFuture<>();
        service.follow(Bytes.utf8(prefix), Place.START, new Follower<>() {
            @Override
            public void onEvents(List<Emitted> events) {
                first.complete(events.get(0).key().toUtf8());
            }

            @Override
            public void onEnd(PbftException why) {
                first.complete(why instanceof EventsEndedException ended ? ended.reason() : why);
            }
        });
        return first.get();
    }

    @Test
    void smallResultLimitCanBeRaisedAgain() {
        // Neither this registration nor the description of the next era fits into the small limit.
        run("client", "add", "--dir", dir, "--prefix", "p".repeat(256));
        assertThat(CommandRun.of("params", "set", "--dir", dir, "resultBytesMax=1024", "--dry-run")
                        .err())
                .contains("Warning: resultBytesMax=1024");
        assertThat(CommandRun.of("params", "set", "--dir", dir, "resultBytesMax=1024")
                        .exit())
                .isOne();
        run("config", "--dir", dir);
        run("params", "set", "--dir", dir, "resultBytesMax=1024", "--accept-risks");
        assertThat(CommandRun.of("config", "--dir", dir).err()).contains("pbft params set", "resultBytesMax=");
        run("params", "set", "--dir", dir, "resultBytesMax=67108864");
        assertThat(new ClusterDirectory(dir).readNewestConfig().parameters().resultBytesMax())
                .isEqualTo(67_108_864);
        run("config", "--dir", dir);
    }
}
