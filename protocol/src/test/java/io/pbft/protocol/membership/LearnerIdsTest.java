package io.pbft.protocol.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.TestCluster;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.validation.VerifierResult;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests which messages members accept from a learner. */
class LearnerIdsTest {
    private static final NodeId JOINING = NodeId.replica(4);

    private final TestCluster cluster = TestCluster.of(4);
    private final PublicKey key =
            cluster.scheme().signer(TestCluster.privateKey(JOINING)).publicKey();

    /** Returns whether the message is accepted if {@code served} contains the known keys by client ID. */
    private boolean accepts(Map<Integer, PublicKey> served, NodeId from, Message message) {
        return cluster.verifier()
                        .withClientsInState(
                                client -> served.containsKey(client) ? List.of(served.get(client)) : List.of())
                        .verify(from, message)
                instanceof VerifierResult.Accepted;
    }

    private static Request ready(int client) {
        return new Request(client, 1L << 20, 1, 1, -1, List.of(new AdminOperation.LearnerReady().encode()));
    }

    @Test
    void learnerMayFetchStateAndReportReadiness() {
        Map<Integer, PublicKey> served = Map.of(LearnerIds.clientId(4), key);
        Signed<Request> ready = cluster.sealer(JOINING)
                .asLearner()
                .seal(ready(LearnerIds.clientId(4)))
                .message();
        for (Message message :
                List.of(new Status(0, false, 0, 0, true), new StateFetch(4, List.of(Bytes.EMPTY)), ready)) {
            assertThat(accepts(served, JOINING, message)).as(message.toString()).isTrue();
            assertThat(accepts(Map.of(), JOINING, message))
                    .as("no plan awaits the learner")
                    .isFalse();
            assertThat(accepts(served, NodeId.replica(5), message))
                    .as("a different replica sends it")
                    .isFalse();
        }
    }

    @Test
    void learnerMaySendNoOtherMessages() {
        Map<Integer, PublicKey> served =
                Map.of(LearnerIds.clientId(4), key, 0, cluster.config().key(NodeId.client(0)));
        Digest digest = Digest.of(Bytes.utf8("batch"));
        for (Message message : List.of(
                cluster.sealer(JOINING).seal(new Commit(0, 1, digest, 4)).message(),
                cluster.sealer(NodeId.replica(1))
                        .seal(new Commit(0, 1, digest, 1))
                        .message(),
                cluster.request(0, 1, Bytes.utf8("a client's, passed on")),
                new BatchFetch(List.of(digest)),
                new StateNodes(4, false, List.of()))) {
            assertThat(accepts(served, JOINING, message)).as(message.toString()).isFalse();
        }
    }
}
