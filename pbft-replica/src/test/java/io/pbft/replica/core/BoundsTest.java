package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.ReplyFetch;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.execution.Replies;
import io.pbft.replica.core.ordering.RedundantRequestMeter;
import io.pbft.replica.core.state.ResponseQuota;
import io.pbft.replica.core.state.Slot;
import io.pbft.replica.core.state.VoteTable;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/** Tests the limits on the memory, traffic and work that a faulty replica or client can cause. */
class BoundsTest {
    private final CoreHarness world = new CoreHarness(4);
    private final Batch batch = world.batch("a");

    private void alone() {
        world.link = letter -> letter.from().isClient();
    }

    /**
     * If too many processes share a key, the primary drops some of their requests. Backups must not keep those forever.
     */
    @Test
    void requestsOfEvictedSessionsLeaveAllQueues() {
        List<Request> requests = new ArrayList<>();
        for (int process = 0; process < 100; process++) {
            requests.add(new Request(0, CoreHarness.EPOCH + process, 1, 1, -1, List.of(Bytes.utf8("x"))));
        }
        Collections.shuffle(requests, new Random(1));
        for (Request request : requests) {
            for (int replica : world.all()) {
                world.step(replica, new Input.Received(world.verified(NodeId.client(0), world.request(request))));
            }
        }
        world.deliver();
        for (int number = 1; number <= 200; number++) {
            world.submit(1, number, "other", world.all());
            Request next = new Request(0, CoreHarness.EPOCH + 1_000, number, number, -1, List.of(Bytes.utf8("y")));
            world.step(0, new Input.Received(world.verified(NodeId.client(0), world.request(next))));
            world.tick(5);
        }
        for (int replica : world.all()) {
            assertThat(world.node(replica).core.waitingOf(0))
                    .as("replica %s", replica)
                    .isZero();
        }
    }

    @Test
    void redundantRequestsCountAsQueuedAndDecay() {
        world.submit(0, 1, "x", world.all());
        world.deliver();
        int times = RedundantRequestMeter.DECAY_PER_SECOND;
        for (int i = 0; i < times; i++) {
            world.submit(0, 1, "x", 1);
            world.inFlight.add(new CoreHarness.Envelope(NodeId.replica(3), 2, world.request(0, 1, "x")));
        }
        world.deliver();
        assertThat(world.node(1).core.waitingOf(0)).isEqualTo(times);
        assertThat(world.node(1).core.waitingOf(1)).isZero();
        assertThat(world.node(2).core.waitingOf(0))
                .as("forwarded requests do not count")
                .isZero();
        world.tick(world.ticks(500));
        assertThat(world.node(1).core.waitingOf(0)).isEqualTo(times / 2);
        world.tick(world.ticks(500));
        assertThat(world.node(1).core.waitingOf(0)).isZero();
    }

    /** A replica that has sent a COMMIT may have to wait a long time for its peers. */
    @Test
    void waitingReadsAreBoundedPerClient() {
        alone();
        world.receive(3, 0, world.proposedBatch(0, 1, batch));
        world.receive(3, 1, world.prepare(1, 0, 1, batch));
        Bytes large = Bytes.wrap(new byte[Limits.OPERATION_BYTES_MAX]);
        for (int nonce = 0; nonce < 100; nonce++) {
            read(0, nonce, large);
        }
        read(1, 1, Bytes.utf8("q"));
        assertThat(world.node(3).effects(Effect.RunQuery.class)).isEmpty();
        world.receive(3, 0, world.decision(0, 1, batch));
        assertThat(world.node(3).effects(Effect.RunQuery.class))
                .extracting(Effect.RunQuery::client)
                .hasSize(15 + 1)
                .endsWith(1);
    }

    private void read(int client, int nonce, Bytes operation) {
        ReadRequest read = new ReadRequest(nonce, true, true, operation);
        world.step(3, new Input.Received(world.verified(NodeId.client(client), read)));
    }

    @Test
    @DisplayName("One vote is stored per sender and view, and only for the sender's highest views")
    void votesForManyViewsEvictOnlyTheSameSendersVotes() {
        Slot slot =
                CoreHarness.newState(world.config(0), Recovered.nothing()).log.getOrCreateSlot(1);
        VoteTable<Prepare> votes = slot.prepares;
        assertThat(slot.addPrepare(world.prepare(1, 0, 1, batch))).isNull();
        for (int view = 0; view < 1_000; view++) {
            assertThat(slot.addPrepare(world.prepare(3, view * 4L + 1, 1, batch)))
                    .isNull();
        }
        assertThat(votes.size()).isEqualTo(1 + VoteTable.VIEWS_PER_SENDER_MAX);
        assertThat(votes.count(0, batch.digest())).isEqualTo(1);
        Signed<Prepare> contradiction = world.prepare(1, 0, 1, world.batch("b"));
        assertThat(slot.addPrepare(contradiction)).isEqualTo(world.prepare(1, 0, 1, batch));
        assertThat(votes.count(0, batch.digest())).isEqualTo(1);
        assertThat(votes.count(0, contradiction.statement().digest())).isZero();
    }

    @Test
    void votesCannotGrowLogBeyondWindow() {
        alone();
        for (int seq = 1; seq <= 500; seq++) {
            for (int view = 0; view < 5; view++) {
                world.receive(3, 1, world.signed(1, new Commit(view, seq, batch.digest(), 1)));
            }
        }
        assertThat(world.node(3).report().logSlots()).isEqualTo(world.parameters.window());
    }

    @Test
    @DisplayName("Only a sender's highest VIEW-CHANGE counts, and two for the same view are evidence")
    void onlyHighestViewChangePerSenderCounts() {
        alone();
        world.receive(3, 1, world.viewChange(1, 9, CheckpointCertificate.GENESIS));
        world.receive(3, 1, world.viewChange(1, 1, CheckpointCertificate.GENESIS));
        world.receive(3, 2, world.viewChange(2, 7, CheckpointCertificate.GENESIS));
        assertThat(world.node(3).report().view()).isEqualTo(7);
        Signed<ViewChange> other =
                world.viewChange(1, 9, CheckpointCertificate.GENESIS, world.preparedCertificate(0, 1, batch));
        world.receive(3, 1, other);
        assertThat(world.node(3).effects(Effect.StoreEvidence.class)).hasSize(1);
    }

    @Test
    @DisplayName("A batch that arrives through COMMITs, decisions and a new view is executed once")
    void batchExecutesOnceHoweverItIsDecided() {
        alone();
        Decision decision = world.decision(0, 1, batch);
        world.receive(3, 0, world.proposedBatch(0, 1, batch));
        world.receive(3, 0, decision);
        world.receive(3, 0, decision);
        for (int sender = 0; sender < 3; sender++) {
            world.receive(3, sender, world.commit(sender, 0, 1, batch));
        }
        List<Signed<ViewChange>> v = List.of(
                world.viewChange(0, 1, CheckpointCertificate.GENESIS, world.preparedCertificate(0, 1, batch)),
                world.viewChange(1, 1, CheckpointCertificate.GENESIS),
                world.viewChange(2, 1, CheckpointCertificate.GENESIS));
        world.receive(3, 1, world.newView(1, v, 1, batch.digest()));
        for (int sender = 0; sender < 3; sender++) {
            world.receive(3, sender, world.commit(sender, 1, 1, batch));
        }
        world.receive(3, 1, world.decision(1, 1, batch));
        assertThat(world.node(3).executed).containsExactly("a");
        assertThat(world.node(3).report().lastExecuted()).isEqualTo(1);
    }

    @Test
    void newPrimaryProposesNothingDuringStateTransfer() {
        // Use a pipeline that is too deep to be the reason for not proposing.
        CoreHarness other = new CoreHarness(
                4,
                new ProtocolParameters(
                        4,
                        12,
                        12,
                        100,
                        1 << 20,
                        10,
                        500,
                        100,
                        2_000,
                        500,
                        8_000,
                        100,
                        5_000,
                        64,
                        4,
                        1 << 20,
                        0,
                        0,
                        ProtocolParameters.NO_PREFERRED_PRIMARY));
        other.holdSnapshots = true;
        other.link = letter -> letter.from().isClient();
        CheckpointCertificate stable = other.checkpointCertificate(4, Digest.of(Bytes.utf8("at 4")));
        other.submit(0, 1, "waits", 1);
        other.deliver();
        other.receive(1, 0, other.viewChange(0, 1, stable));
        other.receive(1, 2, other.viewChange(2, 1, CheckpointCertificate.GENESIS));
        assertThat(other.node(1).report().primary()).isTrue();
        assertThat(other.node(1).effects(Effect.InstallState.class)).hasSize(1);
        assertThat(other.node(1).promises(Promise.SendPrePrepare.class)).isEmpty();
    }

    @Test
    void catchUpRequestsAreLimitedPerTick() {
        world.submit(0, 1, "a", 0);
        world.deliver();
        alone();
        int before = world.node(3).effects(Effect.Send.class).size();
        for (int i = 0; i < 50; i++) {
            world.receive(3, 1, new Status(0, false, 0, 0, false));
            world.receive(3, 1, new BatchFetch(List.of(batch.digest())));
        }
        assertThat(world.node(3).effects(Effect.Send.class).size() - before).isLessThanOrEqualTo(8);
        assertThat(world.node(3).report().ignoredMessages()).containsKey("STATUS asks too often");
    }

    @Test
    void sameDecisionsAreSentOncePerHalfInterval() {
        world.submit(0, 1, "a", 0);
        world.deliver();
        alone();
        int half = world.ticks(world.parameters.statusIntervalMillis()) / 2;
        for (int i = 0; i < half; i++) {
            world.receive(3, 1, new Status(0, false, 0, 0, false));
            world.tick(1);
        }
        assertThat(decisionsSentBy(3)).isEqualTo(1);
        world.receive(3, 1, new Status(0, false, 0, 0, false));
        assertThat(decisionsSentBy(3)).isEqualTo(2);
    }

    /** Executes six batches of about one megabyte each, with equally large results. */
    private static CoreHarness withLargeBatches(List<Digest> digests) {
        CoreHarness world = new CoreHarness(4, ProtocolParameters.DEFAULT);
        for (int b = 0; b < 6; b++) {
            List<Bytes> operations = new ArrayList<>();
            for (int i = 0; i < 240; i++) {
                operations.add(Bytes.utf8((b + "/" + i + " ").repeat(1_400).substring(0, 4_000)));
            }
            Signed<Request> request = world.request(new Request(0, CoreHarness.EPOCH, 1, 1 + 240L * b, -1, operations));
            world.inFlight.add(new CoreHarness.Envelope(NodeId.client(0), 0, request));
            world.deliver();
        }
        for (Promise.SendPrePrepare proposed : world.node(0).promises(Promise.SendPrePrepare.class)) {
            digests.add(proposed.batch().digest());
        }
        return world;
    }

    private static long largest(int millis) {
        return ResponseQuota.BURST_BYTES + millis * ResponseQuota.BYTES_PER_MILLI + (2 << 20);
    }

    @Test
    void catchUpResponsesAreLimitedByQuota() {
        List<Digest> digests = new ArrayList<>();
        CoreHarness large = withLargeBatches(digests);
        assertThat(digests).hasSize(6);
        large.link = letter -> false;
        int ticks = 50;
        int before = large.node(1).effects.size();
        for (int tick = 0; tick < ticks; tick++) {
            for (int i = 0; i < 2; i++) {
                large.receive(1, 3, new BatchFetch(digests));
                large.receive(1, 3, new Status(0, false, 0, 0, false));
            }
            large.tick(1);
        }
        long bytes = 0;
        for (Effect effect :
                large.node(1).effects.subList(before, large.node(1).effects.size())) {
            if (effect instanceof Effect.Send send) {
                bytes += Codec.encode(send.message()).length;
            }
        }
        assertThat(bytes)
                .as("a correct replica can still catch up")
                .isGreaterThan(ResponseQuota.BURST_BYTES)
                .isLessThan(largest(ticks * large.parameters.tickMillis()));
    }

    @Test
    void replyFetchesAreLimitedByQuota() {
        CoreHarness large = withLargeBatches(new ArrayList<>());
        int before = large.node(1).effects.size();
        for (int tick = 0; tick < 50; tick++) {
            for (int i = 0; i < 1_000; i++) {
                large.step(1, fetched(large, 1 + i));
            }
            large.tick(1);
        }
        long bytes = 0;
        for (Effect effect :
                large.node(1).effects.subList(before, large.node(1).effects.size())) {
            if (effect instanceof Effect.SendReplies reply) {
                for (Effect.UnsignedReply answer : reply.replies()) {
                    bytes += answer.result().size();
                }
            }
        }
        assertThat(bytes).isGreaterThan(ResponseQuota.BURST_BYTES / 2).isLessThan(largest(500));
        assertThat(large.node(1).report().ignoredMessages()).containsKey("REPLY-FETCH asks for too much");
    }

    private static Input fetched(CoreHarness large, long number) {
        return new Input.Received(large.verified(NodeId.client(0), new ReplyFetch(CoreHarness.EPOCH, number)));
    }

    private long decisionsSentBy(int replica) {
        return world.node(replica).effects(Effect.Send.class).stream()
                .filter(send -> send.message() instanceof Decision)
                .count();
    }

    @Test
    void evidenceIsRecordedOncePerStatementTypeAndView() {
        alone();
        for (int seq = 1; seq <= 10; seq++) {
            world.receive(3, 1, world.prepare(1, 0, seq, batch));
            world.receive(3, 1, world.prepare(1, 0, seq, world.batch("b")));
            world.receive(3, 1, world.prepare(1, 0, seq, world.batch("c")));
        }
        assertThat(world.node(3).effects(Effect.StoreEvidence.class)).hasSize(1);
        world.receive(3, 1, world.commit(1, 0, 1, batch));
        world.receive(3, 1, world.commit(1, 0, 1, world.batch("b")));
        assertThat(world.node(3).effects(Effect.StoreEvidence.class)).hasSize(2);
        world.receive(3, 2, world.prepare(2, 0, 1, batch));
        world.receive(3, 2, world.prepare(2, 0, 1, world.batch("b")));
        assertThat(world.node(3).effects(Effect.StoreEvidence.class)).hasSize(3);
        world.receive(
                3,
                1,
                world.newView(
                        1,
                        List.of(
                                world.viewChange(0, 1, CheckpointCertificate.GENESIS),
                                world.viewChange(1, 1, CheckpointCertificate.GENESIS),
                                world.viewChange(2, 1, CheckpointCertificate.GENESIS)),
                        1));
        world.receive(3, 1, world.commit(1, 1, 1, batch));
        world.receive(3, 1, world.commit(1, 1, 1, world.batch("b")));
        assertThat(world.node(3).effects(Effect.StoreEvidence.class)).hasSize(4);
        assertThat(world.node(3).report().ignoredMessages().get("contradicts an earlier statement of its sender"))
                .isEqualTo(23);
    }

    @Test
    void sameInputsProduceSameEffects() {
        List<List<Effect>> lives = new ArrayList<>();
        for (int life = 0; life < 2; life++) {
            CoreHarness other = new CoreHarness(4);
            for (int i = 1; i <= 12; i++) {
                other.submit(i % 3, 1 + i / 3, "op" + i, other.all());
                other.deliver();
                if (i == 6) {
                    other.crash(0);
                    other.submit(5, 1, "x", 1, 2, 3);
                    other.tick(200);
                    other.restart(0);
                }
            }
            other.tick(50);
            List<Effect> effects = new ArrayList<>();
            other.nodes.forEach(node -> effects.addAll(node.effects));
            lives.add(effects);
        }
        assertThat(lives.get(0)).hasSizeGreaterThan(300).isEqualTo(lives.get(1));
    }

    @Test
    void replyFetchesForShortResultsAreChargedForTheirSignatures() {
        world.inFlight.add(new CoreHarness.Envelope(NodeId.client(0), 0, world.request(0, 1, "a")));
        world.deliver();
        int before = world.node(1).effects(Effect.SendReplies.class).size();
        for (int i = 0; i < 1_000; i++) {
            world.step(1, fetched(world, 1));
        }
        assertThat(world.node(1).effects(Effect.SendReplies.class).size() - before)
                .isBetween(100, (int) (ResponseQuota.BURST_BYTES / Replies.SIGNING_COST_BYTES));
    }

    @Test
    void fetchIsRefusedOnlyIfItsSessionWasEvicted() {
        CoreHarness single = new CoreHarness(
                4, ProtocolParameters.builder().sessionsPerClient(1).build());
        for (long epoch = CoreHarness.EPOCH; epoch <= CoreHarness.EPOCH + 1; epoch++) {
            single.step(1, fetched(single, 2));
            Request request = new Request(0, epoch, 1, 1, -1, List.of(Bytes.utf8("a")));
            single.inFlight.add(new CoreHarness.Envelope(NodeId.client(0), 0, single.request(request)));
            single.deliver();
        }
        single.step(1, fetched(single, 1));

        assertThat(single.node(1).effects(Effect.Send.class))
                .filteredOn(send -> send.message() instanceof Refusal)
                .containsExactly(new Effect.Send(
                        NodeId.client(0), new Refusal(CoreHarness.EPOCH, 1, Refusal.Reason.SESSION_EXPIRED)));
    }

    @Test
    void peerThatReplaysARequestCannotUseUpItsClientsQuota() {
        List<Bytes> operations = Collections.nCopies(4, Bytes.utf8("x".repeat(200_000)));
        CoreHarness large = new CoreHarness(4, ProtocolParameters.DEFAULT);
        Signed<Request> request = large.request(new Request(0, CoreHarness.EPOCH, 1, 1, -1, operations));
        large.inFlight.add(new CoreHarness.Envelope(NodeId.client(0), 0, request));
        large.deliver();
        int before = large.node(1).effects(Effect.SendReplies.class).size();
        for (int i = 0; i < 100; i++) {
            large.step(1, new Input.Received(large.verified(NodeId.replica(3), request)));
        }
        large.step(1, fetched(large, 1));

        assertThat(large.node(1).effects(Effect.SendReplies.class).stream().skip(before))
                .extracting(sent -> sent.replies().get(0).fullResult())
                .containsExactly(false, false, false, false, false, false, true);
    }

    @Test
    void repeatedRequestsAreChargedForResultsThatAreOnlyHashed() {
        String operation = "x".repeat(200_000);
        List<Bytes> operations = Collections.nCopies(4, Bytes.utf8(operation));
        CoreHarness large = new CoreHarness(4, ProtocolParameters.DEFAULT);
        Signed<Request> request = large.request(new Request(0, CoreHarness.EPOCH, 1, 1, 2, operations));
        large.inFlight.add(new CoreHarness.Envelope(NodeId.client(0), 0, request));
        large.deliver();
        int before = large.node(1).effects(Effect.SendReplies.class).size();
        for (int i = 0; i < Replies.RESENDS_PER_TICK; i++) {
            large.step(1, new Input.Received(large.verified(NodeId.client(0), request)));
        }
        assertThat(large.node(1).effects(Effect.SendReplies.class).size() - before)
                .isEqualTo(6);
    }
}
