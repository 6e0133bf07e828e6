package io.pbft.examples.bank;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.ClientConfig;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.codec.CompactReplyCodec;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.validation.VerifierResult;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.testing.TestCluster;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests an authorized client that requests large results and never acknowledges them. */
@Timeout(180)
class HoardingClientTest {
    private static final int HOARDER = 1;
    private static final int VALUE_BYTES = 64 << 10;

    /** With two clients, each client may retain a quarter of this limit. */
    private static final int RESULT_BYTES_MAX = 16 * VALUE_BYTES;

    private static final Bytes KEY = Bytes.utf8("large");

    @Test
    void exhaustedResultQuotaDoesNotAffectOtherClients() throws Exception {
        try (TestCluster cluster = TestCluster.of(KvStateMachine::new)
                        .withClients(2)
                        .withParameters(ProtocolParameters.builder()
                                .resultBytesMax(RESULT_BYTES_MAX)
                                .build())
                        .start();
                Hoarder hoarder = new Hoarder(cluster.clientConfig(HOARDER))) {
            KvClient honest = new KvClient(cluster.client());
            Bytes large = Bytes.wrap(new byte[VALUE_BYTES]);
            honest.put(KEY, large);

            Map<Outcome, Integer> outcomes = new EnumMap<>(Outcome.class);
            for (int i = 0; i < RESULT_BYTES_MAX / VALUE_BYTES; i++) {
                outcomes.merge(hoarder.ask(), 1, Integer::sum);
                assertThat(honest.increment(Bytes.utf8("count"), 1)).isEqualTo(i + 1L);
                assertThat(honest.get(KEY)).contains(large);
            }
            // A result is slightly larger than the value that it contains.
            int room = RESULT_BYTES_MAX / 4 / VALUE_BYTES - 1;
            assertThat(outcomes)
                    .containsOnlyKeys(Outcome.EXECUTED, Outcome.RESULTS_FULL)
                    .containsEntry(Outcome.EXECUTED, room);
        }
    }

    /** Implements the client protocol directly, because the client library always acknowledges results. */
    private static final class Hoarder implements AutoCloseable {
        private final ClusterConfig cluster;
        private final Verifier verifier;
        private final Sealer sealer;
        private final Transport transport;
        private final BlockingQueue<Reply> replies = new LinkedBlockingQueue<>();
        private final long epoch = System.currentTimeMillis() << 20;
        private long number;

        Hoarder(ClientConfig config) {
            NodeId self = NodeId.client(HOARDER);
            Bytes key = config.privateKey();
            this.cluster = config.cluster();
            this.verifier = new Verifier(cluster, new Ed25519(), 1_000);
            this.sealer = new Sealer(cluster.clusterId(), self, new Ed25519().signer(key));
            TransportConfig known = TransportConfig.client(cluster, self, cluster.key(self), key);
            this.transport = new Transport(known, new FrameHandler() {
                @Override
                public void onFrame(InboundConnection from, Bytes frame) {
                    if (verifier.verify(from.peer(), CompactReplyCodec.decode(frame))
                                    instanceof VerifierResult.Accepted accepted
                            && accepted.message().message() instanceof Reply reply) {
                        replies.add(reply);
                    }
                }

                @Override
                public void onPeerConnection(NodeId peer, boolean up) {
                    // Connection changes need no handling, because unanswered requests are retransmitted.
                }
            });
            transport.start();
        }

        /**
         * Submits another operation without acknowledging earlier results, and returns the outcome that f + 1 replicas
         * report.
         */
        Outcome ask() throws InterruptedException {
            number++;
            Request request = new Request(HOARDER, epoch, 1, number, -1, List.of(new KvOperation.Get(KEY).encode()));
            Bytes frame = Bytes.wrap(Codec.encode(sealer.seal(request).message()));
            Map<Outcome, TreeSet<Integer>> told = new EnumMap<>(Outcome.class);
            while (true) {
                for (ClusterConfig.ReplicaInfo replica : cluster.replicas()) {
                    transport.send(NodeId.replica(replica.id()), Lane.BULK, frame);
                }
                Reply reply = replies.poll(500, TimeUnit.MILLISECONDS);
                while (reply != null) {
                    int replica = reply.root().statement().replica();
                    for (Reply.Item item : reply.items()) {
                        if (item.leaf().number() == number) {
                            Outcome outcome = item.leaf().outcome();
                            told.computeIfAbsent(outcome, any -> new TreeSet<>())
                                    .add(replica);
                            if (told.get(outcome).size() == cluster.quorum().weak()) {
                                return outcome;
                            }
                        }
                    }
                    reply = replies.poll(500, TimeUnit.MILLISECONDS);
                }
            }
        }

        @Override
        public void close() {
            transport.close();
        }
    }
}
