package io.pbft.replica.server.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.server.TestCluster;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class FormerMembersTest {
    private static final PublicKey OLD = key(3);

    private static PublicKey key(int replica) {
        return TestCluster.publicKey(NodeId.replica(replica));
    }

    /** Returns four replicas, of which replica 3 has the key with index {@code keyOf3}. */
    private static List<ReplicaInfo> replicas(int keyOf3) {
        return IntStream.range(0, 4)
                .mapToObj(id -> new ReplicaInfo(id, "127.0.0.1", 7_000 + id, key(id == 3 ? keyOf3 : id)))
                .toList();
    }

    private static Link link(long era, int keyOf3) {
        Plan plan = new Plan(era, replicas(keyOf3), ProtocolParameters.DEFAULT, 2, 1_000);
        Digest state = Digest.of(Bytes.utf8("state"));
        Signature signature = Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE);
        Optional<Checkpoint.Boundary> boundary = Optional.of(new Checkpoint.Boundary(320 * era, plan.digest()));
        List<Signed<Checkpoint>> proof = IntStream.range(0, 3)
                .mapToObj(id -> new Signed<>(new Checkpoint(320 * era, state, id, era - 1, boundary), signature))
                .toList();
        return new Link(new Plan.Approved(plan, List.of()), new CheckpointCertificate(320 * era, state, proof));
    }

    /** The key of replica 3 is rotated in era 40, and the replica may have been offline for several eras by then. */
    @Test
    void formerKeyReceivesTheProofsOfItsLastEras() {
        List<Link> links = new ArrayList<>();
        ClusterConfig now = new ClusterConfig(
                Digest.of(Bytes.utf8("eras")),
                replicas(3),
                List.of(new ClusterConfig.ClientInfo(0, TestCluster.publicKey(NodeId.client(0)))),
                ProtocolParameters.DEFAULT,
                new Administrators(1, List.of(TestCluster.publicKey(NodeId.client(9)))));
        for (int era = 1; era <= 45; era++) {
            links.add(link(era, era < 40 ? 3 : 9));
            now = now.next(links.get(era - 1));
        }
        List<PublicKey> first =
                IntStream.range(0, 4).mapToObj(FormerMembersTest::key).toList();
        Map<PublicKey, List<Bytes>> told = FormerMembers.proofsByRetiredKey(now, first, links);
        assertThat(told).containsOnlyKeys(OLD);
        assertThat(told.get(OLD).stream()
                        .map(frame -> ((Link) Codec.decode(frame)).plan().plan().era()))
                .hasSize(32)
                .isSorted()
                .endsWith(38L, 39L, 40L);
    }
}
