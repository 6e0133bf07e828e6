package io.pbft.replica.core.replicated;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.ResultBudget;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Tests exactly-once execution with sessions and windows. */
class ClientTableTest {
    private static final long NOW = CoreHarness.START_MILLIS;
    private static final int CLIENTS = 16;

    private ClientTable table = new ClientTable(ExecutionParameters.of(0, CLIENTS, CoreHarness.PARAMETERS));
    private long seq;

    private static long epoch(long millisAgo) {
        return (NOW - millisAgo) << ClientTable.EPOCH_RANDOM_BITS;
    }

    private static Request request(int client, long epoch, long lowest, long first, int operations) {
        List<Bytes> payloads = new ArrayList<>();
        for (int i = 0; i < operations; i++) {
            payloads.add(Bytes.utf8(client + "/" + epoch + "/" + (first + i)));
        }
        return new Request(client, epoch, lowest, first, -1, payloads);
    }

    /** Executes a request as its own batch, and returns each executed number or the reason for its rejection. */
    private static List<String> run(ClientTable table, long seq, Request request) {
        List<String> ran = new ArrayList<>();
        for (ClientTable.PlannedOperation planned : table.planOperations(seq, NOW, request)) {
            if (planned.rejection() == null) {
                ran.add(Long.toString(planned.number()));
                table.cacheReply(
                        planned,
                        new ClientTable.CachedReply(
                                seq, NOW, Digest.of(planned.operation()), Outcome.EXECUTED, planned.operation()));
            } else {
                ran.add(planned.number() + " " + planned.rejection());
            }
        }
        return ran;
    }

    private List<String> run(Request request) {
        return run(table, ++seq, request);
    }

    @Test
    void operationsInWindowRunOnceInAnyOrder() {
        long epoch = epoch(0);
        assertThat(run(request(1, epoch, 1, 5, 1))).containsExactly("5");
        assertThat(run(request(1, epoch, 1, 2, 2))).containsExactly("2", "3");
        assertThat(run(request(1, epoch, 1, 1, 6))).containsExactly("1", "4", "6");
        assertThat(run(request(1, epoch, 1, 1, 6))).isEmpty();
        assertThat(table.isSettled(request(1, epoch, 1, 1, 6))).isTrue();
        assertThat(table.isSettled(request(1, epoch, 1, 6, 2))).isFalse();
        assertThat(table.cachedReply(1, epoch, 4)).isNotNull();
    }

    @Test
    void numberBeyondWindowIsRejectedWithoutBlockingSession() {
        long epoch = epoch(0);
        int window = CoreHarness.PARAMETERS.sessionWindow();
        assertThat(run(request(1, epoch, 1, window + 1L, 1))).containsExactly((window + 1) + " OUT_OF_WINDOW");
        assertThat(run(request(1, epoch, 1, window, 1))).containsExactly(Integer.toString(window));
        assertThat(run(request(1, epoch, 1, 1, 1))).containsExactly("1");
        // The window advances once the client acknowledges the lower numbers.
        assertThat(run(request(1, epoch, 2, window + 1L, 1))).containsExactly(Integer.toString(window + 1));
    }

    @Test
    void acknowledgedOperationIsDiscardedAndNeverRunsAgain() {
        long epoch = epoch(0);
        run(request(1, epoch, 1, 1, 3));
        run(request(1, epoch, 4, 4, 1));
        assertThat(table.cachedReply(1, epoch, 3)).isNull();
        assertThat(run(request(1, epoch, 1, 1, 3))).isEmpty();
        assertThat(table.isSettled(request(1, epoch, 1, 1, 3))).isTrue();
    }

    @Test
    void leastRecentlyUsedSessionIsEvictedPermanently() {
        int sessions = CoreHarness.PARAMETERS.sessionsPerClient();
        for (int i = 0; i < sessions; i++) {
            assertThat(run(request(1, epoch(100 - i), 1, 1, 1))).containsExactly("1");
        }
        // Use the oldest session again, so that the second oldest is evicted.
        run(request(1, epoch(100), 1, 2, 1));
        assertThat(run(request(1, epoch(0), 1, 1, 1))).containsExactly("1");
        assertThat(table.sessionCount()).isEqualTo(sessions);
        assertThat(run(request(1, epoch(99), 1, 1, 1))).containsExactly("1 SESSION_EXPIRED");
        assertThat(table.isSessionExpired(request(1, epoch(99), 1, 7, 1))).isTrue();
        assertThat(table.isSettled(request(1, epoch(99), 1, 7, 1))).isTrue();
        assertThat(run(request(1, epoch(100), 1, 1, 3))).containsExactly("3");
        // Sessions of different clients are independent.
        assertThat(run(request(2, epoch(99), 1, 1, 1))).containsExactly("1");
    }

    @Test
    void sessionMoreThanTwiceTheSkewAheadIsRejected() {
        long ahead = 2L * CoreHarness.PARAMETERS.clockSkewMillis();
        assertThat(run(request(1, epoch(-ahead - 1), 1, 1, 1))).containsExactly("1 SESSION_IN_FUTURE");
        assertThat(table.sessionCount()).isZero();
        assertThat(run(request(1, epoch(-ahead), 1, 1, 1))).containsExactly("1");
    }

    @Test
    void olderSessionCannotEvictNewerOnes() {
        for (int i = 0; i < CoreHarness.PARAMETERS.sessionsPerClient(); i++) {
            run(request(1, epoch(10 - i), 1, 1, 1));
        }
        assertThat(run(request(1, epoch(1_000), 1, 1, 1))).containsExactly("1 SESSION_EXPIRED");
        assertThat(run(request(1, epoch(10), 1, 1, 1))).isEmpty();
    }

    @Test
    void sessionRejectedAsTooOldStaysRejected() {
        int most = CoreHarness.PARAMETERS.sessionsPerClient();
        run(request(1, epoch(1_000), 1, 1, 1));
        for (int i = 1; i < most; i++) {
            run(request(1, epoch(i), 1, 1, 1));
        }
        run(request(1, epoch(1_000), 1, 2, 1));
        Request between = request(1, epoch(500), 1, 1, 1);
        assertThat(run(between)).containsExactly("1 SESSION_EXPIRED");
        assertThat(table.isSessionExpired(between)).isTrue();
        for (int i = 1; i < most; i++) {
            run(request(1, epoch(i), 1, 2, 1));
        }
        assertThat(run(between)).containsExactly("1 SESSION_EXPIRED");
    }

    /** Executes a request whose results have {@code bytes} bytes if they fit the budget, and returns the outcomes. */
    private List<Outcome> keep(long seq, long millis, Request request, int bytes) {
        List<ClientTable.PlannedOperation> planned = table.planOperations(seq, millis, request);
        ResultBudget.Meter room = table.resultBudget(Set.of(request.client())).newMeter();
        List<Outcome> outcomes = new ArrayList<>();
        for (ClientTable.PlannedOperation operation : planned) {
            boolean fits = room.tryCharge(request.client(), bytes);
            Outcome outcome = fits ? Outcome.EXECUTED : Outcome.RESULTS_FULL;
            Bytes result = fits ? Bytes.wrap(new byte[bytes]) : Bytes.EMPTY;
            Digest digest = Digest.of(operation.operation());
            table.cacheReply(operation, new ClientTable.CachedReply(seq, millis, digest, outcome, result));
            outcomes.add(outcome);
        }
        return outcomes;
    }

    private static final int MAX = CoreHarness.PARAMETERS.resultBytesMax();

    /** The limit for a single client. */
    private static final int ALLOWANCE = MAX / 4;

    @Test
    void oneClientCachesAtMostAQuarterOfTheResultBudget() {
        int bytes = ALLOWANCE / 8;
        assertThat(keep(1, NOW, request(1, epoch(0), 1, 1, 10), bytes))
                .containsExactly(outcomes(8, Outcome.EXECUTED, 2, Outcome.RESULTS_FULL));
        assertThat(table.resultBytes()).isEqualTo(ALLOWANCE);
        // A rejected operation has a cached reply and never runs later. Small results still fit.
        assertThat(keep(2, NOW, request(1, epoch(0), 1, 1, 10), bytes)).isEmpty();
        assertThat(table.cachedReply(1, epoch(0), 10).outcome()).isEqualTo(Outcome.RESULTS_FULL);
        assertThat(keep(3, NOW, request(1, epoch(0), 1, 11, 2), ResultBudget.UNCOUNTED_BYTES_MAX))
                .containsOnly(Outcome.EXECUTED);
        // Acknowledging three results frees capacity for three more.
        assertThat(keep(4, NOW, request(1, epoch(0), 4, 13, 4), bytes))
                .containsExactly(outcomes(3, Outcome.EXECUTED, 1, Outcome.RESULTS_FULL));
    }

    private static Outcome[] outcomes(int first, Outcome one, int then, Outcome other) {
        Outcome[] outcomes = new Outcome[first + then];
        java.util.Arrays.fill(outcomes, 0, first, one);
        java.util.Arrays.fill(outcomes, first, first + then, other);
        return outcomes;
    }

    @Test
    void everyClientKeepsItsShareWhenPoolIsFull() {
        for (int client = 1; client < CLIENTS; client++) {
            keep(client, NOW, request(client, epoch(0), 1, 1, 64), MAX / 64);
            keep(client, NOW, request(client, epoch(1), 1, 1, 64), 1 << 10);
        }
        assertThat(table.resultBytes()).isEqualTo(MAX - MAX / 2 / CLIENTS);
        int share = MAX / 2 / CLIENTS;
        assertThat(keep(9, NOW, request(0, epoch(0), 1, 1, 4), share / 4)).containsOnly(Outcome.EXECUTED);
        assertThat(keep(10, NOW, request(0, epoch(0), 1, 5, 1), share / 4)).containsOnly(Outcome.RESULTS_FULL);
        assertThat(table.resultBytes()).isEqualTo(MAX);
    }

    @Test
    void onlyIdleSessionIsEvictedToFreeResultBudget() {
        int bytes = ALLOWANCE / 4;
        keep(1, NOW, request(1, epoch(9), 1, 1, 4), bytes);
        assertThat(keep(2, NOW + ClientTable.SESSION_IDLE_MILLIS - 1, request(1, epoch(8), 1, 1, 1), bytes))
                .containsExactly(Outcome.RESULTS_FULL);
        assertThat(keep(3, NOW + ClientTable.SESSION_IDLE_MILLIS, request(1, epoch(8), 1, 2, 4), bytes))
                .containsOnly(Outcome.EXECUTED);
        assertThat(table.cachedReply(1, epoch(9), 1)).isNull();
        assertThat(run(request(1, epoch(9), 1, 1, 1))).containsExactly("1 SESSION_EXPIRED");
        assertThat(table.cachedReply(1, epoch(8), 2)).isNotNull();
    }

    @Test
    void sessionWithDeferredOperationsIsNotIdle() {
        keep(1, NOW, request(1, epoch(9), 1, 1, 3), ALLOWANCE / 4);
        Request deferred = request(1, epoch(9), 1, 4, 1);
        table.planOperations(2, NOW, deferred).forEach(table.deferred::defer);
        keep(3, NOW + ClientTable.SESSION_IDLE_MILLIS, request(1, epoch(8), 1, 1, 1), 1);
        assertThat(table.isSessionExpired(deferred)).isFalse();
        keep(4, NOW + ClientTable.SESSION_LONG_IDLE_MILLIS, request(1, epoch(8), 1, 2, 1), 1);
        assertThat(table.isSessionExpired(deferred)).isTrue();
    }

    @Test
    void activeSessionReclaimsShareFromIdleSessions() {
        int share = MAX / 2 / CLIENTS;
        for (int client = 1; client <= 3; client++) {
            keep(client, NOW, request(client, epoch(0), 1, 1, 64), MAX / 64);
        }
        assertThat(keep(4, NOW, request(0, epoch(9), 1, 1, 4), share / 4)).containsOnly(Outcome.EXECUTED);
        long later = NOW + ClientTable.SESSION_IDLE_MILLIS;
        assertThat(keep(5, later - 1, request(0, epoch(8), 1, 1, 1), share / 4)).containsExactly(Outcome.RESULTS_FULL);
        assertThat(keep(6, later, request(0, epoch(8), 2, 2, 4), share / 4)).containsOnly(Outcome.EXECUTED);
        assertThat(table.cachedReply(0, epoch(9), 1)).isNull();
        assertThat(run(request(0, epoch(9), 1, 1, 1))).containsExactly("1 SESSION_EXPIRED");
        // The sessions that occupy the pool keep their results.
        assertThat(table.cachedReply(1, epoch(0), 1)).isNotNull();
    }

    @Test
    void budgetListsOnlyClientsOfTheBatch() {
        for (int client = 1; client < CLIENTS; client++) {
            keep(client, NOW, request(client, epoch(0), 1, 1, 1), 100);
        }
        ResultBudget room = table.resultBudget(Set.of(0, 3, 5));
        assertThat(room.usedByClient()).isEqualTo(Map.of(3, 100L, 5, 100L));
    }

    @Test
    void loweredLimitKeepsCachedResultsAndRejectsNewOnes() {
        for (int client = 1; client <= 3; client++) {
            keep(client, NOW, request(client, epoch(0), 1, 1, 1), ALLOWANCE);
        }
        TreeMap<Bytes, Bytes> stored = new TreeMap<>();
        apply(stored, table.evictIdleAndDrainChanges(NOW));
        int lowered = 64 << 10;
        table = new ClientTable(ExecutionParameters.of(0, CLIENTS, CoreHarness.withResultBytesMax(lowered)));
        table.load(entries(stored));
        int share = lowered / 2 / CLIENTS;
        assertThat(keep(4, NOW, request(1, epoch(0), 1, 2, 1), share)).containsExactly(Outcome.RESULTS_FULL);
        assertThat(keep(5, NOW, request(4, epoch(0), 1, 1, 2), share))
                .containsExactly(Outcome.EXECUTED, Outcome.RESULTS_FULL);
        assertThat(keep(6, NOW, request(1, epoch(0), 3, 3, 1), share)).containsExactly(Outcome.EXECUTED);
    }

    @Test
    void resultBeyondBudgetViolatesInvariant() {
        List<ClientTable.PlannedOperation> planned = table.planOperations(1, NOW, request(1, epoch(0), 1, 1, 1));
        Bytes result = Bytes.wrap(new byte[ALLOWANCE + 1]);
        assertThatThrownBy(() -> table.cacheReply(
                        planned.get(0), new ClientTable.CachedReply(1, NOW, Digest.ZERO, Outcome.EXECUTED, result)))
                .isInstanceOf(InvariantViolation.class)
                .hasMessageContaining("the cached results exceed their budget");
    }

    @Test
    void checkpointEvictsLongIdleSessionsUnderPressure() {
        for (int client = 1; client <= 3; client++) {
            keep(client, NOW, request(client, epoch(0), 1, 1, 64), MAX / 256);
        }
        long before = table.resultBytes();
        table.evictIdleAndDrainChanges(NOW + ClientTable.SESSION_LONG_IDLE_MILLIS - 1);
        assertThat(table.resultBytes()).isEqualTo(before);
        table.evictIdleAndDrainChanges(NOW + ClientTable.SESSION_LONG_IDLE_MILLIS);
        assertThat(table.resultBytes()).isZero();
        assertThat(table.replyCount()).isZero();
    }

    @Test
    void clientCachesAtMostTwoWindowsOfReplies() {
        int window = CoreHarness.PARAMETERS.sessionWindow();
        run(request(1, epoch(9), 1, 1, window));
        run(request(1, epoch(8), 1, 1, window));
        assertThat(table.replyCount()).isEqualTo(2 * window);
        run(request(1, epoch(9), 1, 1, 1));
        assertThat(run(request(1, epoch(7), 1, 1, window))).hasSize(window);
        assertThat(table.replyCount()).isEqualTo(2 * window);
        // The least recently used session was evicted.
        assertThat(table.cachedReply(1, epoch(8), 1)).isNull();
        assertThat(table.cachedReply(1, epoch(9), 1)).isNotNull();
        assertThat(run(request(1, epoch(8), 1, 1, 1))).containsExactly("1 SESSION_EXPIRED");
    }

    private static void apply(Map<Bytes, Bytes> stored, Map<Bytes, Optional<Bytes>> changes) {
        changes.forEach(
                (key, value) -> value.ifPresentOrElse(present -> stored.put(key, present), () -> stored.remove(key)));
    }

    private static List<StateView.Entry> entries(Map<Bytes, Bytes> stored) {
        List<StateView.Entry> entries = new ArrayList<>();
        stored.forEach((key, value) -> entries.add(new StateView.Entry(key, value)));
        return entries;
    }

    private static ClientTable loaded(Map<Bytes, Bytes> stored) {
        ClientTable table = new ClientTable(ExecutionParameters.of(0, CLIENTS, CoreHarness.PARAMETERS));
        table.load(entries(stored));
        return table;
    }

    @Test
    void tableLoadedFromCheckpointBehavesLikeOriginal() {
        for (int round = 0; round < 60; round++) {
            Random random = new Random(round);
            TreeMap<Bytes, Bytes> stored = new TreeMap<>();
            ClientTable lived = new ClientTable(ExecutionParameters.of(0, CLIENTS, CoreHarness.PARAMETERS));
            ClientTable other = lived;
            TreeMap<Bytes, Bytes> othersStore = new TreeMap<>();
            for (int step = 1; step <= 200; step++) {
                long lowest = 1L + random.nextInt(1 + step / 4);
                Request request = request(
                        random.nextInt(2),
                        epoch(random.nextInt(9) - 1),
                        lowest,
                        lowest + random.nextInt(80),
                        1 + random.nextInt(4));
                List<String> ran = run(lived, step, request);
                if (other != lived) {
                    assertThat(run(other, step, request))
                            .as("seed %d, step %d", round, step)
                            .isEqualTo(ran);
                }
                if (random.nextInt(20) == 0) {
                    apply(stored, lived.evictIdleAndDrainChanges(NOW));
                    if (other != lived) {
                        apply(othersStore, other.evictIdleAndDrainChanges(NOW));
                        assertThat(othersStore)
                                .as("seed %d, step %d", round, step)
                                .isEqualTo(stored);
                    }
                    othersStore = new TreeMap<>(stored);
                    other = loaded(othersStore);
                    assertThat(other.evictIdleAndDrainChanges(NOW)).isEmpty();
                }
            }
        }
    }
}
