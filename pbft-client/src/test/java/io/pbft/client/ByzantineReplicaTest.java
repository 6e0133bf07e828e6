package io.pbft.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.testing.TestCluster;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs a client against four replicas over real connections, one of them Byzantine. Each attack modifies the message
 * that a correct replica would send. The application must see correct results and no errors.
 */
@Timeout(120)
class ByzantineReplicaTest {
    private static final int FAULTY = 1;
    private static final int OPERATIONS = 25;
    private static final int FLOOD = 300;

    private static final TestCluster CLUSTER = new TestCluster(4);
    private static final TestCluster OTHER_CLUSTER = new TestCluster(4, "another cluster");

    /** How the faulty replica modifies its reply. */
    enum Attack {
        /** Claims a far later view in which it would be the primary. */
        FUTURE_VIEW {
            @Override
            List<Message> instead(Message honest, List<Message> before) {
                return honest instanceof Reply reply
                        ? List.of(rooted(
                                reply,
                                new ReplyRoot(
                                        4_000_001,
                                        root(reply).root(),
                                        root(reply).leaves(),
                                        FAULTY)))
                        : List.of(honest);
            }
        },
        /** Repeats its first reply to every request. */
        REPLAY {
            @Override
            List<Message> instead(Message honest, List<Message> before) {
                return before;
            }
        },
        /** Claims to be a different replica, but uses its own signature. */
        IN_ANOTHERS_NAME {
            @Override
            List<Message> instead(Message honest, List<Message> before) {
                if (honest instanceof Reply reply) {
                    ReplyRoot root = root(reply);
                    ReplyRoot forged = new ReplyRoot(root.view(), root.root(), root.leaves(), 2);
                    return List.of(new Reply(new Signed<>(forged, reply.root().signature()), reply.items()));
                }
                return List.of(honest);
            }
        },
        /** Sends a validly signed root with a corrupt inclusion path. */
        WRONG_PATH {
            @Override
            List<Message> instead(Message honest, List<Message> before) {
                return honest instanceof Reply reply ? List.of(changed(reply, Change.PATH)) : List.of(honest);
            }
        },
        /** Sends the correct leaf with result bytes that do not match its digest. */
        WRONG_BYTES {
            @Override
            List<Message> instead(Message honest, List<Message> before) {
                return honest instanceof Reply reply ? List.of(changed(reply, Change.BYTES)) : List.of(honest);
            }
        },
        /** Signs a correct reply for a different cluster that has the same keys. */
        OTHER_CLUSTER_ID {
            @Override
            List<Message> instead(Message honest, List<Message> before) {
                if (honest instanceof Reply reply) {
                    return List.of(new Reply(
                            OTHER_CLUSTER.sealer(FAULTY).seal(root(reply)).message(), reply.items()));
                }
                return List.of(honest);
            }
        },
        /** Answers reads with a stale result that reflects no writes. */
        STALE_READS {
            @Override
            List<Message> instead(Message honest, List<Message> before) {
                if (honest instanceof ReadReply read) {
                    Bytes old = Bytes.utf8("what was there before");
                    return List.of(new ReadReply(read.nonce(), 0, 1, read.outcome(), Digest.of(old), Optional.of(old)));
                }
                return List.of(honest);
            }
        },
        /** Rejects every request, both as overloaded and as an expired session. */
        REFUSE {
            @Override
            List<Message> instead(Message honest, List<Message> before) {
                if (honest instanceof Reply reply) {
                    long epoch = reply.items().get(0).leaf().epoch();
                    long number = reply.items().get(0).leaf().number();
                    return List.of(
                            new Refusal(epoch, number, Refusal.Reason.OVERLOADED),
                            new Refusal(epoch, number, Refusal.Reason.SESSION_EXPIRED));
                }
                return List.of();
            }
        },
        /** Floods the client with irrelevant valid messages and duplicate replies. */
        FLOOD {
            @Override
            List<Message> instead(Message honest, List<Message> before) {
                List<Message> flood = new ArrayList<>();
                for (int i = 0; i < ByzantineReplicaTest.FLOOD; i++) {
                    flood.add(i % 2 == 0 ? new Status(i, false, i, 0, true) : honest);
                }
                return flood;
            }
        },
        /** Floods the client with replies that have different invalid signatures. */
        FORGED_FLOOD {
            @Override
            List<Message> instead(Message honest, List<Message> before) {
                if (!(honest instanceof Reply reply)) {
                    return List.of(honest);
                }
                List<Message> flood = new ArrayList<>();
                for (int i = 0; i < ByzantineReplicaTest.FLOOD; i++) {
                    byte[] forged = reply.root().signature().toByteArray();
                    forged[0] ^= (byte) (1 + i % 255);
                    flood.add(new Reply(
                            new Signed<>(root(reply), Signature.copyOf(forged, 0, forged.length)), reply.items()));
                }
                return flood;
            }
        },
        /** Sends no replies, but keeps the connection open. */
        MUTE {
            @Override
            List<Message> instead(Message honest, List<Message> before) {
                return List.of();
            }
        };

        abstract List<Message> instead(Message honest, List<Message> before);
    }

    private enum Change {
        PATH,
        BYTES
    }

    private static ReplyRoot root(Reply reply) {
        return reply.root().statement();
    }

    private static Reply rooted(Reply reply, ReplyRoot root) {
        return new Reply(CLUSTER.sealer(FAULTY).seal(root).message(), reply.items());
    }

    private static Reply changed(Reply reply, Change change) {
        List<Reply.Item> items = new ArrayList<>();
        for (Reply.Item item : reply.items()) {
            List<Digest> path = new ArrayList<>(item.path());
            if (change == Change.PATH) {
                path.set(0, Digest.of(Bytes.utf8("a lie")));
            }
            Optional<Bytes> result = change == Change.BYTES ? Optional.of(Bytes.utf8("a lie")) : item.result();
            items.add(new Reply.Item(item.leaf(), result, item.index(), path));
        }
        return new Reply(reply.root(), items);
    }

    @ParameterizedTest
    @EnumSource(Attack.class)
    @Tag("slow")
    void attackIsInvisibleToTheApplication(Attack attack) throws InterruptedException {
        AtomicInteger changed = new AtomicInteger();
        List<Message> before = new ArrayList<>();
        NetworkedReplicas.FrameInterceptor mouth = (frame, replicas) -> {
            Message honest = Codec.decode(frame);
            if (before.isEmpty()) {
                before.add(honest);
            }
            List<Message> sent = attack.instead(honest, before);
            changed.addAndGet(sent.equals(List.of(honest)) ? 0 : 1);
            sent.forEach(message -> replicas.send(FAULTY, Bytes.wrap(Codec.encode(message))));
        };
        try (NetworkedReplicas replicas = new NetworkedReplicas(new FakeNetwork(CLUSTER), FAULTY, mouth);
                PbftClient client = PbftClient.connect(replicas.client())) {
            replicas.awaitConnections();
            work(client);
            assertThat(client.report().join().view())
                    .as("f replicas cannot advance the client's view")
                    .isZero();
        }
        assertThat(changed).as("the attack happened").hasPositiveValue();
    }

    private static void work(PbftClient client) {
        for (int i = 0; i < OPERATIONS; i++) {
            Bytes operation = Bytes.utf8("operation " + i);
            io.pbft.client.Reply written = client.call(operation);
            assertThat(written.result()).isEqualTo(TestCluster.reverse(operation));
            assertThat(written.receipt().orElseThrow().verify(CLUSTER.config(), TestCluster.SCHEME))
                    .isEqualTo(new Receipt.Verdict(true, ""));
            // These fakes cannot certify a read. CertifiedReadSimulationTest covers Byzantine replicas in that mode.
            for (ReadMode mode : EnumSet.complementOf(EnumSet.of(ReadMode.CERTIFIED))) {
                assertThat(client.query(operation, mode).result()).isEqualTo(TestCluster.reverse(operation));
            }
        }
    }

    /** The fake replica accepts every connection, and either streams non-TLS bytes or closes it immediately. */
    @Test
    void nonTlsServerAtAReplicaAddressDoesNotAffectTheClient() throws Exception {
        AtomicInteger accepted = new AtomicInteger();
        Thread stranger;
        try (ServerSocket socket = new ServerSocket(0, 16, InetAddress.getByName("127.0.0.1"));
                NetworkedReplicas replicas = NetworkedReplicas.correct(new FakeNetwork(CLUSTER).withMute(FAULTY))) {
            stranger = new Thread(() -> babble(socket, accepted), "stranger");
            stranger.start();
            List<ClusterConfig.ReplicaInfo> infos =
                    new ArrayList<>(replicas.config().replicas());
            infos.set(
                    FAULTY,
                    new ClusterConfig.ReplicaInfo(
                            FAULTY,
                            "127.0.0.1",
                            socket.getLocalPort(),
                            infos.get(FAULTY).publicKey()));
            ClusterConfig config = new ClusterConfig(
                    replicas.config().clusterId(),
                    infos,
                    replicas.config().clients(),
                    replicas.config().parameters());
            try (PbftClient client = PbftClient.connect(ClientConfig.of(config, 0, TestCluster.clientKey(0)))) {
                while (accepted.get() < 4) {
                    work(client);
                }
            }
        }
        stranger.join();
    }

    private static void babble(ServerSocket socket, AtomicInteger accepted) {
        byte[] nonsense = new byte[64 << 10];
        while (!socket.isClosed()) {
            try (Socket connection = socket.accept()) {
                while (accepted.incrementAndGet() % 2 == 0) {
                    connection.getOutputStream().write(nonsense);
                }
            } catch (IOException e) {
                // The client closed this connection, or the test closed the server socket.
                accepted.incrementAndGet();
            }
        }
    }
}
