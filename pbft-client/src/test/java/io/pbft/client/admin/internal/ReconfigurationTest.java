package io.pbft.client.admin.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.Plan;
import java.security.SecureRandom;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ReconfigurationTest {
    private static final List<ReplicaInfo> REPLICAS = PendingPlanTest.replicas("0123");
    private static final Digest OLD_CLUSTER = Digest.of(Bytes.EMPTY);
    private static final ProtocolParameters PLAIN = ProtocolParameters.DEFAULT;
    private static final ProtocolParameters PREFERRING =
            PLAIN.toBuilder().preferredPrimary(2).build();

    private static boolean isChecked(Digest clusterId, ProtocolParameters local, Optional<ProtocolParameters> agreed) {
        return Reconfiguration.hasUnagreedFeature(
                new ClusterConfig(clusterId, REPLICAS, List.of(), local),
                agreed.map(parameters -> new Plan(1, REPLICAS, parameters, 0, 0)));
    }

    @Test
    void editedFileDoesNotSkipTheCheckForEarlierReleases() {
        for (ProtocolParameters edited :
                List.of(PREFERRING, PLAIN.toBuilder().ledger(1).build())) {
            assertThat(isChecked(OLD_CLUSTER, edited, Optional.empty())).isTrue();
            assertThat(isChecked(OLD_CLUSTER, edited, Optional.of(PLAIN))).isTrue();
        }
    }

    @Test
    void offlineReplicaCannotBlockOtherChanges() {
        assertThat(isChecked(OLD_CLUSTER, PLAIN, Optional.empty())).isFalse();
        assertThat(isChecked(OLD_CLUSTER, PREFERRING, Optional.of(PREFERRING))).isFalse();
        assertThat(isChecked(ClusterIds.create(new SecureRandom()), PREFERRING, Optional.empty()))
                .isFalse();
    }
}
