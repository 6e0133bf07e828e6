package io.pbft.replica.core.monitor;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.state.ReplicaState;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Times the requests that this backup forwarded, and reports by how much they miss their deadlines (rule: slow primary). Not
 * thread-safe.
 *
 * <p>A request may have to wait for others, so its deadline is extended for the requests that a correct primary could
 * have put first. Such a primary serves the clients round-robin, and each request of a client that it proposes is a
 * <em>turn</em>. A <em>round</em> lasts until the waiting request's own client is served again, and every other client
 * has only a few turns in it. Within one client, the primary also rotates among the <em>sources</em> of its requests,
 * which are the client itself and the backups that forward them.
 *
 * <p>Requests beyond these turns extend no deadline. Otherwise, a faulty primary could justify any delay by ordering a
 * stream of requests from a colluding client.
 */
final class ForwardedRequests {
    /** A client has one turn per round, and three more of its requests may already be in transit. */
    private static final int TURNS_PER_ROUND = 4;

    /** The most requests that a correct client has in flight. */
    private static final int TIMED_PER_CLIENT_MAX = 16;

    /**
     * A late request is charged this multiple of its lateness, but at most its whole wait. Requests that wait at the
     * same time are charged only once. Without the weight, a primary that misses every deadline by a few ticks would
     * use up its budget very slowly, and could delay all clients for a long time.
     */
    private static final int LATENESS_WEIGHT = 3;

    private static final long NEVER = Long.MAX_VALUE;

    private final class Wait {
        final Request request;

        /**
         * Identifies the request's entry in the queue. A request that execution rejects leaves the queue, but its
         * client can send it again. The new entry then has a different number, so it does not inherit the deadline of
         * the old one.
         */
        final long arrivalNumber;

        final long startTick;
        final long reportedMicrosAtStart;

        /** The batches with requests of the same client that may still precede this one (rule: sources take turns). */
        long ownTurnsLeft;

        long extensionMicros;

        /** The number of the first PRE-PREPARE in the current round. A round ends when the request's own client is served. */
        long roundStart;

        /**
         * The first batch in this round that a correct primary would not have put before this request, because it
         * contains no request whose turn it was.
         */
        long outOfTurnSeq = NEVER;

        Wait(Request request) {
            this.request = request;
            this.arrivalNumber = state.queue.arrivalNumber(request);
            this.startTick = state.currentTick();
            this.reportedMicrosAtStart = reportedMicros;
            this.roundStart = nextPrePrepare;
            this.extensionMicros =
                    Math.max(0, state.pacing.excusedUntilTick(request.client()) - startTick) * allowance.tickMicros();
            // Any number of requests can overtake a large one while the primary fetches it.
            this.ownTurnsLeft = state.isLargeMessage(request.operationBytes())
                    ? NEVER
                    : (long) state.quorum.replicas() * state.queue.requestCount(request.client()) + TURNS_PER_ROUND - 1;
        }

        /**
         * Returns whether the primary has evidently skipped this request. One batch out of turn does not show that,
         * because a whole pipeline of batches may have been proposed before the request arrived.
         */
        boolean isSkipped() {
            return state.lastExecuted() - state.parameters.pipelineDepth() >= outOfTurnSeq;
        }

        boolean isQueued() {
            return state.queue.arrivalNumber(request) == arrivalNumber;
        }
    }

    private final ReplicaState state;
    private final DelayAllowance allowance;
    private final Map<Integer, List<Wait>> waitsByClient = new TreeMap<>();

    /** For each client, the numbers of the PRE-PREPAREs with its last turns. They are recorded only while requests wait. */
    private final Map<Integer, Deque<Long>> turnsByClient = new TreeMap<>();

    private long nextPrePrepare;
    private long checkedUpToSeq;

    /** The sum of all reported delays. Requests that wait at the same time report their common delay only once. */
    private long reportedMicros;

    ForwardedRequests(ReplicaState state, DelayAllowance allowance) {
        this.state = state;
        this.allowance = allowance;
    }

    /** Starts to time a request, unless it is timed already or a correct primary might reject it. */
    void add(Request request) {
        // Do not time a request if its client's ledger budget was exhausted recently (rule: ledger budget). This backup
        // may have executed a batch that skipped the request, and then have received the request again. A primary that
        // is slightly behind still has the first copy, so it ignores the forwarded one, and drops the request when it
        // executes that batch. The deadline would then pass although the primary is correct.
        long recentMillis = state.nextBatchMillis() - state.parameters.clockSkewMillis();
        if (isNumberSettled(request)
                || state.registry.isLedgerBudgetExhausted(request.client(), recentMillis)
                || state.queue.requestCount(request.client()) > TIMED_PER_CLIENT_MAX) {
            return;
        }
        List<Wait> waits = waitsByClient.computeIfAbsent(request.client(), client -> new ArrayList<>());
        if (waits.stream().noneMatch(wait -> wait.request.digest().equals(request.digest()))) {
            waits.add(new Wait(request));
        }
    }

    /**
     * Returns whether the request's first operation is settled, which means that it was executed or never will be. The
     * wait ends then, even if other operations remain. A faulty client can send the primary a shorter request with the
     * same first number. The primary keeps only that version and drops it once it is settled, so waiting for the
     * remaining operations would blame a correct primary. A request that execution has deferred was already ordered in
     * this form, so all of its operations count.
     */
    private boolean isNumberSettled(Request request) {
        if (state.queue.deferred.contains(request)) {
            return state.clientTable.isSettled(request);
        }
        return state.clientTable.isSettled(
                new Request(request.client(), request.epoch(), 1, request.firstNumber(), -1, List.of(Bytes.EMPTY)));
    }

    /** Extends the deadlines for an accepted PRE-PREPARE. {@code requests} omits settled and repeated requests. */
    void onProposed(long seq, Batch batch, List<Request> requests) {
        for (Request request : requests) {
            if (state.queue.deferred.contains(request)) {
                add(request);
            }
        }
        if (waitsByClient.isEmpty()) {
            turnsByClient.clear();
            return;
        }
        requests.stream()
                .collect(Collectors.groupingBy(Request::client, TreeMap::new, Collectors.toCollection(ArrayList::new)))
                .forEach(this::startRoundsOfClient);
        TreeMap<Long, Long> extensions = extensionsByRoundStart(requests);
        long nullMicros = batch.requests().isEmpty() ? allowance.nullRequestMicros() : 0;
        for (List<Wait> waits : waitsByClient.values()) {
            for (Wait wait : waits) {
                Map.Entry<Long, Long> extension = extensions.floorEntry(wait.roundStart);
                wait.extensionMicros += extension == null ? nullMicros : extension.getValue();
                boolean mayBePaused = state.currentTick() < state.pacing.excusedUntilTick(wait.request.client());
                if (extension == null && nullMicros == 0 && !mayBePaused) {
                    wait.outOfTurnSeq = Math.min(wait.outOfTurnSeq, seq);
                }
            }
        }
        nextPrePrepare++;
    }

    private void startRoundsOfClient(int client, List<Request> served) {
        int count = served.size();
        for (Wait wait : waitsByClient.getOrDefault(client, List.of())) {
            // The waits are in the order of forwarding, and each removes its own request from the list. The requests
            // that remain have therefore overtaken the waiting request. A correct primary does that if they came from
            // other sources, so they start a new round, but only ownTurnsLeft times.
            boolean isProposed = served.remove(wait.request);
            if (wait.ownTurnsLeft > 0 && (!isProposed || count > 1)) {
                wait.roundStart = nextPrePrepare;
                wait.outOfTurnSeq = NEVER;
                wait.extensionMicros += allowance.backlogMicros(count, served.size());
            }
            wait.ownTurnsLeft = isProposed ? 0 : wait.ownTurnsLeft - 1;
        }
    }

    /**
     * Records the turns in a PRE-PREPARE, and returns the time by which it extends the deadlines. That time depends on
     * when a waiting request's round started, because the earlier it started, the more clients have already used up
     * their turns in it. The extension for a round is the map's floor entry for {@link Wait#roundStart}.
     */
    private TreeMap<Long, Long> extensionsByRoundStart(List<Request> requests) {
        TreeMap<Long, Long> extensions = new TreeMap<>();
        for (Request request : requests) {
            Deque<Long> turns = turnsByClient.computeIfAbsent(request.client(), client -> new ArrayDeque<>());
            extensions.merge(turns.isEmpty() ? 0 : turns.getLast() + 1, DelayAllowance.SIGNATURE_MICROS, Long::sum);
            long firstRoundWithTurn = turns.size() < TURNS_PER_ROUND ? 0 : turns.removeFirst() + 1;
            extensions.merge(firstRoundWithTurn, allowance.turnMicros(request), Long::sum);
            turns.addLast(nextPrePrepare);
        }
        long sum = 0;
        for (Map.Entry<Long, Long> entry : extensions.entrySet()) {
            sum += entry.getValue();
            entry.setValue(sum);
        }
        return extensions;
    }

    boolean hasSkippedRequest() {
        return waitsByClient.values().stream().flatMap(List::stream).anyMatch(Wait::isSkipped);
    }

    /** Advances one tick, and returns the delay of the requests that were executed since the previous one. */
    long tick(boolean isSuspended) {
        long excusedMicros =
                allowance.pauseMicros() + (isSuspended || allowance.awaitsCheckpoint() ? allowance.tickMicros() : 0);
        if (excusedMicros == 0 && checkedUpToSeq == state.lastExecuted()) {
            return 0;
        }
        checkedUpToSeq = state.lastExecuted();
        long before = reportedMicros;
        waitsByClient.values().removeIf(waits -> {
            waits.removeIf(wait -> advance(wait, excusedMicros));
            waits.replaceAll(this::restartAfterTurn);
            return waits.isEmpty();
        });
        return reportedMicros - before;
    }

    /**
     * Restarts the wait if the request's client is paced and has had a turn since the wait began (rule: paced clients).
     * A correct primary pauses such a client after each expensive turn, so a request that needs several turns could
     * never meet a single deadline. The delay so far is reported, and the next turn gets a new deadline.
     */
    private Wait restartAfterTurn(Wait wait) {
        if (state.pacing.turnTick(wait.request.client()) < wait.startTick) {
            return wait;
        }
        report(wait);
        return new Wait(wait.request);
    }

    /** Returns whether the wait has ended. */
    private boolean advance(Wait wait, long excusedMicros) {
        // Time in which this replica was busy normally extends the deadline, because the primary was probably busy too.
        // That ends once the request was skipped. Otherwise, a faulty primary could keep ordering expensive batches in
        // its place, and their execution would excuse the delay.
        if (!wait.isSkipped()) {
            wait.extensionMicros += excusedMicros;
        }
        if (isNumberSettled(wait.request)) {
            report(wait);
            return true;
        }
        return !wait.isQueued();
    }

    private void report(Wait wait) {
        long waitedMicros = (state.currentTick() - wait.startTick - 1) * allowance.tickMicros();
        long lateMicros = waitedMicros - allowance.ownMicros(wait.request) - wait.extensionMicros;
        long delayMicros = Math.min(LATENESS_WEIGHT * lateMicros, waitedMicros);
        reportedMicros = Math.max(reportedMicros, wait.reportedMicrosAtStart + delayMicros);
    }

    /** Ends all waits, and returns their delay so far. */
    long clear() {
        long before = reportedMicros;
        waitsByClient.values().stream()
                .flatMap(List::stream)
                .filter(Wait::isQueued)
                .forEach(this::report);
        waitsByClient.clear();
        return reportedMicros - before;
    }
}
