package io.pbft.replica.core.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.ReplicaHeap;
import io.pbft.replica.core.replicated.ClientTable;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the queue's quotas, round-robin scheduling and starvation detection. */
class RequestQueueTest {
    private static final int MANY = 10_000;

    private final CoreHarness world = new CoreHarness(4);
    private final RequestQueue queue = new RequestQueue(new ClientPacing(1), ReplicaHeap.LARGEST.requests());
    private final ClientTable table = new ClientTable(ExecutionParameters.of(0, 4, CoreHarness.PARAMETERS));

    private Signed<Request> request(int client, long number) {
        return world.request(client, number, "op");
    }

    private List<String> take(int operationsMax) {
        return queue.takeBatch(operationsMax, 1 << 20, table).stream()
                .map(r -> r.statement().client() + "/" + r.statement().firstNumber())
                .toList();
    }

    private void execute(Request request) {
        for (ClientTable.PlannedOperation planned : table.planOperations(1, CoreHarness.START_MILLIS, request)) {
            table.cacheReply(
                    planned, new ClientTable.CachedReply(1, 1, request.digest(), Outcome.EXECUTED, Bytes.EMPTY));
        }
    }

    @Test
    void clientsAreServedRoundRobinInArrivalOrder() {
        for (int i = 1; i <= 3; i++) {
            queue.offer(request(1, i), 0);
        }
        queue.offer(request(5, 9), 0);
        queue.offer(request(5, 1), 0);
        queue.offer(request(3, 1), 0);
        assertThat(take(4)).containsExactly("1/1", "3/1", "5/9", "1/2");
        assertThat(take(4)).containsExactly("5/1", "1/3");
        assertThat(take(4)).isEmpty();
        assertThat(queue.hasUnproposed()).isFalse();
    }

    @Test
    void tickChecksOnlyClientsWithExecutedRequests() {
        queue.offer(request(1, 2), 0);
        queue.offer(request(2, 1), 0);
        // This request is not queued, but it settles the queued request of client 1.
        Request covering = world.request(1, 1, "op", "op").statement();
        execute(covering);
        queue.onExecuted(covering, 0);
        // The queue is not notified of this execution, so only a scan of all clients would find it.
        execute(request(2, 1).statement());
        queue.dropLeadingSettled(table);
        assertThat(queue.all()).containsExactly(request(2, 1));
    }

    @Test
    void settledRequestIsDroppedOnceItIsTheOldest() {
        queue.offer(request(1, 1), 0);
        queue.offer(request(1, 3), 0);
        Request covering = world.request(1, 2, "op", "op").statement();
        execute(covering);
        queue.onExecuted(covering, 0);
        queue.dropLeadingSettled(table);
        assertThat(queue.size()).isEqualTo(2);
        execute(request(1, 1).statement());
        queue.onExecuted(request(1, 1).statement(), 0);
        queue.dropLeadingSettled(table);
        assertThat(queue.isEmpty()).isTrue();
    }

    @Test
    void forwardedRequestsDoNotCountAsDirectRequests() {
        queue.offer(request(1, 1), 0);
        queue.offer(request(1, 2), 0);
        queue.offer(request(1, 3), 2, 0);
        queue.offer(request(2, 1), 0);
        assertThat(queue.directRequestCount(1)).isEqualTo(2);
        queue.onExecuted(request(1, 1).statement(), 0);
        assertThat(queue.directRequestCount(1)).isEqualTo(1);
        assertThat(queue.directRequestCount(3)).isZero();
    }

    @Test
    void fullQuotaOfOneClientDoesNotAffectAnother() {
        int taken = 0;
        for (int i = 1; i <= MANY; i++) {
            taken += queue.offer(request(1, i), 0) == RequestQueue.OfferResult.ADDED ? 1 : 0;
        }
        assertThat(taken).isEqualTo(RequestQueue.CLIENT_REQUESTS_MAX);
        assertThat(queue.offer(request(2, 1), 0)).isEqualTo(RequestQueue.OfferResult.ADDED);
        assertThat(queue.offer(request(1, 1), 0)).isEqualTo(RequestQueue.OfferResult.DUPLICATE);
        assertThat(take(2)).containsExactly("1/1", "2/1");
    }

    @Test
    void requestsInFlightAreLimitedWhileOtherClientsAreActive() {
        int most = RequestQueue.CLIENT_IN_FLIGHT_MAX;
        for (int i = 1; i <= 3 * most; i++) {
            queue.offer(request(1, i), 0);
        }
        queue.offer(request(2, 1), 0);
        assertThat(queue.eligibleWork().operations()).isEqualTo(most + 1);
        assertThat(take(MANY)).hasSize(most + 1).contains("2/1", "1/" + most);
        assertThat(queue.eligibleWork()).isEqualTo(new RequestQueue.EligibleWork(0, 0));
        assertThat(take(MANY)).isEmpty();
        queue.onExecuted(request(1, 1).statement(), 1);
        queue.onExecuted(request(2, 1).statement(), 1);
        assertThat(queue.eligibleWork().operations()).isEqualTo(1);
        assertThat(take(MANY)).containsExactly("1/" + (most + 1));
        queue.onViewStarted(2);
        assertThat(queue.eligibleWork().operations()).isEqualTo(most);
        // A client that recently sent a request still counts as active.
        queue.offer(request(1, MANY), RequestQueue.CLIENT_ACTIVE_TICKS - 1);
        assertThat(take(MANY)).hasSize(most);
        queue.offer(request(1, MANY + 1), RequestQueue.CLIENT_ACTIVE_TICKS);
        assertThat(take(MANY)).as("alone").hasSize(3 * most - 1 + 2 - most);
    }

    @Test
    void soleClientHasNoInFlightLimit() {
        for (int i = 1; i <= 1_000; i++) {
            queue.offer(request(1, i), 0);
        }
        assertThat(queue.eligibleWork().operations()).isEqualTo(1_000);
        assertThat(take(1_000)).hasSize(1_000);
    }

    @Test
    void bytesPerClientAreLimitedAndReleasedOnExecution() {
        List<Bytes> large = Collections.nCopies(4, Bytes.copyOf(new byte[256 << 10]));
        int taken = 0;
        Request last = null;
        for (int i = 0; i < 32; i++) {
            Request request = new Request(1, CoreHarness.EPOCH, 1, 1 + 4L * i, -1, large);
            if (queue.offer(world.request(request), 0) == RequestQueue.OfferResult.ADDED) {
                taken++;
                last = request;
            }
        }
        assertThat(taken).isEqualTo(15);
        queue.onExecuted(last, 1);
        Request next = new Request(1, CoreHarness.EPOCH, 1, 1_000, -1, large);
        assertThat(queue.offer(world.request(next), 0)).isEqualTo(RequestQueue.OfferResult.ADDED);
    }

    /** Otherwise, a client could make a correct primary drop a request that a backup is timing. */
    @Test
    void largeRequestsDoNotDisplaceSmallForwardedOnes() {
        List<Bytes> large = Collections.nCopies(4, Bytes.copyOf(new byte[(256 << 10) - 200]));
        for (int client = 0; client < 8; client++) {
            for (int i = 0; i < 16; i++) {
                queue.offer(world.request(new Request(client, CoreHarness.EPOCH, 1, 100 + 4L * i, -1, large)), 0);
            }
            for (int number = 1; number <= 40 && client == 0; number++) {
                assertThat(queue.offer(world.request(0, number, "x".repeat(1_000)), 2, 0))
                        .isEqualTo(RequestQueue.OfferResult.ADDED);
            }
        }
        assertThat(queue.all())
                .filteredOn(request -> request.statement().firstNumber() < 100)
                .hasSize(40);
    }

    @Test
    void oversizedRequestGetsItsOwnBatch() {
        queue.offer(world.request(1, 1, "a", "b", "c", "d"), 0);
        queue.offer(request(2, 1), 0);
        assertThat(take(2)).containsExactly("1/1");
        assertThat(take(2)).containsExactly("2/1");
    }

    @Test
    void settledRequestIsDroppedInsteadOfProposed() {
        queue.offer(request(1, 2), 0);
        queue.offer(request(2, 1), 0);
        execute(world.request(1, 1, "one", "two").statement());
        assertThat(take(10)).containsExactly("2/1");
        assertThat(queue.size()).isEqualTo(1);
        queue.offer(request(1, 2), 0);
        queue.dropSettled(table);
        assertThat(queue.size()).isEqualTo(1);
    }

    @Test
    void newViewProposesAllRequestsThatAreNotCarriedOver() {
        queue.offer(request(1, 1), 0);
        queue.offer(request(2, 1), 0);
        assertThat(take(10)).hasSize(2);
        queue.onViewStarted(5);
        queue.onProposed(request(1, 1).statement());
        assertThat(queue.unproposedRequests()).containsExactly(request(2, 1));
        assertThat(take(10)).containsExactly("2/1");
    }

    @Test
    void clientIsStarvedIfLaterRequestExecutesDuringLongWait() {
        queue.offer(request(1, 1), 0);
        assertThat(queue.hasStarvedClient(1_000, 10))
                .as("nothing else is executed either")
                .isFalse();
        queue.offer(request(2, 1), 1);
        queue.onExecuted(request(2, 1).statement(), 2);
        assertThat(queue.hasStarvedClient(9, 10)).as("not yet").isFalse();
        assertThat(queue.hasStarvedClient(10, 10)).isTrue();
        queue.onViewStarted(10);
        assertThat(queue.hasStarvedClient(100, 10))
                .as("the new primary has done nothing yet")
                .isFalse();
    }

    @Test
    void executedRequestThatWasNeverQueuedCountsAsLater() {
        queue.offer(request(1, 1), 0);
        queue.onExecuted(request(2, 1).statement(), 5);
        assertThat(queue.hasStarvedClient(10, 10)).isTrue();
    }

    @Test
    void servedOrSettledClientIsNotStarved() {
        queue.offer(request(1, 1), 0);
        queue.offer(request(1, 2), 0);
        queue.onExecuted(request(2, 1).statement(), 1);
        queue.markServed(1, 8);
        queue.onExecuted(request(1, 2).statement(), 8);
        assertThat(queue.hasStarvedClient(12, 10)).as("served at 8").isFalse();
        assertThat(queue.hasStarvedClient(18, 10)).isTrue();
        execute(request(1, 1).statement());
        queue.dropLeadingSettled(table);
        assertThat(queue.hasStarvedClient(18, 10)).isFalse();
        assertThat(queue.isEmpty()).isTrue();
    }

    @Test
    void overdueReturnsFirstUnproposedRequestOfEachClient() {
        queue.offer(request(1, 1), 0);
        queue.offer(request(1, 2), 0);
        queue.offer(request(2, 1), 3);
        queue.offer(request(3, 1), 0);
        queue.onProposed(request(3, 1).statement());
        assertThat(queue.overdueRequests(5, 5, 10)).containsExactly(request(1, 1));
        assertThat(queue.overdueRequests(8, 5, 10)).containsExactly(request(1, 1), request(2, 1));
        assertThat(queue.overdueRequests(8, 5, 1)).hasSize(1);
    }

    @Test
    void tinyRequestsCountWithTheirObjectsAgainstTheWholeQueue() {
        RequestQueue small = new RequestQueue(new ClientPacing(1), 100_000);

        for (int number = 1; number <= 200; number++) {
            small.offer(request(1, number), 0);
        }

        assertThat(small.size()).isBetween(100, 170);
        small.removeClient(1);
        assertThat(small.freeBytes()).isEqualTo(100_000);
    }

    @Test
    void fullQueueEvictsLargestClients() {
        String large = "x".repeat(Limits.OPERATION_BYTES_MAX);
        long each = RequestQueue.CLIENT_BYTES_MAX / Limits.OPERATION_BYTES_MAX - 1;
        int greedy = (int) (ReplicaHeap.LARGEST.requests() / RequestQueue.CLIENT_BYTES_MAX) + 1;
        int taken = 0;
        for (int client = 0; client < greedy; client++) {
            taken = 0;
            for (int i = 1; i <= each; i++) {
                taken += queue.offer(world.request(client, i, large), 0) == RequestQueue.OfferResult.ADDED ? 1 : 0;
            }
        }
        // The queue is full when the last client starts, so its share comes from evicting the earlier clients'
        // requests.
        long share = ReplicaHeap.LARGEST.requests() / greedy / Limits.OPERATION_BYTES_MAX;
        assertThat((long) taken).isBetween(share - 1, share + 1);
        // Proposed requests cannot be evicted.
        int waits = queue.size();
        queue.all().forEach(request -> queue.onProposed(request.statement()));
        Signed<Request> late = world.request(greedy, 1, large);
        assertThat(queue.offer(late, 0)).isEqualTo(RequestQueue.OfferResult.REJECTED);
        assertThat(queue.hasStarvedClient(MANY, 1)).isFalse();
        assertThat(queue.overdueRequests(MANY, 1, MANY)).isEmpty();
        queue.onViewStarted(0);
        assertThat(queue.offer(late, 0)).isEqualTo(RequestQueue.OfferResult.ADDED);
        assertThat(queue.size()).isEqualTo(waits);
    }

    @Test
    void sourcesWithFullQuotasDelayAForwardedRequestByOneTurnEach() {
        int max = RequestQueue.CLIENT_REQUESTS_MAX;
        for (int i = 1; i <= max; i++) {
            queue.offer(request(1, i), 0);
            queue.offer(request(1, MANY + i), 3, 0);
        }
        assertThat(queue.offer(request(1, MANY), 3, 0)).isEqualTo(RequestQueue.OfferResult.REJECTED);
        assertThat(queue.offer(request(1, MANY), 2, 0)).isEqualTo(RequestQueue.OfferResult.ADDED);
        assertThat(queue.offer(request(1, max), 1, 0)).isEqualTo(RequestQueue.OfferResult.DUPLICATE);
        assertThat(take(5)).containsExactly("1/1", "1/10001", "1/10000", "1/4096", "1/2");
    }

    @Test
    void requestThatABackupRepeatsGetsItsNextTurn() {
        List.of(1, 2, 3, 3).forEach(number -> queue.offer(request(1, number), 2, 0));
        List.of(1, 2, 2).forEach(number -> queue.offer(request(2, number), 0));
        assertThat(take(MANY)).containsExactly("1/3", "2/1", "1/1", "2/2", "1/2");
    }

    @Test
    void evictionFromOneSourceKeepsTheRequestForAnother() {
        String large = "x".repeat(Limits.OPERATION_BYTES_MAX);
        for (int client = 0; client < 7; client++) {
            for (int number = 1; number < 64; number++) {
                queue.offer(world.request(client, number, large), 0);
            }
            queue.offer(request(client, 64), 0);
            queue.offer(request(client, 64), 2, 0);
        }
        assertThat(queue.directRequestCount(0)).isLessThan(63);
        assertThat(queue.arrivalNumber(request(0, 64).statement())).isNotNegative();
    }

    @Test
    void rejectionOfALaterRequestServesTheClientThatSentIt() {
        queue.offer(request(1, 1), 3, 0);
        queue.offer(request(1, MANY), 0);
        queue.markReceivedFromClient(request(1, MANY).statement());
        queue.onExecuted(request(1, MANY).statement(), 8);
        assertThat(queue.hasStarvedClient(12, 10)).isFalse();
    }
}
