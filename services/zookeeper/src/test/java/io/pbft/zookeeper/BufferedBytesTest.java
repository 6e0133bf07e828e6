package io.pbft.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Services;
import io.pbft.testing.TestCluster;
import io.pbft.transport.BufferLimit;
import io.pbft.transport.HeapShares;
import io.pbft.zookeeper.jute.JuteWriter;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Id;
import io.pbft.zookeeper.tree.TreeMachine;
import io.pbft.zookeeper.tree.TreeRequest;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests over real sockets that the connections of a front end share one limit for their buffers. */
@Tag("slow")
@Timeout(120)
class BufferedBytesTest {
    private static final int CREATE = 1;
    private static final int GET_DATA = 4;
    private static final int PING = 11;
    private static final HeapShares SHARES = ZookeeperFrontEnd.divide(128 << 20);
    private static final BufferLimit BUFFERS = new BufferLimit(600_000);

    private static TestCluster cluster;
    private static ZookeeperFrontEnd frontEnd;

    @BeforeAll
    static void start() throws IOException {
        cluster = TestCluster.of(() -> Services.of(new KvStateMachine()).with(TreeRequest.SERVICE, new TreeMachine()))
                .start();
        frontEnd = ZookeeperFrontEnd.start(
                cluster.clientConfig(0), new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), SHARES, BUFFERS);
    }

    @AfterAll
    static void stop() {
        frontEnd.close();
        cluster.close();
    }

    private static byte[] encode(JuteWriter request) {
        ByteBuffer frame = request.frame();
        byte[] bytes = new byte[frame.remaining()];
        frame.get(bytes);
        return bytes;
    }

    private static byte[] call(Socket socket, JuteWriter request) throws IOException {
        socket.getOutputStream().write(encode(request));
        DataInputStream in = new DataInputStream(socket.getInputStream());
        return in.readNBytes(in.readInt());
    }

    private static Socket openSession() throws IOException {
        return openSession(frontEnd);
    }

    private static Socket openSession(ZookeeperFrontEnd server) throws IOException {
        Socket socket =
                new Socket(InetAddress.getLoopbackAddress(), server.address().getPort());
        socket.setSoTimeout(60_000);
        call(socket, new JuteWriter().i32(0).i64(0).i32(40_000).i64(0).buffer(Optional.empty()));
        return socket;
    }

    private static void awaitBuffered(Socket other, long least, long most) throws IOException {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(20);
        long bytes;
        do {
            call(other, new JuteWriter().i32(-2).i32(PING));
            bytes = BUFFERS.totalBytes();
        } while ((bytes < least || bytes > most) && System.nanoTime() - deadline < 0);
        assertThat(bytes).isBetween(least, most);
    }

    /** Creates a node of 100,000 bytes, and returns the request that reads it. */
    private static JuteWriter createLargeNode(Socket socket, String path) throws IOException {
        JuteWriter create = new JuteWriter().i32(1).i32(CREATE).string(path);
        create.buffer(Optional.of(Bytes.wrap(new byte[100_000])));
        call(
                socket,
                create.acl(List.of(new Acl(31, new Id(Id.WORLD, "anyone")))).i32(0));
        return new JuteWriter().i32(2).i32(GET_DATA).string(path).bool(false);
    }

    private static void pipeline(Socket socket, JuteWriter request, int count) throws IOException {
        ByteArrayOutputStream requests = new ByteArrayOutputStream();
        for (int i = 0; i < count; i++) {
            requests.writeBytes(encode(request));
        }
        socket.getOutputStream().write(requests.toByteArray());
    }

    @Test
    void pipelinedReadsMayReturnMoreThanTheLimit() throws IOException {
        InetSocketAddress any = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
        try (ZookeeperFrontEnd roomy =
                        ZookeeperFrontEnd.start(cluster.clientConfig(0), any, SHARES, new BufferLimit(6 << 20));
                Socket reader = openSession(roomy)) {
            pipeline(reader, createLargeNode(reader, "/b"), 500);
            DataInputStream in = new DataInputStream(reader.getInputStream());
            for (int i = 0; i < 500; i++) {
                assertThat(in.readNBytes(in.readInt()).length).isGreaterThan(100_000);
            }
            assertThat(call(reader, new JuteWriter().i32(-2).i32(PING))).isNotEmpty();
        }
    }

    @Test
    void incompleteRequestCountsUntilItsConnectionCloses() throws IOException {
        try (Socket other = openSession()) {
            try (Socket stalled = openSession()) {
                stalled.getOutputStream()
                        .write(ByteBuffer.allocate(200_000).putInt(1_000_000).array());
                awaitBuffered(other, 200_000, 600_000);
            }
            awaitBuffered(other, 0, 0);
        }
    }

    @Test
    void clientWithTooManyUnsentRepliesIsDisconnectedAndOthersContinue() throws IOException {
        try (Socket other = openSession();
                Socket hoarder = openSession()) {
            JuteWriter read = createLargeNode(other, "/a");
            pipeline(hoarder, read, 20);

            assertThat(hoarder.getInputStream().readNBytes(2_000_000).length).isLessThan(1_000_000);
            assertThat(call(other, read).length).isGreaterThan(100_000);
            awaitBuffered(other, 0, 0);
        }
    }
}
