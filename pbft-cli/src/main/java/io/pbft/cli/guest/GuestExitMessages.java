package io.pbft.cli.guest;

import io.pbft.guest.wire.GuestStatus;
import io.pbft.guest.wire.GuestStatus.CallCount;
import io.pbft.support.text.TerminalText;
import java.util.List;
import java.util.stream.Collectors;

/** Describes why a guest's program ended. The replicas' own text is replicated state, so it is reworded here. */
final class GuestExitMessages {
    /** The system call behind {@code fork}. It counts as unsupported only if it does not create a thread. */
    private static final int CLONE_SYSCALL = 220;

    private GuestExitMessages() {}

    /** Returns the reason for the last exit as a sentence, or an empty string if the program has not ended. */
    static String exitReason(GuestStatus status) {
        String reason = TerminalText.escapeLine(status.lastExit().replaceFirst("^status \\d+: ", ""));
        if (reason.isEmpty() || reason.endsWith(".")) {
            return reason;
        }
        return Character.toUpperCase(reason.charAt(0)) + reason.substring(1) + ".";
    }

    /** Lists the riscv64 system call numbers with their counts. */
    static String formatCallCounts(List<CallCount> calls) {
        return calls.stream()
                .map(call -> "number " + call.number() + " (" + call.count() + "x)")
                .collect(Collectors.joining(", "));
    }

    /** Returns sentences, each after a space, about the unsupported calls that were made since {@code earlier}. */
    static String describeNewUnsupportedCalls(List<CallCount> earlier, GuestStatus status) {
        List<CallCount> unsupported = status.unsupportedCalls().stream()
                .map(call -> new CallCount(call.number(), call.count() - callCount(earlier, call.number())))
                .filter(call -> call.count() > 0)
                .toList();
        return (unsupported.isEmpty()
                        ? ""
                        : " It made unsupported system calls: " + formatCallCounts(unsupported) + ".")
                + (callCount(unsupported, CLONE_SYSCALL) == 0
                        ? ""
                        : " A guest cannot fork, so the program must run in the foreground as one process.");
    }

    private static long callCount(List<CallCount> calls, int number) {
        return calls.stream()
                .filter(call -> call.number() == number)
                .mapToLong(CallCount::count)
                .sum();
    }
}
