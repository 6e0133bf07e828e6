package io.pbft.client.admin.internal;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.ReplicaSummary;
import io.pbft.protocol.membership.ServiceReport;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ServiceActivationTest {
    private static final Map<String, List<Integer>> UPGRADED = Map.of(FeatureLevel.SERVICE, List.of(3, 4));

    private final ClusterConfig consortium = Genesis.build(
            IntStream.range(0, 4).mapToObj(ServiceActivationTest::founder).toList(), 3, ProtocolParameters.DEFAULT);

    @Test
    void charterToleratesAnOldReplicaOnlyWhileAllOthersServe() {
        assertThatCode(() -> checkWithOneOldReplica(true)).doesNotThrowAnyException();
        assertThatThrownBy(() -> checkWithOneOldReplica(false))
                .hasMessageContainingAll(
                        "replica 0 has pbft-features [3] but needs version 4", "replica 1 is not serving");
    }

    private void checkWithOneOldReplica(boolean secondServes) {
        Map<Integer, ReplicaSummary> summaries = Map.of(
                0, summary(true, Map.of(FeatureLevel.SERVICE, List.of(3))),
                1, summary(secondServes, UPGRADED),
                2, summary(true, UPGRADED),
                3, summary(true, UPGRADED));
        new ServiceActivation(null, FeatureLevel.SERVICE, consortium, summaries)
                .requireInstalled(3, 4, "cannot activate");
    }

    private static Descriptor founder(int id) {
        Descriptor.Replica replica = new Descriptor.Replica("127.0.0.1", 7000 + id, key("replica " + id));
        return new Descriptor("org" + id, key("approver " + id), key("operator " + id), List.of(replica));
    }

    private static PublicKey key(String name) {
        return new Ed25519().signer(Digest.of(Bytes.utf8(name)).toBytes()).publicKey();
    }

    private static ReplicaSummary summary(boolean serving, Map<String, List<Integer>> services) {
        return new ReplicaSummary(serving, services, ServiceReport.NONE, Optional.empty(), 0, "");
    }
}
