package io.pbft.protocol.proof;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Era;
import io.pbft.protocol.FakeSignatureScheme;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.TestCluster;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests that a client with an outdated configuration can find the current replicas. */
class EraProofChainTest {
    private static final int CHANGES = 6;

    private final SignatureScheme scheme = new FakeSignatureScheme();
    private final Signer administrator = signer("administrator");

    /** The signers of the current members, by ID. */
    private final TreeMap<Integer, Signer> replicas = new TreeMap<>();

    private final ClusterConfig first;
    private ClusterConfig newest;
    private final List<Link> links = new ArrayList<>();

    EraProofChainTest() {
        TestCluster cluster = new TestCluster(4, 1, ProtocolParameters.DEFAULT, scheme);
        for (int id = 0; id < 4; id++) {
            replicas.put(id, scheme.signer(TestCluster.privateKey(NodeId.replica(id))));
        }
        this.first = new ClusterConfig(
                cluster.config().clusterId(),
                cluster.config().replicas(),
                cluster.config().clients(),
                cluster.config().parameters(),
                new Administrators(1, List.of(administrator.publicKey())));
        this.newest = first;
    }

    private Signer signer(String name) {
        return scheme.signer(Digest.of(Bytes.utf8(name)).toBytes());
    }

    /** Rotates the replicas' keys one at a time. */
    @BeforeEach
    void changeAll() {
        while (links.size() < CHANGES) {
            Signer next = signer("replica of era " + (newest.era().number() + 1));
            links.add(link((int) (newest.era().number() % 4), next, administrator));
            newest = newest.next(links.get(links.size() - 1));
        }
    }

    private Link link(int replaced, Signer next, Signer approves) {
        List<ReplicaInfo> members = new ArrayList<>(newest.replicas());
        members.set(replaced, new ReplicaInfo(replaced, "127.0.0.1", 7000 + replaced, next.publicKey()));
        Link link =
                link(new Plan(newest.era().number() + 1, members, newest.parameters(), 0, Long.MAX_VALUE), approves);
        replicas.put(replaced, next);
        return link;
    }

    private Link link(Plan plan, Signer approves) {
        Era era = newest.era();
        long seq = era.base().seq() + 320;
        Optional<Checkpoint.Boundary> boundary = Optional.of(new Checkpoint.Boundary(seq, plan.digest()));
        List<Signed<Checkpoint>> proof = new ArrayList<>();
        for (int id = 0; id < 3; id++) {
            Signer signer = replicas.get(id);
            proof.add(new Sealer(newest.clusterId(), NodeId.replica(id), signer)
                    .in(era)
                    .seal(new Checkpoint(seq, Digest.ZERO, id, era.number(), boundary))
                    .message());
        }
        return new Link(
                plan.approve(newest.clusterId(), List.of(approves)),
                new CheckpointCertificate(seq, Digest.ZERO, proof));
    }

    /** The forger has the keys of a quorum of the replicas, as it would once they are retired. */
    @Test
    void recoveryKeyProvesOnlyTheRenewalOfItsOwnReplica() {
        Signer agent = signer("agent of replica 3");
        RecoveryPolicy policy =
                new RecoveryPolicy(60, 120, List.of(new RecoveryPolicy.Agent(3, agent.publicKey(), 1_000)));
        Plan enabling = new Plan(CHANGES + 1, newest.replicas(), newest.parameters(), 0, 0, policy);
        links.add(link(enabling, administrator));
        newest = follow(first, links);
        Plan own = KeyRenewal.buildPlan(enabling, 3, signer("next").publicKey(), 0, 50_000);
        Plan other = KeyRenewal.buildPlan(enabling, 2, signer("next").publicKey(), 0, 50_000);
        Plan disabling = new Plan(own.era(), own.replicas(), own.parameters(), 0, 0);

        Link renewal = link(own, agent);
        ClusterConfig renewed = follow(newest, List.of(renewal));

        assertThat(Codec.decode(Codec.encode(renewal))).isEqualTo(renewal);
        assertThat(renewed.replicas()).isEqualTo(own.replicas());
        assertThat(ClusterConfig.parse("test", Bytes.utf8(renewed.toJson()).toByteArray(), scheme))
                .isEqualTo(renewed);
        assertThat(renewed.era().recovery().isKeyExpired(3, 170_000)).isFalse();
        assertThat(renewed.era().recovery().isKeyExpired(3, 170_001)).isTrue();
        assertThat(follow(newest, List.of(link(other, agent)))).isEqualTo(newest);
        assertThat(follow(newest, List.of(link(disabling, agent)))).isEqualTo(newest);
        assertThat(follow(newest, List.of(link(own, signer("thief"))))).isEqualTo(newest);
    }

    private ClusterConfig follow(ClusterConfig known, List<Link> shown, Succession... successions) {
        return EraProofChain.verifyChain(known, new EraProofChain.ProofResponse(shown, List.of(successions)), scheme)
                .provenConfig();
    }

    /** Changes the key of administrator 0, with the approval of {@code approves}. */
    private Succession succession(long number, Signer next, Signer approves) {
        Registration registered =
                new Registration(Administrators.FIRST_ID, next.publicKey(), "", Rights.ALL, true, number - 1);
        return new Succession(
                number, new Change(registered, Long.MAX_VALUE).approve(first.clusterId(), List.of(approves)));
    }

    private static EraProofChain.KnownEra known(long era) {
        return new EraProofChain.KnownEra(era, 1);
    }

    @Test
    void eachLinkIsProvenByTheConfigurationBefore() {
        Bytes answer = EraProofChain.encodeResponse(known(0), links, List.of()).orElseThrow();
        assertThat(EraProofChain.isResponse(answer)).isTrue();
        assertThat(EraProofChain.verifyChain(first, EraProofChain.decodeResponse(answer), scheme)
                        .provenConfig())
                .isEqualTo(newest);
        ClusterConfig later = first.next(links.get(0)).next(links.get(1));
        Bytes rest = EraProofChain.encodeResponse(known(2), links, List.of()).orElseThrow();
        assertThat(EraProofChain.decodeResponse(rest).proofs()).isEqualTo(links.subList(2, 6));
        assertThat(follow(later, links)).as("known links are skipped").isEqualTo(newest);
        assertThat(EraProofChain.encodeResponse(known(6), links, List.of())).isEmpty();
    }

    @Test
    void aChainEndsWhereALinkIsMissing() {
        List<Link> gap = new ArrayList<>(links);
        gap.remove(3);
        assertThat(follow(first, gap).era().number()).isEqualTo(3);
        assertThat(EraProofChain.decodeResponse(EraProofChain.encodeResponse(known(0), gap, List.of())
                                .orElseThrow())
                        .proofs())
                .hasSize(3);
        assertThat(EraProofChain.encodeResponse(known(3), gap, List.of())).isEmpty();
    }

    /** The keys of all former replicas may have leaked. */
    @Test
    void linkWithoutAdministratorApprovalIsRejected() {
        Link forged = link(0, signer("thief"), signer("thief"));
        assertThat(follow(newest, List.of(forged))).isEqualTo(newest);
    }

    @Test
    void linkWithoutReplicaQuorumIsRejected() {
        Signer own = replicas.get(1);
        replicas.put(1, signer("thief"));
        Link forged = link(0, signer("another thief"), administrator);
        replicas.put(1, own);
        assertThat(follow(newest, List.of(forged))).isEqualTo(newest);
    }

    @Test
    void successionsProveRotatedAdministratorKeys() {
        Signer second = signer("second administrator");
        Signer third = signer("third administrator");
        Succession toSecond = succession(9, second, administrator);
        Succession toThird = succession(12, third, second);
        links.add(link(2, signer("replica of era 7"), third));
        Bytes answer = EraProofChain.encodeResponse(known(0), links, List.of(toSecond, toThird))
                .orElseThrow();
        ClusterConfig found = EraProofChain.verifyChain(first, EraProofChain.decodeResponse(answer), scheme)
                .provenConfig();
        assertThat(found.era().number()).isEqualTo(7);
        assertThat(found.administrators()).isEqualTo(new Administrators(1, List.of(third.publicKey()), 11));
        assertThat(follow(first, links, toThird).era().number())
                .as("the intermediate administrator is unknown")
                .isEqualTo(6);
        newest = found;
        links.add(link(3, signer("replica of era 8"), second));
        assertThat(follow(found, links, succession(9, second, third)))
                .as("an old succession does not restore an old key")
                .isEqualTo(found);
        assertThat(EraProofChain.decodeResponse(EraProofChain.encodeResponse(
                                        new EraProofChain.KnownEra(7, 9), links, List.of(toSecond, toThird))
                                .orElseThrow())
                        .adminKeyChanges())
                .containsExactly(toThird);
    }

    /** The key changes between two eras exceed one response, so the client needs several requests. */
    @Test
    void longHistorySpansSeveralResponses() {
        List<Succession> all = new ArrayList<>();
        Signer last = administrator;
        for (int number = 2; (long) all.size() * Succession.BYTES_MIN < 2L * EraProofChain.BYTES_MAX; number++) {
            Signer next = signer("administrator " + number);
            all.add(succession(number, next, last));
            last = next;
        }
        links.add(link(2, signer("replica of era 7"), last));
        ClusterConfig asked = newest;
        int answers = 0;
        while (asked.era().number() < 7) {
            Bytes answer = EraProofChain.encodeResponse(
                            EraProofChain.decodeRequest(EraProofChain.encodeRequest(asked))
                                    .orElseThrow(),
                            links,
                            all)
                    .orElseThrow();
            assertThat(answer.size()).isLessThan(2 * EraProofChain.BYTES_MAX);
            EraProofChain.ChainProgress reached =
                    EraProofChain.verifyChain(asked, EraProofChain.decodeResponse(answer), scheme);
            assertThat(reached.isAheadOf(asked))
                    .as("response %d makes progress", answers)
                    .isTrue();
            asked = reached.cursor();
            answers++;
        }
        assertThat(answers).isGreaterThan(2);
        assertThat(asked.administrators().keys()).containsExactly(last.publicKey());
    }

    @Test
    void repeatedResponseEndsTheExchange() {
        Signer second = signer("second administrator");
        Link forged = link(0, signer("another thief"), signer("thief"));
        EraProofChain.ProofResponse shown =
                new EraProofChain.ProofResponse(List.of(forged), List.of(succession(9, second, administrator)));
        EraProofChain.ChainProgress once = EraProofChain.verifyChain(newest, shown, scheme);
        assertThat(once.provenConfig()).isEqualTo(newest);
        assertThat(once.isAheadOf(newest)).isTrue();
        assertThat(EraProofChain.verifyChain(once.cursor(), shown, scheme).isAheadOf(once.cursor()))
                .isFalse();
    }

    /** An era may start long after an administrator who signed its plan has changed keys. */
    @Test
    void planSignerMayRotateKeyBeforeEraStarts() {
        Signer second = signer("second administrator");
        Succession toSecond = succession(9, second, administrator);
        ClusterConfig asked = follow(first, List.of(), toSecond);
        assertThat(follow(asked, links, toSecond).era().number())
                .as("asked before the era began")
                .isEqualTo(6);
        assertThat(follow(follow(first, links.subList(0, 3), toSecond), links, toSecond)
                        .era()
                        .number())
                .as("the rest of the links is in another answer")
                .isEqualTo(6);
    }

    /** The number of a succession is not signed. */
    @Test
    void forgedNumberDoesNotHideLaterSuccessions() {
        Signer second = signer("second administrator");
        Signer third = signer("third administrator");
        links.add(link(2, signer("replica of era 7"), second));
        newest = newest.next(links.get(6));
        ClusterConfig misled = follow(
                first,
                links,
                new Succession(
                        Integer.MAX_VALUE, succession(9, second, administrator).approved()));
        assertThat(misled.era().number()).isEqualTo(7);
        links.add(link(3, signer("replica of era 8"), third));
        List<Succession> all = List.of(succession(9, second, administrator), succession(12, third, second));
        Bytes answer = EraProofChain.encodeResponse(
                        EraProofChain.decodeRequest(EraProofChain.encodeRequest(misled))
                                .orElseThrow(),
                        links,
                        all)
                .orElseThrow();
        assertThat(EraProofChain.verifyChain(misled, EraProofChain.decodeResponse(answer), scheme)
                        .provenConfig()
                        .era()
                        .number())
                .isEqualTo(8);
    }

    /** All 1,000 forged successions name a real administrator, but only the first signature is verified. */
    @Test
    void forgedSuccessionsCostOneVerification() {
        Signer thief = signer("thief");
        Change.Approved forged = succession(9, thief, thief).approved();
        Change.Approval wrong = new Change.Approval(
                administrator.publicKey(), forged.approvals().get(0).signature());
        List<Succession> lies = new ArrayList<>();
        for (int i = 0; i < 1_000; i++) {
            lies.add(new Succession(9 + i, new Change.Approved(forged.change(), List.of(wrong))));
        }
        FakeSignatureScheme counting = new FakeSignatureScheme();
        EraProofChain.ProofResponse shown =
                new EraProofChain.ProofResponse(List.of(link(0, signer("another thief"), thief)), lies);
        EraProofChain.ChainProgress reached = EraProofChain.verifyChain(newest, shown, counting);
        assertThat(reached.provenConfig()).isEqualTo(newest);
        assertThat(reached.isAheadOf(newest)).as("no further request is needed").isFalse();
        assertThat(counting.verifications()).isOne();
    }

    @Test
    void unapprovedAdministratorsAreRejected() {
        Signer thief = signer("thief");
        Link forged = link(0, signer("another thief"), thief);
        assertThat(follow(newest, List.of(forged), succession(9, thief, thief))).isEqualTo(newest);
        Registration client = new Registration(0, thief.publicKey(), "", Rights.ALL, true, 8);
        Succession ofClient = new Succession(
                9, new Change(client, Long.MAX_VALUE).approve(first.clusterId(), List.of(administrator)));
        assertThat(follow(newest, List.of(forged), ofClient)).isEqualTo(newest);
    }

    @Test
    void aClusterWithoutAdministratorsHasNoChain() {
        ClusterConfig old = new ClusterConfig(first.clusterId(), first.replicas(), first.clients(), first.parameters());
        assertThat(follow(old, links)).isEqualTo(old);
    }

    @Test
    void chainFramesAreDistinctFromMessages() {
        assertThat(EraProofChain.decodeRequest(EraProofChain.encodeRequest(newest)))
                .contains(known(6));
        assertThat(EraProofChain.decodeRequest(Bytes.wrap(Codec.encode(links.get(0)))))
                .isEmpty();
        assertThat(EraProofChain.isResponse(EraProofChain.encodeRequest(first))).isFalse();
    }
}
