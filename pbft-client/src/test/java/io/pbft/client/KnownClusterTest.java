package io.pbft.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.pbft.client.runtime.ClusterConfigTracker;
import io.pbft.client.testing.TestCluster;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.Rights;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.proof.EraProofChain;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

class KnownClusterTest {
    private static final long SECOND_ERA = 1L << 40;

    private final TestCluster paper = new TestCluster(4);
    private final ClusterConfig first = new ClusterConfig(
            paper.config().clusterId(),
            paper.config().replicas(),
            paper.config().clients(),
            paper.config().parameters(),
            new Administrators(1, List.of(administrator(1).publicKey())));
    private final ClusterConfigTracker known = new ClusterConfigTracker(first, TestCluster.SCHEME, 0);

    /** Returns the administrator's key as of configuration {@code number}. */
    private static Signer administrator(int number) {
        return TestCluster.SCHEME.signer(
                Digest.of(Bytes.utf8("administrator " + number)).toBytes());
    }

    private Succession succession(int number) {
        return succession(number, 0, number - 1, administrator(number), administrator(number - 1));
    }

    /** @param since the configuration that introduced the administrator's previous key */
    private Succession succession(int number, int place, int since, Signer next, Signer approves) {
        Registration registered =
                new Registration(Administrators.FIRST_ID + place, next.publicKey(), "", Rights.ALL, true, since);
        return new Succession(
                number, new Change(registered, Long.MAX_VALUE).approve(first.clusterId(), List.of(approves)));
    }

    private Link link(Signer approves) {
        return link(first, approves);
    }

    /** Creates the proof of a transition to the next era with the same replicas. */
    private Link link(ClusterConfig before, Signer approves) {
        Era era = before.era();
        long seq = era.base().seq() + 320;
        Plan plan = new Plan(era.number() + 1, first.replicas(), first.parameters(), 0, Long.MAX_VALUE);
        Checkpoint.Boundary boundary = new Checkpoint.Boundary(seq, plan.digest());
        List<Signed<Checkpoint>> proof = new ArrayList<>();
        for (int id = 0; id < 3; id++) {
            proof.add(paper.sealer(id)
                    .in(era)
                    .seal(new Checkpoint(seq, Digest.ZERO, id, era.number(), Optional.of(boundary)))
                    .message());
        }
        return new Link(
                plan.approve(first.clusterId(), List.of(approves)), new CheckpointCertificate(seq, Digest.ZERO, proof));
    }

    private static Bytes answer(Link link, Succession... successions) {
        return EraProofChain.encodeResponse(new EraProofChain.KnownEra(0, 1), List.of(link), List.of(successions))
                .orElseThrow();
    }

    private Message reply(long view) {
        ReplyRoot root = new ReplyRoot(view, Digest.of(Bytes.EMPTY), 1, 1);
        return new Reply(paper.sealer(1).seal(root).message(), List.of());
    }

    @Test
    void replyFromALaterEraTriggersAProofRequest() {
        assertThat(known.isFromLaterEra(reply(3))).isFalse();
        assertThat(known.proofRequestIfNewEra(1, reply(3))).isEmpty();
        assertThat(known.isFromLaterEra(reply(SECOND_ERA))).isTrue();
        assertThat(known.proofRequestIfNewEra(1, reply(SECOND_ERA))).isPresent();
        assertThat(known.proofRequestIfNewEra(1, reply(SECOND_ERA)))
                .as("asked before")
                .isEmpty();
        assertThat(known.proofRequestIfNewEra(2, reply(SECOND_ERA)))
                .as("the first replica may be faulty")
                .isPresent();
    }

    /** The administrator changes before the next era do not fit into one reply. */
    @Test
    void partialProofIsContinuedWithTheSameReplica() {
        Link link = link(administrator(4));
        ClusterConfigTracker.ProofOutcome part = known.onProofResponse(1, answer(link, succession(2), succession(3)));
        assertThat(part.newConfig()).isEmpty();
        assertThat(part.followUpRequest().flatMap(EraProofChain::decodeRequest))
                .contains(new EraProofChain.KnownEra(0, 2));
        assertThat(known.current()).as("a part alone proves nothing").isEqualTo(first);
        assertThat(known.onProofResponse(1, answer(link, succession(3), succession(4)))
                        .newConfig())
                .hasValueSatisfying(next -> assertThat(next.era().number()).isOne());
    }

    @Test
    void repeatedPartialProofDoesNotBlockOtherReplicas() {
        Bytes part = answer(link(administrator(9)), succession(2), succession(3));
        assertThat(known.onProofResponse(1, part).followUpRequest()).isPresent();
        assertThat(known.onProofResponse(1, part)).isEqualTo(ClusterConfigTracker.ProofOutcome.NOTHING);
        assertThat(known.onProofResponse(2, answer(link(administrator(2)), succession(2)))
                        .newConfig())
                .as("the first replica's partial proof does not affect its peers")
                .hasValueSatisfying(next -> assertThat(next.era().number()).isOne());
    }

    /** One replica proves the next era but omits the second administrator's new key, which its peers supply. */
    @Test
    void omittedKeyChangeIsLearnedFromOtherReplicas() {
        Signer other = administrator(21);
        Signer hidden = administrator(22);
        ClusterConfig two = new ClusterConfig(
                first.clusterId(),
                first.replicas(),
                first.clients(),
                first.parameters(),
                new Administrators(1, List.of(administrator(1).publicKey(), other.publicKey())));
        Succession leftOut = succession(2, 1, 1, hidden, administrator(1));
        Succession toSecond = succession(3, 0, 1, administrator(2), administrator(1));
        Succession toThird = succession(4, 0, 3, administrator(3), administrator(2));
        List<Succession> all = List.of(leftOut, toSecond, toThird);
        Link link = link(two, administrator(3));
        List<Link> links = List.of(link, link(two.next(link), hidden));
        ClusterConfigTracker client = new ClusterConfigTracker(two, TestCluster.SCHEME, 0);
        assertThat(client.onProofResponse(1, answer(link, toSecond, toThird)).newConfig())
                .isPresent();
        assertThat(EraProofChain.verifyChain(
                                client.discoveryBaseConfig(),
                                new EraProofChain.ProofResponse(links, all),
                                TestCluster.SCHEME)
                        .provenConfig()
                        .era()
                        .number())
                .as("the era that discovery reaches")
                .isEqualTo(2);

        EraProofChain.KnownEra asked = EraProofChain.decodeRequest(
                        client.proofRequest(2).orElseThrow())
                .orElseThrow();
        Bytes rest = EraProofChain.encodeResponse(asked, links, all).orElseThrow();
        EraProofChain.KnownEra anew = client.onProofResponse(2, rest)
                .followUpRequest()
                .flatMap(EraProofChain::decodeRequest)
                .orElseThrow();
        assertThat(anew).isEqualTo(new EraProofChain.KnownEra(1, 1));
        assertThat(client.onProofResponse(3, rest).followUpRequest())
                .as("each is asked")
                .isPresent();
        assertThat(client.onProofResponse(3, rest)).as("once").isEqualTo(ClusterConfigTracker.ProofOutcome.NOTHING);
        assertThat(client.onProofResponse(
                                2,
                                EraProofChain.encodeResponse(anew, links, all).orElseThrow())
                        .newConfig())
                .hasValueSatisfying(next -> assertThat(next.era().number()).isEqualTo(2));
        assertThat(client.current().administrators().keys()).contains(hidden.publicKey());
    }

    /** Replicas 0 and 1 represent an attacker who controls their retired keys and addresses. */
    @Test
    void freshClientDoesNotTrustTwoOfFourKeysUntilAQuorumConfirmsTheEra() {
        FakeNetwork network = new FakeNetwork(paper).withUnreachable(2).withUnreachable(3);
        Bytes operation = Bytes.utf8("op");
        try (PbftClient client = PbftClient.connect(ClientConfig.of(first, 0, TestCluster.clientKey(0)), network)) {
            assertThatThrownBy(() -> PbftClient.await(client.submit(operation, Duration.ofMillis(300))))
                    .isInstanceOf(NotSentException.class);
            network.connect(2, 1);
            assertThatThrownBy(() -> PbftClient.await(client.submit(operation, Duration.ofMillis(300))))
                    .as("a replica of a later era does not confirm this one")
                    .isInstanceOf(NotSentException.class);
            network.connect(3, 0);
            assertThat(client.call(operation).result()).isEqualTo(TestCluster.reverse(operation));
        }
    }

    /** A client's connection outlives a replica's key, and an administrator's client does not follow the era change. */
    @Test
    void replySignedWithTheKeyOfAnotherEraIsNotBlamedOnTheReplica() {
        Logger logger = (Logger) LoggerFactory.getLogger(ClientLoop.class);
        ListAppender<ILoggingEvent> lines = new ListAppender<>();
        lines.start();
        logger.addAppender(lines);
        FakeNetwork network =
                new FakeNetwork(paper).withMute(0).withMute(1).withMute(2).withMute(3);
        Bytes key = Digest.of(Bytes.utf8("administrator 1")).toBytes();
        Sealer renewed = new Sealer(first.clusterId(), NodeId.replica(1), administrator(30));
        network.executing(false);
        try (PbftClient client = PbftClient.connect(
                ClientConfig.of(first, Administrators.FIRST_ID, key).withCloseTimeout(Duration.ofMillis(1)), network)) {
            var unused = client.submit(Bytes.utf8("op"));
            Request probe = network.awaitProbe();
            for (long view : new long[] {SECOND_ERA, 0}) {
                assertThat(lines.list).noneMatch(line -> line.getLevel() == Level.WARN);
                ReplyLeaf leaf = TestCluster.leaf(probe, 0, 1, Outcome.OUT_OF_WINDOW, Bytes.EMPTY);
                Reply reply = paper.reply(1, view, List.of(leaf), List.of(Optional.empty()));
                Reply signed = new Reply(renewed.seal(reply.root().statement()).message(), reply.items());
                network.inject(1, Bytes.wrap(Codec.encode(signed)));
                client.report().join();
            }
            assertThat(lines.list)
                    .as("the same signature in the client's own era")
                    .anyMatch(line -> line.getLevel() == Level.WARN
                            && line.getFormattedMessage().contains("BAD_SIGNATURE"));
        } finally {
            logger.detachAppender(lines);
        }
    }

    @Test
    void expiredKeyCountsNeitherAsSenderNorAsSigner() {
        RecoveryPolicy policy = new RecoveryPolicy(
                1,
                2,
                List.of(
                        new RecoveryPolicy.Agent(0, administrator(30).publicKey(), 5_000),
                        new RecoveryPolicy.Agent(1, administrator(31).publicKey(), 1_000)));
        Plan plan = new Plan(1, first.replicas(), first.parameters(), 0, 0, policy);
        assertThat(known.usesExpiredKey(1, reply(0), Long.MAX_VALUE)).isFalse();
        assertThat(known.adoptIfNewer(first.next(new Link(
                        new Plan.Approved(plan, List.of()),
                        link(administrator(1)).border()))))
                .isPresent();

        assertThat(known.usesExpiredKey(1, reply(0), 3_000)).isFalse();
        assertThat(known.usesExpiredKey(1, reply(0), 3_001)).isTrue();
        assertThat(known.usesExpiredKey(0, reply(0), 3_001))
                .as("replica 0 forwards a reply of replica 1")
                .isTrue();
        assertThat(known.usesExpiredKey(2, reply(0), 3_000))
                .as("no agent renews this key")
                .isTrue();
    }

    @Test
    void announcedEraCountsOnceTheClientHasReachedIt() {
        known.onEraAnnounced(0, 0, first);
        known.onEraAnnounced(1, 0, first);
        known.onEraAnnounced(2, 1, first);
        assertThat(known.isEraConfirmed()).isFalse();
        assertThat(known.onProofResponse(2, answer(link(administrator(1)))).newConfig())
                .isPresent();
        assertThat(known.isEraConfirmed()).isTrue();
    }

    /** Replicas 0 and 3 represent retired keys, and replica 2 is a correct replica in era 1. */
    @Test
    void responseThatCannotBeFollowedDoesNotConfirmTheOldEra() {
        Link genuine = link(administrator(1));
        Link stripped = new Link(new Plan.Approved(genuine.plan().plan(), List.of()), genuine.border());
        Bytes truncated = answer(genuine).slice(0, 20);
        known.onEraAnnounced(0, 0, first);
        known.onEraAnnounced(3, 0, first);
        known.onEraAnnounced(2, 1, first);

        for (Bytes response : List.of(answer(stripped), answer(link(administrator(9))), truncated)) {
            assertThat(known.onProofResponse(2, response)).isEqualTo(ClusterConfigTracker.ProofOutcome.NOTHING);
            assertThat(known.isEraConfirmed()).isFalse();
        }

        assertThat(known.onProofResponse(1, answer(genuine)).newConfig()).isPresent();
        assertThat(known.isEraConfirmed())
                .as("replica 2 confirms era 1 once a different replica has proven it")
                .isTrue();
    }
}
