package io.pbft.guest.linux;

import static io.pbft.guest.linux.Errno.EINVAL;
import static io.pbft.guest.linux.Errno.require;
import static io.pbft.guest.linux.OpenFile.ERR;
import static io.pbft.guest.linux.OpenFile.HUP;
import static io.pbft.guest.linux.OpenFile.IN;
import static io.pbft.guest.linux.OpenFile.OUT;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.BitSet;

/** The calls that wait for several descriptors: poll, select and epoll. */
final class Polling {
    private static final int POLLPRI = 2;
    private static final int POLLNVAL = 0x20;
    private static final int POLLRDNORM = 0x40;
    private static final int POLLWRNORM = 0x100;
    /** The events for select's read, write and exception sets. */
    private static final int[] SELECT_EVENTS = {IN | HUP | ERR, OUT | ERR, POLLPRI};

    private final Kernel kernel;

    Polling(Kernel kernel) {
        this.kernel = kernel;
    }

    long ppoll(Task task, long address, long count, long timeout, long mask) {
        require(count >= 0 && count <= Descriptors.DESCRIPTORS_MAX, EINVAL);
        kernel.signals.useTemporaryMask(task, mask);
        kernel.charge(20 * count);
        ByteBuffer entries = kernel.addressSpace.readStruct(address, 8 * (int) count);
        int ready = 0;
        for (int at = 0; at < entries.capacity(); at += 8) {
            int fd = entries.getInt(at);
            OpenFile file = kernel.descriptors.find(fd);
            int events = fd < 0 ? 0 : POLLNVAL;
            if (file != null) {
                events = file.readyEvents();
                events |= ((events & IN) != 0 ? POLLRDNORM : 0) | ((events & OUT) != 0 ? POLLWRNORM : 0);
                events &= entries.getShort(at + 4) | ERR | HUP;
            }
            entries.putShort(at + 6, (short) events);
            ready += events != 0 ? 1 : 0;
        }
        kernel.addressSpace.write(address, entries);
        return checkAndUpdateTimeout(task, timeout) || ready > 0 ? ready : task.block(Task.Wait.ANY_FILE, 0, false);
    }

    long pselect(Task task, int limit, long[] sets, long timeout, long maskAndSize) {
        require(limit >= 0, EINVAL);
        kernel.signals.useTemporaryMask(task, maskAndSize == 0 ? 0 : kernel.addressSpace.memory.readLong(maskAndSize));
        int bytes = (Math.min(limit, Descriptors.DESCRIPTORS_MAX) + 63) / 64 * 8;
        BitSet[] results = {new BitSet(), new BitSet(), new BitSet()};
        int ready = 0;
        for (int i = 0; i < sets.length; i++) {
            BitSet wanted = sets[i] == 0 ? new BitSet() : BitSet.valueOf(kernel.addressSpace.read(sets[i], bytes));
            for (int fd = wanted.nextSetBit(0); fd >= 0 && fd < limit; fd = wanted.nextSetBit(fd + 1)) {
                kernel.charge(20);
                results[i].set(fd, (kernel.descriptors.get(fd).readyEvents() & SELECT_EVENTS[i]) != 0);
            }
            ready += results[i].cardinality();
        }
        if (!checkAndUpdateTimeout(task, timeout) && ready == 0) {
            return task.block(Task.Wait.ANY_FILE, 0, false);
        }
        for (int i = 0; i < sets.length; i++) {
            if (sets[i] != 0) {
                kernel.addressSpace.write(sets[i], Arrays.copyOf(results[i].toByteArray(), bytes));
            }
        }
        return ready;
    }

    /** Returns whether the timeout has expired, and replaces it with the remaining time as Linux does. */
    private boolean checkAndUpdateTimeout(Task task, long timeout) {
        long duration = kernel.addressSpace.readTimeout(timeout);
        boolean expired = task.armAndCheckDeadline(kernel.nowNanos, duration);
        if (timeout != 0 && duration != 0) {
            kernel.addressSpace.writeTime(timeout, Math.max(0, task.deadline - kernel.nowNanos), 1);
        }
        return expired;
    }

    long epollCreate(int flags) {
        require((flags & ~OpenFile.O_CLOEXEC) == 0, EINVAL);
        int fd = kernel.descriptors.lowestFree(0);
        return kernel.descriptors.install(fd, kernel.descriptors.register(new Epoll(kernel)), flags);
    }

    Epoll epoll(int fd) {
        if (kernel.descriptors.get(fd) instanceof Epoll epoll) {
            return epoll;
        }
        throw new Errno(EINVAL);
    }

    long epollWait(Task task, int fd, long events, int max, long timeoutNanos, long mask) {
        kernel.signals.useTemporaryMask(task, mask);
        return epoll(fd).await(task, events, max, timeoutNanos < 0 ? Task.NO_DEADLINE : timeoutNanos);
    }
}
