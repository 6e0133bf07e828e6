package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.PbftProcess;
import io.pbft.crypto.Bytes;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.zookeeper.jute.JuteReader;
import io.pbft.zookeeper.jute.JuteWriter;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a ZooKeeper lock with two front-end processes and one Byzantine replica. */
class ZookeeperIT {
    private static final int CREATE = 1;
    private static final int EXISTS = 3;
    private static final int NODE_EXISTS = -110;
    private static final int TIMEOUT_MILLIS = 40_000;
    private static final Bytes NO_PASSWORD = Bytes.wrap(new byte[16]);

    @TempDir
    private Path temp;

    /** A minimal client for the ZooKeeper wire protocol. */
    private static final class Program implements AutoCloseable {
        private final Socket socket;
        private final DataInputStream in;
        private final long session;
        private final Bytes password;

        Program(int port, long wanted, Bytes shown) throws IOException {
            socket = connect(port);
            in = new DataInputStream(socket.getInputStream());
            JuteReader greeting = ask(new JuteWriter()
                    .i32(0)
                    .i64(0)
                    .i32(TIMEOUT_MILLIS)
                    .i64(wanted)
                    .buffer(Optional.of(shown)));
            greeting.i32();
            assertThat(greeting.i32()).isEqualTo(TIMEOUT_MILLIS);
            session = greeting.i64();
            password = greeting.buffer().orElseThrow();
        }

        /** Retries until the front end is listening. */
        private static Socket connect(int port) throws IOException {
            long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(PbftProcess.TIMEOUT_SECONDS);
            while (true) {
                try {
                    return new Socket("127.0.0.1", port);
                } catch (SocketException e) {
                    assertThat(System.nanoTime() - deadline).as(e.getMessage()).isNegative();
                }
            }
        }

        private JuteReader ask(JuteWriter request) throws IOException {
            ByteBuffer frame = request.frame();
            byte[] bytes = new byte[frame.remaining()];
            frame.get(bytes);
            socket.getOutputStream().write(bytes);
            return new JuteReader(in.readNBytes(in.readInt()));
        }

        /** Sends a request and returns the error code of the reply. */
        private int call(JuteWriter request) throws IOException {
            JuteReader answer = ask(request);
            answer.i32();
            answer.i64();
            return answer.i32();
        }

        int lock() throws IOException {
            return call(new JuteWriter()
                    .i32(1)
                    .i32(CREATE)
                    .string("/lock")
                    .buffer(Optional.empty())
                    .i32(1)
                    .i32(31)
                    .string("world")
                    .string("anyone")
                    .i32(1));
        }

        int find() throws IOException {
            return call(new JuteWriter().i32(2).i32(EXISTS).string("/lock").bool(false));
        }

        @Override
        public void close() throws IOException {
            socket.close();
        }
    }

    @Test
    @Tag("slow")
    void lockSurvivesTheLossOfItsFrontEnd() throws Exception {
        List<Integer> ports = FreePorts.reserveOn("127.0.0.1", 2);
        try (ReplicaProcesses cluster = new ReplicaProcesses(temp.resolve("cluster"))) {
            cluster.start(0, 1, 2);
            cluster.startByzantine(3, "lie-reply");
            try (PbftProcess first = frontEnd(cluster, ports.get(0));
                    PbftProcess second = frontEnd(cluster, ports.get(1));
                    Program before = new Program(ports.get(0), 0, NO_PASSWORD)) {
                assertThat(before.lock()).isZero();
                first.handle().destroyForcibly();
                try (Program after = new Program(ports.get(1), before.session, before.password);
                        Program other = new Program(ports.get(1), 0, NO_PASSWORD)) {
                    assertThat(after.session).isEqualTo(before.session);
                    assertThat(after.find()).as("the lock still exists").isZero();
                    assertThat(other.lock())
                            .as("a second session cannot acquire the lock")
                            .isEqualTo(NODE_EXISTS);
                }
                assertThat(second.handle().isAlive()).as(second.err()).isTrue();
            }
        }
    }

    private static PbftProcess frontEnd(ReplicaProcesses cluster, int port) throws IOException {
        return PbftProcess.start("zookeeper", "--dir", cluster.dir, "--listen", "127.0.0.1:" + port);
    }
}
