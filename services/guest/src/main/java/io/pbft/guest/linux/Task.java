package io.pbft.guest.linux;

import io.pbft.guest.cpu.Hart;

/**
 * A guest thread. A blocked system call keeps its arguments in the registers and runs again when the thread wakes, so no Java
 * stack holds guest state.
 */
final class Task {
    static final long NO_DEADLINE = Long.MAX_VALUE;

    /** The event that wakes a thread. A signal or the deadline wakes it in any case. */
    enum Wait {
        NONE,
        /** A change of the open file whose ID is {@link Task#waitKey}. */
        FILE,
        /** A change of any open file. */
        ANY_FILE,
        /** A wake-up of the futex whose address is {@link Task#waitKey}. */
        FUTEX,
        SLEEP
    }

    int id;
    Hart hart = new Hart();
    byte[] name = new byte[16];
    /** The address of the futex that is cleared when the thread exits. */
    long exitFutex;

    /** Whether the current system call is incomplete. */
    boolean blocked;
    /** Whether the current system call has blocked before. */
    boolean retrying;
    /** Whether {@code SA_RESTART} applies to the blocked call. */
    boolean restartable;

    Wait waitKind = Wait.NONE;
    long waitKey;
    int futexBits;
    long waitingSince;
    long deadline = NO_DEADLINE;
    /** The bytes that the current system call has transferred so far. */
    long transferredBytes;

    long signalMask;
    /** The signal mask to restore after the current system call, which may use a temporary one. */
    long savedSignalMask;

    long pendingSignals;
    /** The pending signals that were sent to this thread instead of the process. */
    long directedSignals;

    long signalStack;
    long signalStackSize;

    long systemCallArgument(int index) {
        return hart.get(Hart.A0 + index);
    }

    /** Leaves the current system call incomplete. Returns a placeholder for its result. */
    long block(Wait wait, long key, boolean restart) {
        blocked = true;
        waitKind = wait;
        waitKey = key;
        restartable = restart;
        return 0;
    }

    /** Sets the deadline of the current system call, unless an earlier attempt has set it. Returns whether it has passed. */
    boolean armAndCheckDeadline(long now, long duration) {
        if (!retrying && duration != NO_DEADLINE) {
            deadline = now + duration;
        }
        return deadline <= now;
    }

    /** Completes the current system call. */
    void completeSystemCall(long result) {
        hart.set(Hart.A0, result);
        blocked = false;
        retrying = false;
        waitKind = Wait.NONE;
        deadline = NO_DEADLINE;
        transferredBytes = 0;
    }

    void setSignalMask(long mask) {
        signalMask = mask;
        savedSignalMask = mask;
    }

    Task encodeOrDecode(StateCodec coder) {
        id = coder.int32(id);
        hart = Hart.restore(coder.bytes(hart.save()));
        name = coder.bytes(name);
        exitFutex = coder.int64(exitFutex);
        blocked = coder.bool(blocked);
        retrying = coder.bool(retrying);
        restartable = coder.bool(restartable);
        waitKind = coder.enumValue(waitKind);
        waitKey = coder.int64(waitKey);
        futexBits = coder.int32(futexBits);
        waitingSince = coder.int64(waitingSince);
        deadline = coder.int64(deadline);
        transferredBytes = coder.int64(transferredBytes);
        signalMask = coder.int64(signalMask);
        savedSignalMask = coder.int64(savedSignalMask);
        pendingSignals = coder.int64(pendingSignals);
        directedSignals = coder.int64(directedSignals);
        signalStack = coder.int64(signalStack);
        signalStackSize = coder.int64(signalStackSize);
        return this;
    }
}
