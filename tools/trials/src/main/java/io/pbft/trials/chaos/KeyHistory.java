package io.pbft.trials.chaos;

import io.pbft.simulator.linear.HistoryEntry;
import io.pbft.simulator.linear.Linearizability;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * The operations on one key. An operation is recorded before it is sent, and counts as one of unknown outcome until it has a
 * result. The history can therefore be checked at any time. Thread-safe.
 */
final class KeyHistory {
    private static final long STEPS_MAX = 2_000_000;

    private final String key;
    private final List<HistoryEntry<Call, String>> entries = new ArrayList<>();
    private long clock;
    private String lastValue = "";

    KeyHistory(String key) {
        this.key = key;
    }

    String key() {
        return key;
    }

    /** Returns the index to pass to {@link #complete}. */
    synchronized int invoke(int worker, Call call) {
        entries.add(new HistoryEntry<>(worker, call, clock++, Optional.empty(), HistoryEntry.NEVER));
        return entries.size() - 1;
    }

    synchronized void complete(int index, String result) {
        HistoryEntry<Call, String> open = entries.get(index);
        entries.set(
                index, new HistoryEntry<>(open.client(), open.input(), open.invokedAt(), Optional.of(result), clock++));
        lastValue = open.input().isRead() ? result : open.input().value();
    }

    /** Returns a recent value, with which a compare-and-set often succeeds. */
    synchronized String lastValue() {
        return lastValue;
    }

    synchronized int size() {
        return entries.size();
    }

    /** Checks the history, and returns the number of its operations that have a result. */
    synchronized long check() {
        // A read without a result constrains nothing, and would only enlarge the search.
        List<HistoryEntry<Call, String>> relevant = entries.stream()
                .filter(entry -> entry.output().isPresent() || !entry.input().isRead())
                .toList();
        Linearizability.Verdict verdict = Linearizability.check(Call.MODEL, relevant, STEPS_MAX);
        if (verdict != Linearizability.Verdict.LINEARIZABLE) {
            System.err.println(relevant.stream()
                    .map(Object::toString)
                    .collect(Collectors.joining("\n", "The history of " + key + ":\n", "")));
            throw new Violation(
                    Violation.Check.LINEARIZABILITY,
                    "The history of " + key
                            + (verdict == Linearizability.Verdict.UNKNOWN
                                    ? " is too ambiguous to check"
                                    : " is not linearizable"));
        }
        return relevant.stream().filter(entry -> entry.output().isPresent()).count();
    }
}
