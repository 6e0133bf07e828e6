package io.pbft.protocol.governance;

import static io.pbft.protocol.governance.Consortium.EXPIRY;
import static io.pbft.protocol.governance.Consortium.SCHEME;
import static io.pbft.protocol.governance.Consortium.approve;
import static io.pbft.protocol.governance.Consortium.descriptor;
import static io.pbft.protocol.governance.Consortium.key;
import static io.pbft.protocol.governance.Consortium.link;
import static io.pbft.protocol.governance.Consortium.propose;
import static io.pbft.protocol.governance.Consortium.signer;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.proof.EraProofChain;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests a client that has only the genesis against an attacker who has a quorum of retired replica keys. */
class CharterProofTest {
    private final ClusterConfig genesis = Consortium.genesis();
    private final List<Link> links = new ArrayList<>();
    private ClusterConfig newest = genesis;

    private Plan derive(String approvers, Action... actions) {
        return EraConfig.of(newest).apply(approve(propose(newest, actions), approvers), 1_000);
    }

    /** Returns whether the client follows the plan, and if so makes it the newest era. */
    private boolean follows(Plan.Approved plan) {
        List<Link> chain = new ArrayList<>(links);
        chain.add((Link) Codec.decode(Bytes.wrap(Codec.encode(link(newest, plan)))));
        ClusterConfig proven = EraProofChain.verifyChain(
                        genesis, new EraProofChain.ProofResponse(chain, List.of()), SCHEME)
                .provenConfig();
        if (proven.equals(newest)) {
            return false;
        }
        links.add(chain.get(links.size()));
        newest = proven;
        return true;
    }

    private boolean follows(Plan plan) {
        return follows(new Plan.Approved(plan, List.of()));
    }

    @Test
    void clientFollowsAnAdmissionAndAnExpulsionAndThenIgnoresTheExpelledKey() {
        assertThat(follows(derive("abc", descriptor("e").admission(genesis).toArray(Action[]::new))))
                .isTrue();
        assertThat(follows(derive("ace", new Action.Expel("b"), new Action.SetThreshold(2))))
                .isTrue();

        assertThat(newest.era().members().ids()).containsExactly(0, 2, 3, 4);
        assertThat(newest.key(NodeId.client(Administrators.FIRST_ID + 4))).isEqualTo(key("e operator"));
        assertThat(ClusterConfig.parse("file", newest.toJson().getBytes(StandardCharsets.UTF_8), SCHEME))
                .isEqualTo(newest);
        assertThat(follows(derive("ab", new Action.SetThreshold(1)))).isFalse();
        assertThat(follows(derive("ae", new Action.SetThreshold(1)))).isTrue();
    }

    @Test
    void planMustBeExactlyTheResultOfAnApprovedProposal() {
        Proposal.Approved approved = approve(propose(genesis, new Action.SetThreshold(2)), "abc");
        Plan moved = derive("", new Action.SetThreshold(2), new Action.MoveReplica(3, "attacker", 1));
        Plan genuine = EraConfig.of(genesis).apply(approved, 1_000);
        List<Approval> forOtherProposal =
                approve(propose(genesis, new Action.SetThreshold(4)), "abc").approvals();

        assertThat(follows(derive("a", new Action.SetThreshold(1)))).isFalse();
        assertThat(follows(new Plan(
                        1,
                        moved.replicas(),
                        moved.parameters(),
                        0,
                        1_000,
                        moved.recovery(),
                        genuine.charter(),
                        genuine.proposal())))
                .isFalse();
        assertThat(follows(EraConfig.of(genesis).apply(approved, EXPIRY + 1))).isFalse();
        assertThat(follows(EraConfig.of(genesis)
                        .apply(new Proposal.Approved(approved.proposal(), forOtherProposal), 1_000)))
                .isFalse();
        assertThat(follows(genuine.withCharter(genuine.charter())
                        .approve(
                                genesis.clusterId(),
                                List.of(signer("a operator"), signer("b operator"), signer("c operator")))))
                .isFalse();
        assertThat(follows(genuine)).isTrue();
        assertThat(follows(EraConfig.of(newest).apply(approved, 1_000))).isFalse();
    }

    @Test
    void renewalKeepsTheCharterAndNeedsTheNewKey() {
        assertThat(follows(derive("abc", new Action.SetRecovery(60, 0), new Action.SetRecoveryAgent(3, key("agent")))))
                .isTrue();
        Charter charter = newest.charter();
        Plan renewal = KeyRenewal.buildPlan(Plan.of(newest), 3, key("new"), 0, 50_000);
        Digest cluster = genesis.clusterId();

        for (Charter forged : List.of(new Charter(charter.id(), 1, charter.organizations()), Charter.NONE)) {
            assertThat(follows(
                            KeyRenewal.approve(renewal.withCharter(forged), cluster, signer("agent"), signer("new"))))
                    .isFalse();
        }
        assertThat(follows(renewal.approve(cluster, List.of(signer("agent"))))).isFalse();
        assertThat(follows(KeyRenewal.approve(renewal, cluster, signer("agent"), signer("other"))))
                .isFalse();
        assertThat(follows(KeyRenewal.approve(renewal, cluster, signer("agent"), signer("new"))))
                .isTrue();
        assertThat(newest.charter()).isEqualTo(charter);
    }
}
