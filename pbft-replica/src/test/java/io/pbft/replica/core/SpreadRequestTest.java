package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.Held;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.SpreadRequest;
import io.pbft.replica.core.CoreHarness.Envelope;
import io.pbft.replica.core.ordering.SpreadWaiter;
import io.pbft.replica.core.state.HeldReports;
import io.pbft.replica.core.state.SpreadRequests;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests requests that clients spread to all replicas. */
class SpreadRequestTest {
    private CoreHarness world = new CoreHarness(4, CoreHarness.PARAMETERS, ReconfigurableCluster.founders());
    private final int patience = world.ticks(world.parameters.requestTimeoutMillis()) / SpreadWaiter.TIMEOUT_DIVISOR;

    private Signed<Request> spread(int client, long number, int... to) {
        return spread(world.request(client, number, "op " + client + "/" + number), to);
    }

    private Signed<Request> spread(Signed<Request> request, int... to) {
        for (int replica : to) {
            world.inFlight.add(new Envelope(request.statement().signer(), replica, new SpreadRequest(request)));
        }
        world.deliver();
        return request;
    }

    private List<Integer> got(Class<? extends Message> kind) {
        return world.sent.stream()
                .filter(letter -> kind.isInstance(letter.message()))
                .map(Envelope::to)
                .toList();
    }

    private long heldBy(int backup) {
        return world.sent.stream()
                .filter(letter ->
                        letter.message() instanceof Held && letter.from().equals(NodeId.replica(backup)))
                .count();
    }

    private void allHaveExecuted(String... operations) {
        world.nodes.forEach(node -> {
            assertThat(node.executed).containsExactly(operations);
            assertThat(node.report().view()).isZero();
        });
    }

    /** Builds a batch with client keys, as a primary does once the registry is active. */
    private Batch batch(String operation) {
        Batch unnamed = world.batch(operation);
        int client = unnamed.requests().get(0).statement().client();
        return new Batch(
                unnamed.timeMillis(),
                unnamed.requests(),
                List.of(world.node(1).publishedKeys.get(client)));
    }

    private Outline outline(Batch batch) {
        return Outline.of(
                world.proposedBatch(0, 1, batch),
                Set.of(batch.requests().get(0).statement().digest()));
    }

    @Test
    void requestThatAllReplicasHaveIsNotRetransmitted() {
        spread(1, 1, 0, 1, 2, 3);
        allHaveExecuted("op 1/1");
        assertThat(got(Outline.class)).containsExactly(1, 2, 3);
        assertThat(got(ProposedBatch.class)).isEmpty();
        assertThat(world.sent)
                .noneMatch(letter -> letter.message() instanceof Signed<?> s && s.statement() instanceof Request);
    }

    @Test
    void version1ClusterTreatsSpreadAsOrdinaryRequest() {
        world = new CoreHarness(4, CoreHarness.PARAMETERS, GenesisRegistry.NONE);
        spread(1, 1, 0, 1, 2, 3);
        allHaveExecuted("op 1/1");
        assertThat(got(Held.class)).isEmpty();
        assertThat(got(Outline.class)).isEmpty();
    }

    @Test
    void backupsMayReceiveRequestBeforePrimary() {
        spread(spread(1, 1, 1, 2, 3), 0);
        allHaveExecuted("op 1/1");
        assertThat(got(Outline.class)).containsExactly(1, 2, 3);
    }

    @Test
    void silentBackupCostsOneTickAndGetsFullPrePrepare() {
        spread(1, 1, 0, 1, 2);
        allHaveExecuted();
        world.tick(1);
        allHaveExecuted("op 1/1");
        assertThat(got(Outline.class)).containsExactly(1, 2);
        assertThat(got(ProposedBatch.class)).containsExactly(3);
    }

    @Test
    void primaryWaitsForLastBackupAsLongAsForTheFirstOnes() {
        Signed<Request> request = spread(1, 1, 0);
        world.tick(3);
        spread(request, 1, 2);
        world.tick(3);
        allHaveExecuted();
        world.tick(1);
        allHaveExecuted("op 1/1");
    }

    @Test
    void primaryDoesNotWaitForDisconnectedBackup() {
        world.step(0, new Input.ConnectionChanged(3, false));
        spread(1, 1, 0, 1, 2);
        assertThat(world.node(0).executed).containsExactly("op 1/1");
    }

    @Test
    void clientThatSpreadsOnlyToPrimaryDelaysOnlyItself() {
        spread(1, 1, 0);
        world.submit(2, 1, "other", 0);
        world.tick(patience - 1);
        allHaveExecuted("other");
        world.tick(1);
        allHaveExecuted("other", "op 1/1");
    }

    @Test
    void spreadingOnlyToBackupsCausesNoViewChange() {
        Signed<Request> request = spread(1, 1, 1, 2, 3);
        world.tick(3 * world.ticks(world.parameters.fairnessTimeoutMillis()));
        allHaveExecuted();

        // The backups reported having the request, but have evicted it since.
        spread(request, 0);
        allHaveExecuted("op 1/1");
        assertThat(got(BatchBody.class)).containsExactly(1, 2, 3);
    }

    @Test
    void primaryThatSkipsSpreadRequestIsReplacedAfterClientRetry() {
        world.link = letter -> letter.to() != 0;
        spread(1, 1, 0, 1, 2, 3);
        world.submit(1, 1, "op 1/1", 0, 1, 2, 3);
        world.tick(2 * world.ticks(world.parameters.requestTimeoutMillis()));
        assertThat(world.node(2).executed).containsExactly("op 1/1");
    }

    @Test
    void resigningPrimaryForwardsDelayedRequest() {
        spread(1, 1, 0);
        world.step(0, new Input.ShutdownRequested());
        world.tick(1);
        assertThat(world.node(2).executed).containsExactly("op 1/1");
    }

    @Test
    void backupsReportsAreDiscardedOnDisconnect() {
        Signed<Request> request = spread(1, 1, 1, 2, 3);
        world.step(0, new Input.ConnectionChanged(3, false));
        spread(request, 0);
        assertThat(got(ProposedBatch.class)).containsExactly(3);
    }

    @Test
    void backupRetriesBatchFetchAndVotesOnlyWithBatch() {
        Batch batch = batch("a");
        world.receive(1, 0, outline(batch));
        world.tick(2);
        assertThat(world.node(1).promises(Promise.SendPrepare.class)).isEmpty();
        assertThat(got(BatchFetch.class)).containsExactly(0, 0, 0);

        world.receive(1, 0, new BatchBody(batch("b")));
        assertThat(world.node(1).promises(Promise.SendPrepare.class)).isEmpty();
        world.receive(1, 2, new BatchBody(batch));
        assertThat(world.node(1).promises(Promise.SendPrepare.class)).hasSize(1);
        world.tick(2);
        assertThat(got(BatchFetch.class)).hasSize(3);
    }

    @Test
    void outlineWithWrongRequestIsReconstructedOnceAndGetsNoVote() {
        Outline right = outline(batch("a"));
        Request other = spread(1, 1, 1).statement();
        Outline wrong = new Outline(right.prePrepare(), right.partialBatch(), List.of(other.digest()));
        world.receive(1, 0, wrong);
        world.receive(1, 0, wrong);
        assertThat(world.node(1).effects(Effect.VerifyProposedBatch.class)).hasSize(1);
        assertThat(world.node(1).promises(Promise.SendPrepare.class)).isEmpty();
    }

    @Test
    void conflictingOutlineIsEvidence() {
        world.receive(1, 0, world.proposedBatch(0, 1, batch("a")));
        world.receive(1, 0, outline(batch("b")));
        assertThat(world.node(1).effects(Effect.StoreEvidence.class)).hasSize(1);
    }

    @Test
    void requestsBeyondClientLimitAreDroppedAndCounted() {
        for (int number = 1; number <= SpreadRequests.CLIENT_REQUESTS_MAX + 5; number++) {
            spread(1, number, 1);
        }
        assertThat(heldBy(1)).isEqualTo(SpreadRequests.CLIENT_REQUESTS_MAX);
        assertThat(world.node(1).core.waitingOf(1)).isEqualTo(5);
    }

    @Test
    void proposedAndExecutedRequestsFreeTheirCapacity() {
        world.link = letter -> !(letter.message() instanceof Held);
        int count = SpreadRequests.CLIENT_REQUESTS_MAX + 5;
        for (int number = 1; number <= count; number++) {
            Signed<Request> request =
                    world.request(new Request(1, CoreHarness.EPOCH, number, number, -1, List.of(Bytes.EMPTY)));
            spread(request, 1);
            world.inFlight.add(new Envelope(NodeId.client(1), 0, request));
            world.deliver();
        }
        assertThat(heldBy(1)).isEqualTo(count);
    }

    @Test
    void largestClientIsEvictedWhenStoreIsFull() {
        List<Bytes> megabyte = Collections.nCopies(4, Bytes.wrap(new byte[Limits.OPERATION_BYTES_MAX]));
        for (int client = 0; client < 7; client++) {
            for (int i = 0; i < 17; i++) {
                spread(world.request(new Request(client, CoreHarness.EPOCH, 1, 1 + 4L * i, -1, megabyte)), 1);
            }
        }
        long before = heldBy(1);
        assertThat(before).as("15 requests fit per client, and 95 in total").isBetween(95L, 7 * 15L - 1);
        spread(world.request(new Request(7, CoreHarness.EPOCH, 1, 1, -1, megabyte)), 1);
        assertThat(heldBy(1)).isEqualTo(before + 1);
    }

    @Test
    void reportsPerBackupAreBounded() {
        HeldReports holders = new HeldReports();
        for (int i = 0; i <= HeldReports.PER_BACKUP_MAX; i++) {
            holders.add(1, Digest.of(Bytes.utf8("" + i)));
        }
        assertThat(holders.hasRequest(1, Digest.of(Bytes.utf8("0")))).isFalse();
        assertThat(holders.hasRequest(1, Digest.of(Bytes.utf8("1")))).isTrue();
    }
}
