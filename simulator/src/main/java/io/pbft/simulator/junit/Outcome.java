package io.pbft.simulator.junit;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.check.MachineErrors;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.host.limits.ClusterRules;
import io.pbft.replica.host.limits.HostContext;
import io.pbft.replica.host.timer.StateWithTimers;
import io.pbft.replica.host.timer.TimerSchedule;
import io.pbft.replica.limits.LimitExceededException;
import io.pbft.replica.outcome.ValueText;
import io.pbft.replica.service.Permissions;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The effects of one execution of an operation, which must be identical on all replicas.
 *
 * @param failure the failure text that the client receives, or empty on success
 * @param writes the new value of each changed key; empty for a failure
 * @param events the key and body of each emitted event, in order; none for a failure
 * @param exceedsLimit whether the operation failed because of its work or the size of its result
 */
record Outcome(
        Bytes result,
        Optional<String> failure,
        SortedMap<Bytes, Optional<Bytes>> writes,
        List<StateView.Entry> events,
        boolean exceedsLimit) {
    /** Keeps the failure text short enough that a replica does not truncate it. */
    private static final int FAILURE_CHARS_MAX = 200;

    /** Reports that an operation threw an {@link Error}, such as a stack overflow, which halts a replica. */
    static final class Halting extends Error {
        private static final long serialVersionUID = 1;

        Halting(Operation operation, Error cause) {
            super(
                    "the operation " + ValueText.of(operation.payload()) + " of client " + operation.client()
                            + " at sequence number " + operation.seq() + " ends in " + cause
                            + ": a replica halts for that",
                    cause);
        }
    }

    /** Reports an oversized result with the same text as a replica. */
    private static final class TooLong extends RuntimeException {
        private static final long serialVersionUID = 1;

        TooLong(int bytes) {
            super("a result has at most " + Limits.RESULT_BYTES_MAX + " bytes, this operation's has " + bytes);
        }
    }

    static Outcome ofApply(StateMachine machine, Operation operation, State state) {
        return of(
                operation,
                state,
                overlay -> Permissions.enforce(machine, operation).apply(operation, overlay));
    }

    /**
     * Activates a version. The result is the active version as text.
     *
     * @param operation describes the activation in messages
     */
    static Outcome ofActivation(
            StateMachine machine, String service, int from, int to, Operation operation, State state) {
        return of(operation, state, overlay -> {
            int active = VersionedService.find(machine, service).activation().activate(from, to, overlay);
            return Bytes.utf8(Integer.toString(active));
        });
    }

    /** Includes the entries of timers, so that a change of a timer is buffered and compared like any other write. */
    private static State whole(State state) {
        return state instanceof StateWithTimers visible ? visible.timers().state() : state;
    }

    static Outcome of(Operation operation, State state, Function<State, Bytes> call) {
        BufferedState overlay = new BufferedState(whole(state));
        State seen = state.timers() instanceof TimerSchedule timers
                ? new StateWithTimers(overlay, timers.earliestMillis(), timers.payer(), timers.onChange())
                : overlay;
        try {
            Bytes result = requireWithinSizeLimit(withNewestRules(() -> call.apply(seen)));
            return new Outcome(result, Optional.empty(), overlay.changes(), overlay.events(), false);
        } catch (Exception e) {
            return failed(operation, e);
        } catch (Error e) {
            throw new Halting(operation, e);
        }
    }

    /** Gives the replicas and the final replay, which knows no feature level, the same rule for permissions. */
    private static Bytes withNewestRules(Supplier<Bytes> call) {
        return HostContext.runWith(ClusterRules.DEFAULT, call);
    }

    static Outcome ofQuery(StateMachine machine, Operation operation, StateView state) {
        try {
            return new Outcome(
                    requireWithinSizeLimit(withNewestRules(
                            () -> Permissions.enforce(machine, operation).query(operation, state))),
                    Optional.empty(),
                    new TreeMap<>(),
                    List.of(),
                    false);
        } catch (Exception e) {
            return failed(operation, e);
        } catch (Error e) {
            throw new Halting(operation, e);
        }
    }

    private static Outcome failed(Operation operation, Exception e) {
        try {
            MachineErrors.rethrow(e);
        } catch (VirtualMachineError wrapped) {
            throw new Halting(operation, wrapped);
        }
        return new Outcome(
                Bytes.EMPTY,
                Optional.of(failureText(e)),
                new TreeMap<>(),
                List.of(),
                e instanceof TooLong || e instanceof LimitExceededException);
    }

    /** Fails an operation whose result is too large, and so discards its writes as a replica would. */
    private static Bytes requireWithinSizeLimit(Bytes result) {
        if (result.size() > Limits.RESULT_BYTES_MAX) {
            throw new TooLong(result.size());
        }
        return result;
    }

    /** Returns the size in bytes of the result or the failure text. */
    int replyBytes() {
        return failure.map(text -> Bytes.utf8(text).size()).orElse(result.size());
    }

    /** Formats an exception as a replica does. Most JDK exceptions contribute only their class name. */
    private static String failureText(Exception e) {
        Class<?> kind = e.getClass();
        boolean hasOwnMessage = !kind.getName().startsWith("java")
                || kind == IllegalArgumentException.class
                || kind == IllegalStateException.class;
        String message = hasOwnMessage && e.getMessage() != null ? e.getMessage() : "";
        String text = message.isEmpty() ? kind.getName() : message;
        return text.codePoints()
                .limit(FAILURE_CHARS_MAX)
                .collect(StringBuilder::new, StringBuilder::appendCodePoint, StringBuilder::append)
                .toString();
    }

    void applyWritesTo(State target) {
        State state = whole(target);
        writes.forEach((key, value) -> value.ifPresentOrElse(bytes -> state.put(key, bytes), () -> state.delete(key)));
    }

    /** Returns the result, or throws an exception that makes the replica reply with the failure. */
    Bytes resultOrThrow() {
        if (failure.isPresent()) {
            throw new IllegalStateException(failure.get());
        }
        return result;
    }

    /** Describes the first effect that differs from those of another outcome. */
    String describeDifference(Outcome other) {
        if (failure.isPresent() || other.failure.isPresent() || !result.equals(other.result)) {
            return failure.map(reason -> "failed: " + reason)
                    .orElseGet(() -> "answered " + ValueText.atDifference(result, other.result));
        }
        Bytes key = Stream.concat(writes.keySet().stream(), other.writes.keySet().stream())
                .filter(written -> !Objects.equals(writes.get(written), other.writes.get(written)))
                .min(Bytes::compareTo)
                .orElse(null);
        if (key == null) {
            return describeEvent(other.events);
        }
        Bytes otherValue = other.writes.getOrDefault(key, Optional.empty()).orElse(Bytes.EMPTY);
        String action = writes.getOrDefault(key, Optional.empty())
                .map(value -> "stored " + ValueText.atDifference(value, otherValue) + " under")
                .orElse(writes.containsKey(key) ? "deleted" : "did not write");
        return action + " the key " + ValueText.of(key);
    }

    private String describeEvent(List<StateView.Entry> others) {
        int index = Arrays.mismatch(events.toArray(), others.toArray());
        if (index == events.size()) {
            return "emitted no further event";
        }
        Bytes otherBody = index < others.size() ? others.get(index).value() : Bytes.EMPTY;
        return "emitted " + ValueText.of(events.get(index).key()) + ": "
                + ValueText.atDifference(events.get(index).value(), otherBody);
    }
}
