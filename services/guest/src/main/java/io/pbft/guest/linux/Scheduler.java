package io.pbft.guest.linux;

import static io.pbft.guest.linux.Errno.EAGAIN;
import static io.pbft.guest.linux.Errno.EINVAL;
import static io.pbft.guest.linux.Errno.ETIMEDOUT;
import static io.pbft.guest.linux.Errno.require;

import io.pbft.guest.cpu.Fault;
import io.pbft.guest.cpu.Hart;
import io.pbft.guest.cpu.Trap;
import io.pbft.guest.linux.Task.Wait;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Runs threads round-robin on one CPU, and implements the calls that create, suspend and wake them. */
final class Scheduler {
    static final int THREADS_MAX = 256;
    private static final int TIME_SLICE = 100_000;
    private static final int THREAD_ID_MAX = 1 << 22;
    /** CLONE_VM, CLONE_FS, CLONE_FILES, CLONE_SIGHAND and CLONE_THREAD. */
    private static final int CLONE_AS_THREAD = 0x10f00;

    private static final int CLONE_SETTLS = 0x80000;
    private static final int CLONE_PARENT_SETTID = 0x100000;
    private static final int CLONE_CHILD_CLEARTID = 0x200000;
    private static final int CLONE_CHILD_SETTID = 0x1000000;

    /** The threads in order of creation. */
    final List<Task> tasks = new ArrayList<>();

    private final Kernel kernel;
    private int currentTaskIndex;
    private long sliceLeft;
    private int lastThreadId;
    /** No deadline is earlier than this time. */
    private long earliestDeadline;
    /** The cost by which earlier runs exceeded their budget. It keeps expensive calls within the budget on average. */
    private long budgetOverrun;

    Scheduler(Kernel kernel) {
        this.kernel = kernel;
    }

    void startMain(Task main) {
        main.id = Kernel.PROCESS_ID;
        lastThreadId = main.id;
        tasks.add(main);
    }

    long run(long budget) {
        long used = budgetOverrun + kernel.advanceClockByCost();
        while (used < budget && kernel.exit == null) {
            if (kernel.nowNanos >= earliestDeadline) {
                expireDeadlines();
            }
            Task task = pickTask();
            if (task == null) {
                break;
            }
            // Prefer to end a slice at a system call, because a preempted thread resumes in the interpreter.
            step(task, Math.min(TIME_SLICE, budget - used));
            earliestDeadline = Math.min(earliestDeadline, task.deadline);
            long cost = kernel.advanceClockByCost();
            used += cost;
            sliceLeft -= cost;
        }
        budgetOverrun = kernel.exit == null ? Math.max(0, used - budget) : 0;
        return Math.min(used, budget);
    }

    private @Nullable Task pickTask() {
        if (sliceLeft > 0 && currentTaskIndex < tasks.size() && tasks.get(currentTaskIndex).waitKind == Wait.NONE) {
            return tasks.get(currentTaskIndex);
        }
        for (int i = 1; i <= tasks.size(); i++) {
            int index = (currentTaskIndex + i) % tasks.size();
            if (tasks.get(index).waitKind == Wait.NONE) {
                kernel.charge(i);
                currentTaskIndex = index;
                sliceLeft = TIME_SLICE;
                return tasks.get(index);
            }
        }
        return null;
    }

    private void step(Task task, long budget) {
        if (task.blocked) {
            kernel.systemCalls.execute(task);
        } else if (!kernel.signals.deliverPending(task)) {
            Trap trap = kernel.processor.run(task.hart, kernel.addressSpace.memory, budget, kernel.nowNanos);
            kernel.charge(kernel.processor.executedInstructions() + 1);
            switch (trap) {
                case PREEMPTED -> {}
                case SYSTEM_CALL -> kernel.systemCalls.execute(task);
                case OUT_OF_MEMORY -> kernel.terminateOutOfMemory();
                default -> kernel.signals.deliverFault(task, trap, kernel.processor.trapAddress());
            }
        }
    }

    private void expireDeadlines() {
        kernel.signals.expireTimer();
        kernel.charge(tasks.size());
        for (Task task : tasks) {
            if (task.deadline <= kernel.nowNanos) {
                task.waitKind = Wait.NONE;
            }
        }
        earliestDeadline = nextDeadline();
    }

    /** Makes the scheduler check all deadlines again, after a change to one that is not the current thread's. */
    void onDeadlineChanged() {
        earliestDeadline = 0;
    }

    long nextDeadline() {
        long deadline = kernel.signals.timerDeadline();
        for (Task task : tasks) {
            deadline = Math.min(deadline, task.deadline);
        }
        return deadline;
    }

    boolean isRunnable() {
        return (budgetOverrun > 0 && kernel.exit == null)
                || nextDeadline() <= kernel.nowNanos
                || tasks.stream().anyMatch(task -> task.waitKind == Wait.NONE);
    }

    void wakeWaitersOf(OpenFile file) {
        kernel.charge(tasks.size());
        for (Task task : tasks) {
            if (task.waitKind == Wait.ANY_FILE || (task.waitKind == Wait.FILE && task.waitKey == file.id)) {
                task.waitKind = Wait.NONE;
            }
        }
    }

    @Nullable
    Task find(int id) {
        kernel.charge(tasks.size());
        return tasks.stream().filter(task -> task.id == id).findFirst().orElse(null);
    }

    long endSlice() {
        sliceLeft = 0;
        return 0;
    }

    static boolean createsThread(long cloneFlags) {
        return (cloneFlags & CLONE_AS_THREAD) == CLONE_AS_THREAD;
    }

    long createThread(Task parent, long flags, long stack, long parentId, long tls, long childId) {
        require(tasks.size() < THREADS_MAX, EAGAIN);
        kernel.charge(1000);
        do {
            lastThreadId = lastThreadId == THREAD_ID_MAX ? Kernel.PROCESS_ID + 1 : lastThreadId + 1;
        } while (find(lastThreadId) != null);
        Task child = new Task();
        child.id = lastThreadId;
        child.name = parent.name;
        child.setSignalMask(parent.signalMask);
        child.hart = parent.hart.copy();
        child.hart.set(Hart.A0, 0);
        if (stack != 0) {
            child.hart.set(Hart.SP, stack);
        }
        if ((flags & CLONE_SETTLS) != 0) {
            child.hart.set(Hart.TP, tls);
        }
        if ((flags & CLONE_PARENT_SETTID) != 0) {
            kernel.addressSpace.memory.writeInt(parentId, child.id);
        }
        if ((flags & CLONE_CHILD_SETTID) != 0) {
            kernel.addressSpace.memory.writeInt(childId, child.id);
        }
        child.exitFutex = (flags & CLONE_CHILD_CLEARTID) != 0 ? childId : 0;
        tasks.add(child);
        return child.id;
    }

    long setExitFutex(Task task, long address) {
        task.exitFutex = address;
        return task.id;
    }

    long exitThread(Task task, int status) {
        tasks.remove(task);
        if (tasks.isEmpty()) {
            return exitProcess(status);
        }
        try {
            kernel.addressSpace.memory.writeInt(task.exitFutex, 0);
            return wakeFutex(task.exitFutex, 1, -1);
        } catch (Fault e) {
            // Linux also ignores an invalid address here.
            return 0;
        }
    }

    long exitProcess(int status) {
        kernel.terminate(status & 0xff, "The program exited with status " + (status & 0xff) + ".");
        return 0;
    }

    long sleep(Task task, boolean absolute, long time, long remaining) {
        long duration = kernel.addressSpace.readTimespec(time) - (absolute ? kernel.nowNanos : 0);
        if (task.armAndCheckDeadline(kernel.nowNanos, duration)) {
            return 0;
        }
        if (!absolute && remaining != 0 && kernel.signals.nextDeliverable(task) != 0) {
            kernel.addressSpace.writeTime(remaining, task.deadline - kernel.nowNanos, 1);
        }
        return task.block(Wait.SLEEP, 0, false);
    }

    long futex(Task task, long address, int operation, int value, long timeout, long address2, int value3) {
        require((address & 3) == 0, EINVAL);
        // The private and real-time flags make no difference with one process and one clock.
        return switch (operation & 0x7f) {
            case 0 -> awaitFutex(task, address, value, kernel.addressSpace.readTimeout(timeout), -1);
            case 1 -> wakeFutex(address, value, -1);
            case 3 -> requeueFutex(address, value, address2, (int) timeout);
            case 4 ->
                kernel.addressSpace.memory.readInt(address) != value3
                        ? -EAGAIN
                        : requeueFutex(address, value, address2, (int) timeout);
            case 9 -> {
                long duration =
                        timeout == 0 ? Task.NO_DEADLINE : kernel.addressSpace.readTimespec(timeout) - kernel.nowNanos;
                yield awaitFutex(task, address, value, duration, value3);
            }
            case 10 -> wakeFutex(address, value, value3);
            default -> kernel.countUnsupportedCall(task.hart.get(Hart.A7));
        };
    }

    private long awaitFutex(Task task, long address, int expected, long duration, int bits) {
        require(bits != 0, EINVAL);
        if (kernel.addressSpace.memory.readInt(address) != expected) {
            return -EAGAIN;
        }
        if (task.armAndCheckDeadline(kernel.nowNanos, duration)) {
            return -ETIMEDOUT;
        }
        task.futexBits = bits;
        task.waitingSince = kernel.nowNanos;
        return task.block(Wait.FUTEX, address, duration == Task.NO_DEADLINE);
    }

    private long wakeFutex(long address, int count, int bits) {
        require(bits != 0, EINVAL);
        List<Task> waiters = futexWaiters(address, bits, Math.max(count, 1));
        waiters.forEach(waiter -> waiter.completeSystemCall(0));
        return waiters.size();
    }

    private long requeueFutex(long address, int wakeCount, long target, int moveCount) {
        require(wakeCount >= 0 && moveCount >= 0, EINVAL);
        long woken = wakeCount == 0 ? 0 : wakeFutex(address, wakeCount, -1);
        List<Task> waiters = futexWaiters(address, -1, moveCount);
        waiters.forEach(waiter -> waiter.waitKey = target);
        return woken + waiters.size();
    }

    private List<Task> futexWaiters(long address, int bits, int max) {
        List<Task> waiters = new ArrayList<>();
        for (Task task : tasks) {
            if (task.waitKind == Wait.FUTEX && task.waitKey == address && (task.futexBits & bits) != 0) {
                waiters.add(task);
            }
        }
        kernel.charge(tasks.size() + 20L * waiters.size());
        waiters.sort(Comparator.comparingLong(task -> task.waitingSince));
        return waiters.subList(0, Math.min(max, waiters.size()));
    }

    void encodeOrDecode(StateCodec coder) {
        currentTaskIndex = coder.int32(currentTaskIndex);
        sliceLeft = coder.int64(sliceLeft);
        lastThreadId = coder.int32(lastThreadId);
        earliestDeadline = coder.int64(earliestDeadline);
        budgetOverrun = coder.int64(budgetOverrun);
        coder.collection(tasks, new Task(), task -> (coder.decoding ? new Task() : task).encodeOrDecode(coder));
    }
}
