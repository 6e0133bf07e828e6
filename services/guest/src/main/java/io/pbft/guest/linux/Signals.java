package io.pbft.guest.linux;

import static io.pbft.guest.linux.Errno.EAGAIN;
import static io.pbft.guest.linux.Errno.EINTR;
import static io.pbft.guest.linux.Errno.EINVAL;
import static io.pbft.guest.linux.Errno.ENOMEM;
import static io.pbft.guest.linux.Errno.EPERM;
import static io.pbft.guest.linux.Errno.ESRCH;
import static io.pbft.guest.linux.Errno.require;

import io.pbft.guest.cpu.Fault;
import io.pbft.guest.cpu.Hart;
import io.pbft.guest.cpu.Trap;
import io.pbft.guest.linux.Task.Wait;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** Signal handlers, masks, delivery and the interval timer. Real-time signals are merged like standard ones, not queued. */
final class Signals {
    static final int SIGPIPE = 13;
    private static final int SIGILL = 4;
    private static final int SIGTRAP = 5;
    private static final int SIGBUS = 7;
    private static final int SIGSEGV = 11;
    private static final int SIGALRM = 14;
    private static final int SIGSTOP = 19;
    private static final int SIGNAL_COUNT = 64;
    private static final long UNBLOCKABLE = bit(Guest.SIGKILL) | bit(SIGSTOP);
    /** SIGCHLD to SIGURG, and SIGWINCH. They include the stop signals, because nothing could continue the process. */
    private static final long IGNORED_BY_DEFAULT = (bit(24) - bit(17)) | bit(28);

    private static final long SIG_DFL = 0;
    private static final long SIG_IGN = 1;
    private static final long SA_ONSTACK = 0x08000000L;
    private static final long SA_RESTART = 0x10000000L;
    private static final long SA_NODEFER = 0x40000000L;
    private static final long SA_RESETHAND = 0x80000000L;
    private static final int SS_ONSTACK = 1;
    private static final int SS_DISABLE = 2;
    private static final int SI_TKILL = -6;

    // The layout of a signal frame, which is a siginfo_t followed by a ucontext_t.
    private static final int INFO_BYTES = 128;
    private static final int FRAME_STACK = INFO_BYTES + 16;
    private static final int FRAME_MASK = INFO_BYTES + 40;
    private static final int FRAME_REGISTERS = INFO_BYTES + 176;
    private static final int FRAME_FLOATS = FRAME_REGISTERS + 256;
    private static final int FRAME_BYTES = FRAME_FLOATS + 528;

    private final Kernel kernel;
    private final long[] handlers = new long[SIGNAL_COUNT + 1];
    private final long[] flags = new long[SIGNAL_COUNT + 1];
    private final long[] masks = new long[SIGNAL_COUNT + 1];
    /** Signals for the process that every thread blocked when they were sent. */
    private long pendingForProcess;

    private long timerDeadline = Task.NO_DEADLINE;
    private long timerInterval;

    Signals(Kernel kernel) {
        this.kernel = kernel;
    }

    void reset() {
        Arrays.fill(handlers, SIG_DFL);
        Arrays.fill(flags, 0);
        Arrays.fill(masks, 0);
        pendingForProcess = 0;
        timerDeadline = Task.NO_DEADLINE;
        timerInterval = 0;
    }

    private static long bit(int signal) {
        return 1L << (signal - 1);
    }

    static boolean isValid(int signal) {
        return signal >= 1 && signal <= SIGNAL_COUNT;
    }

    void sendToProcess(int signal) {
        if (signal == Guest.SIGKILL) {
            terminate(signal, "");
        }
        kernel.charge(kernel.scheduler.tasks.size());
        for (Task task : kernel.scheduler.tasks) {
            if ((task.signalMask & bit(signal)) == 0) {
                sendToThread(task, signal);
                return;
            }
        }
        pendingForProcess |= bit(signal);
        // One of the threads may be in sigtimedwait.
        kernel.scheduler.tasks.forEach(task -> task.waitKind = Wait.NONE);
    }

    void sendToThread(Task task, int signal) {
        task.pendingSignals |= bit(signal);
        task.waitKind = Wait.NONE;
    }

    /** Returns the signal that the thread must handle next, or 0. Discards ignored signals. */
    int nextDeliverable(Task task) {
        for (long set = (task.pendingSignals | pendingForProcess) & ~task.signalMask; set != 0; set &= set - 1) {
            int signal = Long.numberOfTrailingZeros(set) + 1;
            if (!isIgnored(signal)) {
                return signal;
            }
            removePending(task, signal);
        }
        return 0;
    }

    private boolean isIgnored(int signal) {
        return handlers[signal] == SIG_IGN || (handlers[signal] == SIG_DFL && (IGNORED_BY_DEFAULT & bit(signal)) != 0);
    }

    /** Removes a pending signal, and returns its {@code si_code}. */
    private int removePending(Task task, int signal) {
        int code = (task.directedSignals & bit(signal)) != 0 ? SI_TKILL : 0;
        if ((task.pendingSignals & bit(signal)) == 0) {
            pendingForProcess &= ~bit(signal);
        }
        task.pendingSignals &= ~bit(signal);
        task.directedSignals &= ~bit(signal);
        return code;
    }

    /** Delivers one pending signal, and returns whether there was one. */
    boolean deliverPending(Task task) {
        int signal = nextDeliverable(task);
        if (signal != 0) {
            deliver(task, signal, senderInfo(signal, removePending(task, signal)), "");
        }
        return signal != 0;
    }

    /** Ends or restarts the blocked system call of a thread if a signal is pending. */
    void interruptSystemCall(Task task) {
        int signal = nextDeliverable(task);
        if (signal == 0) {
            return;
        }
        if (task.transferredBytes == 0 && task.restartable && (flags[signal] & SA_RESTART) != 0) {
            task.hart.setPc(task.hart.pc() - 4);
            task.completeSystemCall(task.systemCallArgument(0));
        } else {
            task.completeSystemCall(task.transferredBytes > 0 ? task.transferredBytes : -EINTR);
        }
        deliverPending(task);
    }

    void deliverFault(Task task, Trap trap, long address) {
        // A fault is a Java exception, which may have unwound dozens of translated calls.
        kernel.charge(4_000);
        int signal = switch (trap) {
            case BREAKPOINT -> SIGTRAP;
            case ILLEGAL_INSTRUCTION -> SIGILL;
            case MISALIGNED -> SIGBUS;
            default -> SIGSEGV;
        };
        if (handlers[signal] == SIG_IGN || (task.signalMask & bit(signal)) != 0) {
            handlers[signal] = SIG_DFL;
        }
        ByteBuffer info = newSiginfo(signal, trap == Trap.FORBIDDEN ? 2 : 1).putLong(16, address);
        deliver(task, signal, info, " at instruction 0x" + Long.toHexString(task.hart.pc()));
    }

    private static ByteBuffer newSiginfo(int signal, int code) {
        return AddressSpace.allocateStruct(INFO_BYTES).putInt(0, signal).putInt(8, code);
    }

    private static ByteBuffer senderInfo(int signal, int code) {
        return newSiginfo(signal, code).putInt(16, Kernel.PROCESS_ID).putInt(20, Kernel.USER_ID);
    }

    private void deliver(Task task, int signal, ByteBuffer info, String location) {
        if (handlers[signal] == SIG_DFL) {
            terminate(signal, location);
            return;
        }
        kernel.charge(500);
        Hart hart = task.hart;
        boolean switchStack = (flags[signal] & SA_ONSTACK) != 0 && altStackFlags(task) == 0;
        long address =
                ((switchStack ? task.signalStack + task.signalStackSize : hart.get(Hart.SP)) - FRAME_BYTES) & -16;
        ByteBuffer frame = AddressSpace.allocateStruct(FRAME_BYTES).put(info);
        frame.position(FRAME_STACK)
                .putLong(task.signalStack)
                .putLong(altStackFlags(task))
                .putLong(task.signalStackSize);
        frame.putLong(FRAME_MASK, task.savedSignalMask).putInt(FRAME_FLOATS + 256, hart.fcsr());
        for (int i = 0; i < 32; i++) {
            frame.putLong(FRAME_REGISTERS + 8 * i, i == 0 ? hart.pc() : hart.get(i));
            frame.putLong(FRAME_FLOATS + 8 * i, hart.getFloatBits(i));
        }
        try {
            kernel.addressSpace.write(address, frame);
        } catch (Fault e) {
            if (e.trap() == Trap.OUT_OF_MEMORY) {
                kernel.terminateOutOfMemory();
            }
            terminate(SIGSEGV, " because a signal frame did not fit on its stack");
            return;
        }
        hart.setPc(handlers[signal]);
        hart.set(Hart.RA, AddressSpace.SIGNAL_TRAMPOLINE);
        hart.set(Hart.SP, address);
        hart.set(Hart.A0, signal);
        hart.set(Hart.A0 + 1, address);
        hart.set(Hart.A0 + 2, address + INFO_BYTES);
        long deferred = (flags[signal] & SA_NODEFER) != 0 ? 0 : bit(signal);
        task.setSignalMask(task.signalMask | masks[signal] | deferred);
        if ((flags[signal] & SA_RESETHAND) != 0) {
            handlers[signal] = SIG_DFL;
        }
    }

    private void terminate(int signal, String detail) {
        kernel.terminate(128 + signal, "The program was terminated by signal " + signal + detail + ".");
    }

    long sigreturn(Task task) {
        Hart hart = task.hart;
        ByteBuffer frame = kernel.addressSpace.readStruct(hart.get(Hart.SP), FRAME_BYTES);
        for (int i = 0; i < 32; i++) {
            hart.set(i, frame.getLong(FRAME_REGISTERS + 8 * i));
            hart.setFloatBits(i, frame.getLong(FRAME_FLOATS + 8 * i));
        }
        hart.setPc(frame.getLong(FRAME_REGISTERS));
        hart.setFcsr(frame.getInt(FRAME_FLOATS + 256));
        task.setSignalMask(frame.getLong(FRAME_MASK) & ~UNBLOCKABLE);
        return hart.get(Hart.A0);
    }

    long kill(int process, int signal) {
        require(signal == 0 || isValid(signal), EINVAL);
        require(process == 0 || Math.abs(process) == Kernel.PROCESS_ID, ESRCH);
        if (signal != 0) {
            sendToProcess(signal);
        }
        return 0;
    }

    long tgkill(int process, int thread, int signal) {
        require(signal == 0 || isValid(signal), EINVAL);
        Task target = kernel.scheduler.find(thread);
        if (target == null || process != Kernel.PROCESS_ID) {
            return -ESRCH;
        }
        if (signal != 0) {
            target.directedSignals |= bit(signal);
            sendToThread(target, signal);
        }
        return 0;
    }

    long sigaction(int signal, long action, long old) {
        require(isValid(signal) && (action == 0 || (bit(signal) & UNBLOCKABLE) == 0), EINVAL);
        long[] previous = {handlers[signal], flags[signal], masks[signal]};
        if (action != 0) {
            ByteBuffer struct = kernel.addressSpace.readStruct(action, 24);
            handlers[signal] = struct.getLong();
            flags[signal] = struct.getLong();
            masks[signal] = struct.getLong() & ~UNBLOCKABLE;
            if (isIgnored(signal)) {
                kernel.charge(kernel.scheduler.tasks.size());
                kernel.scheduler.tasks.forEach(task -> removePending(task, signal));
                pendingForProcess &= ~bit(signal);
            }
        }
        return old == 0 ? 0 : kernel.addressSpace.writeLongs(old, previous);
    }

    long sigprocmask(Task task, int how, long set, long old) {
        long previous = task.signalMask;
        if (set != 0) {
            long requestedSet = readSet(set);
            task.setSignalMask(
                    switch (how) {
                        case 0 -> previous | requestedSet;
                        case 1 -> previous & ~requestedSet;
                        case 2 -> requestedSet;
                        default -> throw new Errno(EINVAL);
                    });
        }
        return old == 0 ? 0 : kernel.addressSpace.writeLongs(old, previous);
    }

    private long readSet(long address) {
        return kernel.addressSpace.memory.readLong(address) & ~UNBLOCKABLE;
    }

    /** Replaces the mask for the duration of the current system call, unless the address is null. */
    void useTemporaryMask(Task task, long set) {
        if (set != 0) {
            task.signalMask = readSet(set);
        }
    }

    long sigpending(Task task, long set) {
        return kernel.addressSpace.writeLongs(set, (task.pendingSignals | pendingForProcess) & task.signalMask);
    }

    long sigsuspend(Task task, long set) {
        task.signalMask = readSet(set);
        return task.block(Wait.SLEEP, 0, false);
    }

    long sigtimedwait(Task task, long set, long info, long timeout) {
        long available = readSet(set) & (task.pendingSignals | pendingForProcess);
        if (available == 0) {
            return task.armAndCheckDeadline(kernel.nowNanos, kernel.addressSpace.readTimeout(timeout))
                    ? -EAGAIN
                    : task.block(Wait.SLEEP, 0, false);
        }
        int signal = Long.numberOfTrailingZeros(available) + 1;
        int code = removePending(task, signal);
        if (info != 0) {
            kernel.addressSpace.write(info, senderInfo(signal, code));
        }
        return signal;
    }

    long sigaltstack(Task task, long stack, long old) {
        long[] previous = {task.signalStack, altStackFlags(task), task.signalStackSize};
        if (stack != 0) {
            ByteBuffer struct = kernel.addressSpace.readStruct(stack, 24);
            boolean disable = struct.getInt(8) == SS_DISABLE;
            require(altStackFlags(task) != SS_ONSTACK, EPERM);
            require(disable || struct.getInt(8) == 0, EINVAL);
            require(disable || struct.getLong(16) >= 2048, ENOMEM);
            task.signalStack = disable ? 0 : struct.getLong(0);
            task.signalStackSize = disable ? 0 : struct.getLong(16);
        }
        return old == 0 ? 0 : kernel.addressSpace.writeLongs(old, previous);
    }

    private static int altStackFlags(Task task) {
        if (task.signalStackSize == 0) {
            return SS_DISABLE;
        }
        long offset = task.hart.get(Hart.SP) - task.signalStack;
        return offset > 0 && offset <= task.signalStackSize ? SS_ONSTACK : 0;
    }

    /** Implements getitimer and setitimer, for {@code ITIMER_REAL} only. */
    long itimer(int which, long value, long old) {
        require(which == 0, EINVAL);
        long interval = timerInterval;
        long remaining = timerDeadline == Task.NO_DEADLINE ? 0 : Math.max(1000, timerDeadline - kernel.nowNanos);
        if (value != 0) {
            long delay = kernel.addressSpace.readTime(value + 16, 1000);
            timerInterval = kernel.addressSpace.readTime(value, 1000);
            timerDeadline = delay == 0 ? Task.NO_DEADLINE : kernel.nowNanos + delay;
            kernel.scheduler.onDeadlineChanged();
        }
        if (old != 0) {
            kernel.addressSpace.writeTime(old, interval, 1000);
            kernel.addressSpace.writeTime(old + 16, remaining, 1000);
        }
        return 0;
    }

    long timerDeadline() {
        return timerDeadline;
    }

    void expireTimer() {
        if (timerDeadline <= kernel.nowNanos) {
            timerDeadline = timerInterval == 0 ? Task.NO_DEADLINE : kernel.nowNanos + timerInterval;
            sendToProcess(SIGALRM);
        }
    }

    void encodeOrDecode(StateCodec coder) {
        coder.int64Array(handlers);
        coder.int64Array(flags);
        coder.int64Array(masks);
        pendingForProcess = coder.int64(pendingForProcess);
        timerDeadline = coder.int64(timerDeadline);
        timerInterval = coder.int64(timerInterval);
    }
}
