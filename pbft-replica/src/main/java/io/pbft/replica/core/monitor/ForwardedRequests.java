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
 * <p>A correct primary serves the clients round-robin, and likewise the sources of each client. Only requests that such
 * a primary could have put first extend a deadline. A primary therefore gains little by keeping itself busy.
 */
final class ForwardedRequests {
    /** A client has one turn per round, and three more of its requests may already be in transit. */
    private static final int TURNS_PER_ROUND = 4;

    /** The most requests that a correct client has in flight. */
    private static final int TIMED_PER_CLIENT_MAX = 16;

    /**
     * Lateness counts this many times, up to the whole wait. Otherwise, a primary could make all requests slightly late for a
     * long time, because concurrent requests report their delay only once.
     */
    private static final int LATENESS_WEIGHT = 3;

    private static final long NEVER = Long.MAX_VALUE;

    private final class Wait {
        final Request request;

        /** Identifies the entry in the queue. A request that is executed without being settled can be queued again. */
        final long arrivalNumber;

        final long startTick;
        final long reportedMicrosAtStart;

        /** The batches with requests of the same client that may still precede this one (rule: sources take turns). */
        long ownTurnsLeft;

        long extensionMicros;

        /** The number of the first PRE-PREPARE in the current round. A round ends when the request's own client is served. */
        long roundStart;

        /** The first sequence number that the primary used out of turn. */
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

        /** Returns whether a whole pipeline of batches has been executed since the request's turn. */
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
        // The primary may be about to defer this request, which this backup has already done (rule: ledger budget).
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

    /** The primary may have queued a shorter request with the same number instead, which it drops once that is settled. */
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
            // The requests that remain were not forwarded before this one, so they had the turns of other sources.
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
     * Records the turns in a PRE-PREPARE. Returns the extension that it justifies for a round that started at a key of the map or
     * later. The earlier a round started, the more clients have used up their turns in it.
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

    /** Gives each turn of a paced client its own deadline (rule: paced clients). */
    private Wait restartAfterTurn(Wait wait) {
        if (state.pacing.turnTick(wait.request.client()) < wait.startTick) {
            return wait;
        }
        report(wait);
        return new Wait(wait.request);
    }

    /** Returns whether the wait has ended. */
    private boolean advance(Wait wait, long excusedMicros) {
        // Batches beyond the request's turn can keep this replica busy too, so they excuse nothing.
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
