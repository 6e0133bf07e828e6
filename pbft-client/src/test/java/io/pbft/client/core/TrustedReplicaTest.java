package io.pbft.client.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.runtime.TrustedReplica;
import io.pbft.client.testing.TestCluster;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests a client that trusts replica 2. */
class TrustedReplicaTest {
    private static final long EPOCH = 1_000;
    private static final Bytes OP = Bytes.utf8("op");
    private static final Request REQUEST = new Request(0, EPOCH, 1, 1, -1, List.of(OP));

    private final TestCluster cluster = new TestCluster(4);
    private final ClientCoreConfig config = ClientCoreConfig.of(0, cluster.quorum(), ProtocolParameters.DEFAULT);
    private final Effects effects = new Effects();
    private ClientCore core = new ClientCore(config, EPOCH);

    private void start(Input call) {
        core = new ClientCore(config, EPOCH);
        core.step(List.of(new Input.TrustChanged(2), call), effects);
    }

    /** Delivers a reply as the driver does, and returns the outcome if that completes the operation. */
    private Optional<AgreedReply> receive(int replica, Reply reply) {
        if (core.needsReply(reply)) {
            core.step(new Input.Received(cluster.verified(replica, reply)), effects);
        }
        return effects.drain().stream()
                .filter(Effect.CompleteOperation.class::isInstance)
                .map(effect -> ((Effect.CompleteOperation) effect).reply())
                .findFirst();
    }

    private Optional<AgreedReply> reply(int replica, long view, Outcome outcome, String text) {
        Bytes result = Bytes.utf8(text);
        var leaf = TestCluster.leaf(REQUEST, 0, 1, outcome, result);
        return receive(replica, cluster.reply(replica, view, List.of(leaf), List.of(Optional.of(result))));
    }

    @Test
    void writeCompletesOnTheTrustedReplyWithoutProof() {
        start(new Input.Submit(1, OP));
        assertThat(reply(1, 0, Outcome.EXECUTED, "lie")).isEmpty();
        AgreedReply agreed = reply(2, 0, Outcome.EXECUTED, "ok").orElseThrow();
        assertThat(agreed.result().toUtf8()).isEqualTo("ok");
        assertThat(agreed.attestations()).isEmpty();
    }

    @Test
    void peersCompleteAWriteWhoseResultTheTrustedReplicaWithholds() {
        start(new Input.Submit(1, OP));
        assertThat(receive(2, cluster.reply(2, 0, REQUEST, 1, op -> Bytes.utf8("lie"), false)))
                .isEmpty();
        assertThat(reply(0, 0, Outcome.EXECUTED, "ok")).isEmpty();
        assertThat(reply(1, 0, Outcome.EXECUTED, "ok").orElseThrow().attestations())
                .hasSize(2);
    }

    @Test
    void rejectionsAndOrderedReadsNeedFPlusOneReplies() {
        start(new Input.Submit(1, OP));
        assertThat(reply(2, 0, Outcome.SESSION_EXPIRED, "")).isEmpty();

        start(new Input.Read(1, OP, true));
        for (int tick = 0; tick <= config.readTimeoutTicks(); tick++) {
            core.step(new Input.Tick(), effects);
        }
        assertThat(reply(2, 0, Outcome.EXECUTED, "ok")).isEmpty();
        assertThat(reply(3, 0, Outcome.EXECUTED, "ok")).isPresent();
    }

    @Test
    void lateRepliesRevealANewPrimary() {
        start(new Input.Submit(1, OP));
        assertThat(reply(2, 1, Outcome.EXECUTED, "ok")).isPresent();
        reply(3, 1, Outcome.EXECUTED, "ok");
        assertThat(core.report().view()).isEqualTo(1);
    }

    @Test
    void trustFollowsRenewalsButNotReplacements() {
        ClusterConfig before = era(2, "ours", "key", "agent");
        assertThat(TrustedReplica.isSameIn(2, before, era(2, "moved", "key", "")))
                .isTrue();
        assertThat(TrustedReplica.isSameIn(2, before, era(2, "ours", "renewed", "agent")))
                .isTrue();

        assertThat(TrustedReplica.isSameIn(2, before, era(2, "ours", "new", "new agent")))
                .isFalse();
        assertThat(TrustedReplica.isSameIn(2, before, era(2, "theirs", "new", "agent")))
                .isFalse();
        assertThat(TrustedReplica.isSameIn(2, era(2, "ours", "key", ""), era(2, "ours", "new", "")))
                .isFalse();
        assertThat(TrustedReplica.isSameIn(3, era(3, "ours", "key", ""), era(4, "ours", "key", "")))
                .isFalse();
    }

    /** Returns a later era in which one replica has the given ID, host, key and agent. */
    private ClusterConfig era(int id, String host, String key, String agent) {
        ClusterConfig first = cluster.config();
        List<ReplicaInfo> replicas = new ArrayList<>(first.replicas());
        replicas.set(Math.min(id, 3), new ReplicaInfo(id, host, 1, key(key)));
        RecoveryPolicy recovery = agent.isEmpty()
                ? RecoveryPolicy.NONE
                : new RecoveryPolicy(60, 0, List.of(new RecoveryPolicy.Agent(id, key(agent), 0)));
        Plan plan = new Plan(1, replicas, first.parameters(), 0, 0, recovery);
        return new ClusterConfig(
                first.clusterId(),
                replicas,
                first.clients(),
                first.parameters(),
                new Administrators(1, List.of(key("administrator"))),
                first.era().next(plan, new CheckpointCertificate(320, Digest.ZERO, List.of())));
    }

    private static PublicKey key(String name) {
        return TestCluster.SCHEME.signer(Digest.of(Bytes.utf8(name)).toBytes()).publicKey();
    }
}
