package io.pbft.simulator.junit;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.replica.Operation;
import io.pbft.replica.outcome.ValueText;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;

/** Compares the outcomes of an operation across executions, and collects state machine defects. Not thread-safe. */
final class DivergenceDetector {
    private static final int FINDINGS_MAX = 5;

    private record Observation(String source, Outcome outcome) {}

    /** The first outcome at a correct replica, by operation and log position. */
    private final Map<Bytes, Observation> firstOutcomes = new TreeMap<>();

    private final List<String> findings = new ArrayList<>();

    /** Only the first difference is reported, because later ones usually repeat it or follow from it. */
    private boolean hasDiverged;

    List<String> findings() {
        return List.copyOf(findings);
    }

    /** Reports an operation that threw an {@link Error}. */
    void reportHalt(Outcome.Halting error) {
        addFinding(String.valueOf(error.getMessage()));
    }

    /** Reports an operation that failed because of its work or the size of its result. */
    void reportExceededLimit(Operation operation, Outcome outcome) {
        String reason = outcome.failure().orElse("");
        addFinding("the operation " + ValueText.of(operation.payload()) + " of client " + operation.client()
                + " exceeded a limit: " + reason
                + (reason.startsWith("a result") ? ". Return large results in pages" : ""));
    }

    /** Reports a read that {@code apply} rejects. Reads reach {@code apply} if replicas return different results. */
    void reportRejectedRead(Operation query, Outcome applied) {
        applied.failure()
                .ifPresent(reason -> addFinding("the read " + ValueText.of(query.payload()) + " of client "
                        + query.client() + " succeeds in query, but apply rejects it: " + reason
                        + ". A read without enough matching replies is ordered, so apply must accept it too"));
    }

    /** A migration threw an exception, so the rest of the run does not test the new version. */
    void reportFailedActivation(Operation activation, String reason) {
        addFinding("the operation " + ValueText.of(activation.payload()) + " failed: " + reason);
    }

    /** Runs an operation on copies of the state machine from different class loaders, and compares the copies. */
    <T> void compareReloadedCopies(Operation operation, List<T> copies, Function<T, Outcome> run) {
        try {
            List<Outcome> outcomes = copies.stream().map(run).distinct().toList();
            if (outcomes.size() > 1) {
                compare(
                        operation,
                        outcomes.get(0),
                        "one copy of the classes",
                        outcomes.get(1),
                        "a second copy, whose enum constants have different hash codes as in a second JVM,");
            }
        } catch (Outcome.Halting e) {
            // The original classes ran this operation without an error, so the reloading caused it. For example, only
            // one class loader can load a native library.
        }
    }

    private void addFinding(String finding) {
        if (findings.size() < FINDINGS_MAX && !findings.contains(finding)) {
            findings.add(finding);
        }
    }

    /** Compares two executions of an operation on the same state. */
    void compare(Operation operation, Outcome first, String where, Outcome other, String elsewhere) {
        if (!hasDiverged && !first.equals(other)) {
            hasDiverged = true;
            String call = operation.client() == FiredTimer.CLIENT
                    ? "the timer " + ValueText.of(operation.payload())
                    : "the operation " + ValueText.of(operation.payload()) + " of client " + operation.client();
            addFinding(call + " at sequence number " + operation.seq() + " has two outcomes: " + where + " "
                    + first.describeDifference(other) + "; " + elsewhere + " " + other.describeDifference(first));
        }
    }

    /** Identifies an operation in the log. */
    static Bytes position(Bytes wrapped, Operation operation) {
        return Bytes.utf8(operation.seq() + " " + operation.timeMillis() + " " + operation.client() + " ")
                .concat(operation.position())
                .concat(wrapped);
    }

    /** Compares an outcome with that of the first replica that executed the operation at this log position. */
    void compareWithFirstOutcome(Bytes wrapped, Operation operation, Outcome outcome, String where) {
        Observation before = firstOutcomes.putIfAbsent(position(wrapped, operation), new Observation(where, outcome));
        if (before != null) {
            compare(operation, before.outcome, before.source, outcome, where);
        }
    }
}
