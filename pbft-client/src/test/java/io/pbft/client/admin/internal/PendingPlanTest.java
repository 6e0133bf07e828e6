package io.pbft.client.admin.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.Plan;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Each plan is written as its replicas' IDs, one digit each. The current members are 0 to 4. */
class PendingPlanTest {
    private static final ClusterConfig CURRENT =
            new ClusterConfig(Digest.of(Bytes.EMPTY), replicas("01234"), List.of(), ProtocolParameters.DEFAULT);

    @Test
    void withdrawingAnAdditionKeepsAReplacement() {
        assertThat(withdraw(6, "01345", "013456")).contains(replicas("01345"));
        assertThat(withdraw(5, "012345", "013456")).contains(replicas("01346"));
    }

    @Test
    void withdrawingAReplacementRestoresOnlyItsOwnMember() {
        assertThat(withdraw(5, "01345", "01456")).contains(replicas("01246"));
        assertThat(withdraw(6, "01345", "01456")).contains(replicas("01345"));
        assertThat(withdraw(5, "01345", "013456")).contains(replicas("012346"));
    }

    @Test
    void replacementOfAJoiningReplicaInheritsItsMember() {
        assertThat(withdraw(7, "01345", "013456", "013467")).contains(replicas("012346"));
        assertThat(withdraw(7, "01345", "013456", "013457")).contains(replicas("01345"));
    }

    @Test
    void reusedIdDoesNotInheritACancelledReplacement() {
        assertThat(withdraw(5, "01345", "01234", "012345", "012456")).contains(replicas("01246"));
    }

    @Test
    void withdrawingTheOnlyJoiningReplicaRestoresTheCurrentMembers() {
        assertThat(withdraw(5, "01345")).contains(CURRENT.replicas());
    }

    @Test
    void ambiguousPairingIsNotGuessed() {
        assertThat(withdraw(6, "013456")).isEmpty();
        assertThat(withdraw(6, "0123456")).contains(replicas("012345"));
    }

    private static Optional<List<ReplicaInfo>> withdraw(int id, String... history) {
        List<Plan> plans = Arrays.stream(history)
                .map(ids -> new Plan(1, replicas(ids), CURRENT.parameters(), 0, 0))
                .toList();
        Plan.Approved last = new Plan.Approved(plans.get(plans.size() - 1), List.of());
        return new PendingPlan(last, CURRENT).replicasWithoutJoiner(id, () -> plans);
    }

    static List<ReplicaInfo> replicas(String ids) {
        return ids.chars()
                .map(digit -> digit - '0')
                .mapToObj(id -> new ReplicaInfo(id, "127.0.0.1", 7000 + id, key(id)))
                .toList();
    }

    private static PublicKey key(int id) {
        return new Ed25519().signer(Digest.of(Bytes.utf8("r" + id)).toBytes()).publicKey();
    }
}
