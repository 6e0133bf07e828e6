package io.pbft.simulator.check;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.message.Batch;
import io.pbft.replica.core.Effect;
import io.pbft.simulator.world.MessageHash;
import io.pbft.simulator.world.SplitMix64;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntPredicate;

/**
 * Records the log that correct replicas execute, and checks agreement, validity and exactly-once execution. The first
 * correct replica to execute a sequence number defines the expected batch for its peers. Not thread-safe.
 */
public final class OrderCheck {
    record Execution(int replica, Effect.Execute batch) {}

    record Fork(Execution first, Execution second) {}

    private final ViolationCollector findings;
    private final IntPredicate isCorrectClient;
    private final List<Effect.Execute> agreedLog = new ArrayList<>();

    /** The first execution of each sequence number, including those after a gap. Used only for lookups. */
    private final Map<Long, Execution> firstExecutions = new HashMap<>();

    /** The checkpoints that a correct replica may reach although none has executed them. */
    private final Set<Long> skippedToSeqs = new HashSet<>();

    /** Used only for lookups, so the iteration order cannot affect a run. */
    private final Map<Long, Long> seqByOperation = new HashMap<>();

    private final Set<Long> issuedOperations = new HashSet<>();
    private long operationCount;
    private Optional<Fork> firstFork = Optional.empty();

    /** @param isCorrectClient whether a client is correct; the operations that other clients signed are unknown */
    OrderCheck(ViolationCollector findings, IntPredicate isCorrectClient) {
        this.findings = findings;
        this.isCorrectClient = isCorrectClient;
    }

    /** Records that a correct client signed an operation. */
    void onIssued(int client, Bytes operation) {
        issuedOperations.add(operationHash(client, operation));
    }

    void allowGapUpTo(long seq) {
        skippedToSeqs.add(seq);
    }

    /** Checks a batch that a correct replica executes. */
    public void onExecuted(int replica, Effect.Execute batch) {
        long seq = batch.seq();
        Execution first = firstExecutions.get(seq);
        if (first != null) {
            checkSameBatch(first, replica, batch);
        } else if (hasPredecessor(seq)) {
            firstExecutions.put(seq, new Execution(replica, batch));
            Execution next;
            while ((next = firstExecutions.get(agreedLog.size() + 1L)) != null) {
                appendToAgreedLog(next.replica, next.batch);
            }
        }
    }

    private boolean hasPredecessor(long seq) {
        return seq == 1 || firstExecutions.containsKey(seq - 1) || skippedToSeqs.contains(seq - 1);
    }

    /** Reports a gap before the batch runs, so that it is listed before its consequences. */
    public void onExecutionStarted(int replica, long seq) {
        if (!hasPredecessor(seq)) {
            findings.report(
                    Check.AGREEMENT,
                    "replica " + replica + " executed sequence number " + seq + " before any correct replica executed "
                            + (seq - 1));
        }
    }

    private void checkSameBatch(Execution first, int replica, Effect.Execute batch) {
        if (!batch.equals(first.batch)) {
            if (firstFork.isEmpty() && first.replica != replica) {
                firstFork = Optional.of(new Fork(first, new Execution(replica, batch)));
            }
            findings.report(
                    Check.AGREEMENT,
                    "at sequence number " + batch.seq() + ", replica " + first.replica + " executed "
                            + describe(first.batch, batch) + ", but replica " + replica + " executed "
                            + (batch.orderedDigest().equals(first.batch.orderedDigest()) ? "a different form of " : "")
                            + describe(batch, first.batch));
        }
    }

    private void appendToAgreedLog(int replica, Effect.Execute batch) {
        if (!agreedLog.isEmpty()
                && batch.timeMillis() < agreedLog.get(agreedLog.size() - 1).timeMillis()) {
            findings.report(
                    Check.VALIDITY,
                    "replica " + replica + " executed sequence number " + batch.seq()
                            + " with an earlier timestamp than the previous batch");
        }
        agreedLog.add(batch);
        List<Effect.OperationCall> calls = batch.calls();
        operationCount += calls.size();
        for (int i = 0; i < calls.size(); i++) {
            Effect.OperationCall call = calls.get(i);
            if (call.client() >= Administrators.FIRST_ID || !isCorrectClient.test(call.client())) {
                continue;
            }
            long key = operationHash(call.client(), call.operation());
            if (!issuedOperations.contains(key)) {
                findings.report(
                        Check.VALIDITY,
                        "replica " + replica + " executed `" + ViolationText.of(call.operation())
                                + "` at sequence number " + batch.seq() + ", but client " + call.client()
                                + " never signed it");
            }
            Long before = seqByOperation.put(key, batch.seq());
            if (before != null) {
                findings.report(
                        Check.EXACTLY_ONCE,
                        "`" + ViolationText.of(call.operation()) + "` of client " + call.client()
                                + " was executed twice, at sequence numbers " + before + " and " + batch.seq());
            }
        }
    }

    /** Returns the sequence number of a correct client's operation, or empty if it was not executed. */
    public Optional<Long> seqOf(int client, Bytes operation) {
        return Optional.ofNullable(seqByOperation.get(operationHash(client, operation)));
    }

    /** Returns the last sequence number up to which correct replicas executed every batch. */
    public long lastExecutedSeq() {
        return agreedLog.size();
    }

    /** Returns whether correct replicas executed a null request at {@code seq}. */
    boolean isNullRequest(long seq) {
        return seq <= agreedLog.size() && agreedLog.get((int) seq - 1).seed().equals(Batch.NULL.digest());
    }

    Optional<Fork> firstFork() {
        return firstFork;
    }

    /** Returns the number of operations in the log. */
    public long operationCount() {
        return operationCount;
    }

    /** Returns the agreed batches, starting at sequence number 1. */
    List<Effect.Execute> agreedLog() {
        return List.copyOf(agreedLog);
    }

    private static long operationHash(int client, Bytes operation) {
        return SplitMix64.mix(client, MessageHash.of(operation));
    }

    private static String describe(Effect.Execute batch, Effect.Execute other) {
        return "batch " + batch.orderedDigest()
                + (batch.timeMillis() == other.timeMillis() ? "" : " with timestamp " + batch.timeMillis())
                + (batch.calls().isEmpty()
                        ? ""
                        : " "
                                + batch.calls().stream()
                                        .map(call -> ViolationText.of(call.operation()))
                                        .toList());
    }
}
