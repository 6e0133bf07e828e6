package io.pbft.guest.linux;

import static io.pbft.guest.linux.Errno.EINVAL;
import static io.pbft.guest.linux.Errno.require;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;

/** The calls for clocks, resource limits, and facts about the process and the system. */
final class ProcessCalls {
    private static final int RLIMIT_COUNT = 16;
    private static final int RLIMIT_STACK = 3;
    private static final int RLIMIT_NOFILE = 7;
    private static final long UNLIMITED = -1;
    private static final int PR_SET_DUMPABLE = 4;
    private static final int PR_SET_NAME = 15;
    private static final int PR_GET_NAME = 16;
    private static final int PR_CAP_AMBIENT = 47;
    private static final int PR_CAP_AMBIENT_RAISE = 2;
    private static final int PR_CAP_AMBIENT_CLEAR_ALL = 4;

    /**
     * PR_SET_PDEATHSIG, PR_SET_KEEPCAPS, PR_SET_CHILD_SUBREAPER and PR_SET_NO_NEW_PRIVS. They have no effect, because a
     * guest has no parent that could end, no capabilities, no children and no {@code exec}.
     */
    private static final List<Integer> IGNORED_PRCTL_OPTIONS = List.of(1, 8, 36, 38);

    private static final long NANOS_PER_TICK = 10_000_000;

    private final Kernel kernel;
    // Only the limit on descriptors is enforced.
    private final long[] softLimits = new long[RLIMIT_COUNT];
    private final long[] hardLimits = new long[RLIMIT_COUNT];

    ProcessCalls(Kernel kernel) {
        this.kernel = kernel;
    }

    void reset() {
        Arrays.fill(hardLimits, UNLIMITED);
        hardLimits[RLIMIT_STACK] = AddressSpace.STACK_BYTES;
        hardLimits[RLIMIT_NOFILE] = Descriptors.DESCRIPTORS_MAX;
        System.arraycopy(hardLimits, 0, softLimits, 0, RLIMIT_COUNT);
    }

    int descriptorLimit() {
        return (int) softLimits[RLIMIT_NOFILE];
    }

    long prlimit(int process, int resource, long limits, long old) {
        require(process == 0 || process == Kernel.PROCESS_ID, Errno.ESRCH);
        require(resource >= 0 && resource < RLIMIT_COUNT, EINVAL);
        long[] previous = {softLimits[resource], hardLimits[resource]};
        if (limits != 0) {
            long soft = kernel.addressSpace.memory.readLong(limits);
            long hard = kernel.addressSpace.memory.readLong(limits + 8);
            require(Long.compareUnsigned(soft, hard) <= 0, EINVAL);
            require(Long.compareUnsigned(hard, hardLimits[resource]) <= 0, Errno.EPERM);
            softLimits[resource] = soft;
            hardLimits[resource] = hard;
        }
        return old == 0 ? 0 : kernel.addressSpace.writeLongs(old, previous);
    }

    /** Reads a clock. All clocks show the same time, except that the CPU-time clocks show the cost of the process so far. */
    long clockGettime(int clock, long result) {
        require(clock <= 11, EINVAL);
        return kernel.addressSpace.writeTime(
                result, clock < 0 || clock == 2 || clock == 3 ? kernel.cpuNanos : kernel.nowNanos, 1);
    }

    long clockGetres(int clock, long result) {
        require(clock <= 11, EINVAL);
        return result == 0 ? 0 : kernel.addressSpace.writeTime(result, 1, 1);
    }

    long gettimeofday(long time, long zone) {
        if (zone != 0) {
            kernel.addressSpace.writeLongs(zone, 0);
        }
        return time == 0 ? 0 : kernel.addressSpace.writeTime(time, kernel.nowNanos, 1000);
    }

    long times(long result) {
        if (result != 0) {
            kernel.addressSpace.writeLongs(result, kernel.cpuNanos / NANOS_PER_TICK, 0, 0, 0);
        }
        return kernel.nowNanos / NANOS_PER_TICK;
    }

    long getrusage(int who, long result) {
        kernel.addressSpace.write(result, new byte[144]);
        if (who >= 0) {
            kernel.addressSpace.writeTime(result, kernel.cpuNanos, 1000);
            kernel.addressSpace.writeLongs(result + 32, kernel.addressSpace.memory.privateBytes() / 1024);
        }
        return 0;
    }

    long sysinfo(long result) {
        long total = kernel.addressSpace.limitBytes;
        ByteBuffer out = AddressSpace.allocateStruct(112).putLong(kernel.nowNanos / Kernel.NANOS_PER_SECOND);
        out.putLong(32, total).putLong(40, total - kernel.addressSpace.memory.privateBytes());
        return kernel.addressSpace.write(result, out.putShort(80, (short) 1).putInt(104, 1));
    }

    long uname(long result) {
        ByteBuffer out = AddressSpace.allocateStruct(6 * 65);
        List<String> fields = List.of("Linux", "guest", "6.1.0", "#1 pbft", "riscv64", "(none)");
        for (int i = 0; i < fields.size(); i++) {
            out.put(65 * i, fields.get(i).getBytes(StandardCharsets.US_ASCII));
        }
        return kernel.addressSpace.write(result, out);
    }

    long getrandom(long buffer, long length) {
        require(length >= 0, EINVAL);
        byte[] bytes = kernel.randomBytes((int) Math.min(length, Descriptors.TRANSFER_BYTES_MAX));
        kernel.addressSpace.write(buffer, bytes);
        return bytes.length;
    }

    long getAffinity(int size, long result) {
        require(size >= 8, EINVAL);
        kernel.addressSpace.writeLongs(result, 1);
        return 8;
    }

    long getcpu(long cpu, long node) {
        for (long address : new long[] {cpu, node}) {
            if (address != 0) {
                kernel.addressSpace.memory.writeInt(address, 0);
            }
        }
        return 0;
    }

    long prctl(Task task, int option, long argument) {
        return switch (option) {
            case PR_SET_DUMPABLE -> 0;
            case PR_SET_NAME -> {
                String name = kernel.addressSpace.readPath(argument);
                task.name = Arrays.copyOf(name.getBytes(StandardCharsets.ISO_8859_1), 16);
                task.name[15] = 0;
                yield 0;
            }
            case PR_GET_NAME -> kernel.addressSpace.write(argument, task.name);
            default -> kernel.version.isAtLeast(KernelVersion.V3) ? prctlPrivilege(option, argument) : -EINVAL;
        };
    }

    private static long prctlPrivilege(int option, long argument) {
        if (option == PR_CAP_AMBIENT) {
            // The set of ambient capabilities is always empty.
            require(argument != PR_CAP_AMBIENT_RAISE, Errno.EPERM);
            require(argument >= 1 && argument <= PR_CAP_AMBIENT_CLEAR_ALL, EINVAL);
            return 0;
        }
        return IGNORED_PRCTL_OPTIONS.contains(option) ? 0 : -EINVAL;
    }

    void encodeOrDecode(StateCodec coder) {
        coder.int64Array(softLimits);
        coder.int64Array(hardLimits);
    }
}
