package io.pbft.cli.released;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Replicas;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.client.ClientConfig;
import io.pbft.crypto.Ed25519;
import io.pbft.guest.front.Forwarder;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Resumes a guest of release 0.3.0. {@code guest-0.3.0.zip} contains a cluster that was killed at sequence number 274. Its
 * checkpoint at 256 contains a snapshot of the running guest and a log, and its journal contains further steps. Never regenerate
 * the archive. Its private keys protect nothing else.
 *
 * <p>The guest is a program from {@code Assembler} that has received 100 bytes on port 7000. It appends each byte to
 * {@code /tmp/received}, and responds with the four numbers of a {@link Response}.
 */
@Tag("slow")
@Timeout(180)
class ReleasedGuestTest {
    private static final int FIRST_PORT = 28_300;
    private static final int EINVAL = 22;
    private static final long LAST_CHECKSUM = -7_280_001_891_314_718_895L;
    private static final String RECEIVED =
            "abcdefghijklmnopqrstuvwxyz".repeat(4).substring(0, 100);

    /**
     * @param prctlSum the sum of the results of {@code PR_SET_CHILD_SUBREAPER}, which only version 3 supports
     * @param checksum the sum of all clock readings and random numbers, which reveals any different instruction count
     */
    private record Response(long count, long prctlSum, long previousChecksum, long checksum) {}

    @AutoClose
    private final Replicas replicas = new Replicas();

    private Path dir;

    @BeforeEach
    void unpack(@TempDir Path temp) throws IOException {
        ReleasedArchive.unpack("/guest-0.3.0.zip", temp);
        dir = temp.resolve("c");
        ReleasedArchive.movePorts(dir, FIRST_PORT, FreePorts.reserveOn("127.0.0.1", 4));
    }

    @Test
    void killedGuestResumesAndChangesItsKernelOnlyAtAStartAfterTheActivation() throws IOException {
        startReplicas();
        Response resumed = request();
        assertThat(resumed).isEqualTo(new Response(101, -101 * EINVAL, LAST_CHECKSUM, resumed.checksum()));
        assertThat(run("guest", "cat", "--dir", dir, "counter", "/tmp/received"))
                .isEqualTo(RECEIVED + "+");
        assertThat(run("guest", "log", "--dir", dir, "counter")).isEqualTo("hello\n");
        JsonNode status =
                Json.parse(run("guest", "status", "--dir", dir, "--json")).at("/guests/0");
        assertThat(status.path("starts").asInt()).isOne();
        assertThat(status.path("snapshots").asInt()).isEqualTo(2);

        run("guest", "restart", "--dir", dir, "counter");
        Response old = request();
        assertThat(old).isEqualTo(new Response(1, -EINVAL, 0, old.checksum()));

        assertThat(LatestRelease.activate(dir)).contains("guest");
        replicas.stopAll();
        startReplicas();
        Response activated = request();
        assertThat(activated).isEqualTo(new Response(2, -2 * EINVAL, old.checksum(), activated.checksum()));

        run("guest", "restart", "--dir", dir, "counter");
        assertThat(request().prctlSum()).isZero();
        assertThat(run("guest", "cat", "--dir", dir, "counter", "/tmp/received"))
                .isEqualTo(RECEIVED + "++++");
    }

    private Response request() throws IOException {
        try (Forwarder forwarder = Forwarder.start(
                        ClientConfig.fromDirectory(dir, 0), "counter", 7000, new InetSocketAddress("127.0.0.1", 0));
                Socket socket = new Socket("127.0.0.1", forwarder.address().getPort())) {
            socket.setSoTimeout(60_000);
            socket.getOutputStream().write('+');
            ByteBuffer in = ByteBuffer.wrap(socket.getInputStream().readNBytes(4 * Long.BYTES))
                    .order(ByteOrder.LITTLE_ENDIAN);
            return new Response(in.getLong(), in.getLong(), in.getLong(), in.getLong());
        }
    }

    private void startReplicas() {
        ClusterConfig cluster = ClusterConfig.read(dir.resolve("cluster.json"), new Ed25519());
        replicas.startFour(dir, () -> BuiltInServices.of(cluster));
    }

    private static String run(Object... words) {
        CommandRun run = CommandRun.of(words);
        assertThat(run.exit()).as(List.of(words) + ": " + run.err()).isZero();
        return run.out();
    }
}
