package io.pbft.cli.gateway;

import io.pbft.cli.gateway.OperationReader.Line;
import io.pbft.client.ClientConfig;
import io.pbft.client.OperationLog;
import io.pbft.client.OutcomeUnknownException;
import io.pbft.client.PbftClient;
import io.pbft.client.RejectedException;
import io.pbft.client.Reply;
import io.pbft.crypto.Bytes;
import io.pbft.gateway.Answer;
import io.pbft.protocol.Limits;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.service.Bundle;
import io.pbft.support.cluster.ServiceProbe;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Executes the operations of a file in order, and each at most once across all runs.
 *
 * <p>It sends one {@link Bundle} at a time. A bundle is atomic, so the executed operations are always a prefix of the file.
 * After a failure, it halves the bundle, and only the failure of a single operation ends the load. This rule finds a
 * rejected line, adapts to every limit, and serves an unpinned service in a cluster with pinned jars.
 *
 * <p>The log has no ID, so it does not compete with a gateway for the client's key.
 */
final class LineLoader implements OperationLog {
    /** A bundle of typical rows stays below the work at which the primary paces a client, and its gateway with it. */
    private static final int BUNDLE_OPERATIONS_MAX = 500;

    /**
     * The lines at which a load stopped, and the reason.
     *
     * @param isLost whether the replicas have evicted the request's session, so that no later run can learn its outcome
     */
    record Stop(List<Line> lines, Answer answer, boolean isLost) {}

    /** One request. */
    private final class Attempt implements OperationLog.Entry {
        private final List<Line> lines;
        private final CompletableFuture<Reply> outcome = new CompletableFuture<>();

        Attempt(List<Line> lines) {
            this.lines = lines;
        }

        Bytes operation() {
            return lines.size() == 1
                    ? lines.getFirst().operation()
                    : Bundle.of(lines.stream().map(Line::operation).toList());
        }

        /** A logged call has no deadline, so a running client gives up its outcome only if the session was evicted. */
        boolean isLost(PbftClient client) {
            return outcome.isCompletedExceptionally()
                    && switch (outcome.exceptionNow()) {
                        case RejectedException e -> e.reason() == RejectedException.Reason.SESSION_EXPIRED;
                        case OutcomeUnknownException _ ->
                            !client.internalError().isDone();
                        default -> false;
                    };
        }

        @Override
        public void numbered(Request request, long number) {
            log.recordSent(request, lines);
        }

        @Override
        public void completed(@Nullable Reply reply, @Nullable Throwable failure) {
            var _ = failure == null ? outcome.complete(reply) : outcome.completeExceptionally(failure);
        }
    }

    private final OperationReader reader;
    private final LoadLog log;
    private final ClientConfig config;

    /** The lines that were read but not executed. */
    private final List<Line> waiting = new ArrayList<>();

    private Line lastExecuted = Line.START;
    private int sizeMax = 1;
    private int size = 1;
    private int failedBundles;
    private int successesAtThisSize;

    LineLoader(OperationReader reader, LoadLog log, ClientConfig config) {
        this.reader = reader;
        this.log = log;
        this.config = config;
    }

    /**
     * Continues the load, and returns the lines that failed or have no known outcome.
     *
     * @param shouldContinue receives the number of executed operations before each new request
     */
    Optional<Stop> run(LongPredicate shouldContinue) throws IOException {
        Optional<Stop> stop = resume();
        if (stop.isPresent() || nextLines(1).isEmpty()) {
            return stop;
        }
        try (PbftClient client = connect()) {
            stop = enableBundles(client);
            while (stop.isEmpty() && !nextLines(1).isEmpty() && shouldContinue.test(lastExecuted.count())) {
                Attempt attempt = new Attempt(nextLines(size));
                client.submitLogged(attempt.operation(), attempt);
                stop = await(client, attempt);
            }
        }
        return stop;
    }

    /** Skips the executed lines, and learns the outcome of the request that the previous run left in flight. */
    private Optional<Stop> resume() throws IOException {
        LoadLog.Progress saved = log.progress();
        while (lastExecuted.count() < saved.executed() && !nextLines(1).isEmpty()) {
            lastExecuted = waiting.removeFirst();
        }
        int sentCount = saved.sent().map(LoadLog.Sent::operations).orElse(0);
        List<Line> sent = nextLines(sentCount);
        Line last = sent.isEmpty() ? lastExecuted : sent.getLast();
        if (!last.digest().toBytes().equals(saved.digest())) {
            throw log.refusal("the file has changed in its first " + (saved.executed() + sentCount)
                    + " operations, which an earlier run has sent. Restore them, and put corrections at the end");
        }
        if (saved.sent().isEmpty()) {
            return Optional.empty();
        }
        try (PbftClient client = connect()) {
            Attempt attempt = new Attempt(sent);
            Request request = saved.sent().get().toRequest(attempt.operation());
            client.resubmit(request, Map.of(request.firstNumber(), attempt));
            // A rejection may be outdated, so its line gets a new request.
            return await(client, attempt).filter(_ -> log.progress().sent().isPresent());
        }
    }

    /** Bundles need proof, because replicas pass a bundle that they do not unpack to the unnamed service as one operation. */
    private Optional<Stop> enableBundles(PbftClient client) throws IOException {
        if (log.progress().service().isEmpty()) {
            return Optional.empty();
        }
        Answer answer = awaitAnswer(client.readWithoutOrdering(ServiceProbe.BUNDLE, clientDeadline()));
        if (answer.kind() != Answer.Kind.EXECUTED && answer.kind() != Answer.Kind.FAILED) {
            return Optional.of(new Stop(nextLines(1), answer, false));
        }
        sizeMax = ServiceProbe.provesBundles(answer.error()) ? BUNDLE_OPERATIONS_MAX : 1;
        size = sizeMax;
        return Optional.empty();
    }

    /** The client's own deadline is longer, so that {@link #awaitAnswer} reports every timeout. */
    private Duration clientDeadline() {
        return config.deadline().multipliedBy(2);
    }

    private PbftClient connect() {
        return PbftClient.connectLogged(config.withDeadline(clientDeadline()), this);
    }

    /** Returns up to {@code count} waiting lines that fit into one request. */
    private List<Line> nextLines(int count) throws IOException {
        long bundleBytes = 1 + Integer.BYTES;
        int taken = 0;
        for (; taken < count; taken++) {
            if (taken == waiting.size() && !reader.next().map(waiting::add).orElse(false)) {
                break;
            }
            bundleBytes += Integer.BYTES + waiting.get(taken).operation().size();
            if (taken > 0 && bundleBytes > Limits.OPERATION_BYTES_MAX) {
                break;
            }
        }
        return List.copyOf(waiting.subList(0, taken));
    }

    private Answer awaitAnswer(CompletableFuture<Reply> call) {
        Answer timeout = new Answer(Answer.Kind.TIMED_OUT, "the replicas did not reply in time", Optional.empty());
        return PbftClient.await(Answer.outcomeOf(call)
                .completeOnTimeout(timeout, config.deadline().toMillis(), TimeUnit.MILLISECONDS));
    }

    private Optional<Stop> await(PbftClient client, Attempt attempt) {
        Answer answer = awaitAnswer(attempt.outcome);
        List<Line> lines = attempt.lines;
        if (answer.kind() == Answer.Kind.TIMED_OUT || answer.kind() == Answer.Kind.LOST) {
            return Optional.of(new Stop(lines, answer, attempt.isLost(client)));
        }
        boolean isExecuted = answer.kind() == Answer.Kind.EXECUTED;
        if (isExecuted) {
            lastExecuted = lines.getLast();
            waiting.subList(0, lines.size()).clear();
        }
        log.recordExecuted(lastExecuted);
        adaptSize(isExecuted, lines.size());
        return isExecuted || lines.size() > 1 ? Optional.empty() : Optional.of(new Stop(lines, answer, false));
    }

    /** Each failure slows the growth, so that a permanent limit causes ever fewer failures. */
    private void adaptSize(boolean isExecuted, int sentSize) {
        if (!isExecuted) {
            size = Math.clamp(sentSize / 2, 1, sizeMax);
            failedBundles++;
            successesAtThisSize = 0;
        } else if (++successesAtThisSize > failedBundles) {
            size = Math.min(2 * size, sizeMax);
            successesAtThisSize = 0;
        }
    }

    /** Blocks the client's thread, which has no other work. If the log cannot be written, the request is never sent. */
    @Override
    public CompletableFuture<?> sync() {
        return CompletableFuture.runAsync(log::save, Runnable::run);
    }
}
