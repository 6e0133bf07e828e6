package io.pbft.simulator.linear;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether the history of one object is linearizable. It is if every operation can be assigned a point between
 * its invocation and its return, such that running the model in that order produces the observed results.
 *
 * <p>The search follows Wing and Gong ("Testing and verifying concurrent objects", JPDC 1993). It tries any operation
 * that was invoked before the first pending return, continues from there, and backtracks on failure. Lowe's cache
 * ("Testing for linearizability", 2017) makes this feasible by visiting each pair of completed operations and state
 * only once. Calls and returns are stored in a doubly linked list, so removing or restoring an operation updates four
 * references.
 *
 * <p>The problem is NP-complete (Gibbons and Korach, 1997), so the search has a step limit. A history of several
 * objects is linearizable if and only if the history of each object is (Herlihy and Wing, 1990, theorem 1), so callers
 * split it first.
 *
 * <p>An operation without a reply returns at the end of time and does not need a linearization point.
 */
public final class Linearizability {
    /** The result of the search. */
    public enum Verdict {
        LINEARIZABLE,
        NOT_LINEARIZABLE,
        /** The search reached its step limit. */
        UNKNOWN
    }

    private Linearizability() {}

    /** Checks {@code history}, trying at most {@code stepsMax} operations. */
    public static <S, I, O> Verdict check(
            SequentialModel<S, I, O> model, List<HistoryEntry<I, O>> history, long stepsMax) {
        return new Search<>(model, history).run(stepsMax);
    }

    /** A call or a return in the list of events; a return has no {@code matchingReturn}. */
    private static final class CallOrReturnNode {
        final int operationIndex;
        final @Nullable CallOrReturnNode matchingReturn;

        @Nullable
        CallOrReturnNode previous;

        @Nullable
        CallOrReturnNode next;

        CallOrReturnNode(int operationIndex, @Nullable CallOrReturnNode matchingReturn) {
            this.operationIndex = operationIndex;
            this.matchingReturn = matchingReturn;
        }
    }

    private record SearchState<S>(BitSet linearizedOperations, S state) {}

    private record BacktrackFrame<S>(CallOrReturnNode call, S stateBefore) {}

    private static final class Search<S, I, O> {
        private final SequentialModel<S, I, O> model;
        private final List<HistoryEntry<I, O>> history;
        private final CallOrReturnNode head = new CallOrReturnNode(-1, null);
        private int returnsLeft;

        Search(SequentialModel<S, I, O> model, List<HistoryEntry<I, O>> history) {
            this.model = model;
            this.history = history;
            buildEventList();
        }

        private record TimedEvent(long time, boolean isReturn, int operation) {}

        private void buildEventList() {
            List<TimedEvent> points = new ArrayList<>();
            for (int i = 0; i < history.size(); i++) {
                HistoryEntry<I, O> entry = history.get(i);
                points.add(new TimedEvent(entry.invokedAt(), false, i));
                points.add(new TimedEvent(entry.returnedAt(), true, i));
                returnsLeft += entry.returnedAt() == HistoryEntry.NEVER ? 0 : 1;
            }
            // At equal times, sort calls first. The operations then count as concurrent, which avoids false alarms.
            points.sort(Comparator.comparingLong(TimedEvent::time)
                    .thenComparing(TimedEvent::isReturn)
                    .thenComparingInt(TimedEvent::operation));
            CallOrReturnNode[] returns = new CallOrReturnNode[history.size()];
            for (int i = 0; i < returns.length; i++) {
                returns[i] = new CallOrReturnNode(i, null);
            }
            CallOrReturnNode last = head;
            for (TimedEvent point : points) {
                CallOrReturnNode node = point.isReturn
                        ? returns[point.operation]
                        : new CallOrReturnNode(point.operation, returns[point.operation]);
                last.next = node;
                node.previous = last;
                last = node;
            }
        }

        Verdict run(long stepsMax) {
            Set<SearchState<S>> tried = new HashSet<>();
            List<BacktrackFrame<S>> stack = new ArrayList<>();
            BitSet done = new BitSet(history.size());
            S state = model.initialState();
            CallOrReturnNode at = head.next;
            long steps = 0;
            while (returnsLeft > 0) {
                if (at != null && at.matchingReturn != null) {
                    if (++steps > stepsMax) {
                        return Verdict.UNKNOWN;
                    }
                    HistoryEntry<I, O> entry = history.get(at.operationIndex);
                    Optional<S> after = model.apply(state, entry.input(), entry.output());
                    if (after.isPresent() && markVisited(tried, done, at.operationIndex, after.get())) {
                        stack.add(new BacktrackFrame<>(at, state));
                        state = after.get();
                        done.set(at.operationIndex);
                        removeOperation(at);
                        at = head.next;
                    } else {
                        at = at.next;
                    }
                    continue;
                }
                if (stack.isEmpty()) {
                    return Verdict.NOT_LINEARIZABLE;
                }
                BacktrackFrame<S> frame = stack.remove(stack.size() - 1);
                state = frame.stateBefore;
                done.clear(frame.call.operationIndex);
                restoreOperation(frame.call);
                at = frame.call.next;
            }
            return Verdict.LINEARIZABLE;
        }

        private boolean markVisited(Set<SearchState<S>> tried, BitSet done, int operation, S state) {
            BitSet next = (BitSet) done.clone();
            next.set(operation);
            return tried.add(new SearchState<>(next, state));
        }

        private void removeOperation(CallOrReturnNode call) {
            unlink(call);
            unlink(Objects.requireNonNull(call.matchingReturn));
            returnsLeft -= history.get(call.operationIndex).returnedAt() == HistoryEntry.NEVER ? 0 : 1;
        }

        private void restoreOperation(CallOrReturnNode call) {
            relink(Objects.requireNonNull(call.matchingReturn));
            relink(call);
            returnsLeft += history.get(call.operationIndex).returnedAt() == HistoryEntry.NEVER ? 0 : 1;
        }

        private static void unlink(CallOrReturnNode node) {
            Objects.requireNonNull(node.previous).next = node.next;
            if (node.next != null) {
                node.next.previous = node.previous;
            }
        }

        private static void relink(CallOrReturnNode node) {
            Objects.requireNonNull(node.previous).next = node;
            if (node.next != null) {
                node.next.previous = node;
            }
        }
    }
}
