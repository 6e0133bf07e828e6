package io.pbft.guest.linux;

import io.pbft.guest.cpu.Processor;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Connects the parts of the kernel, and holds the state that they share: the clock, the cost, the entropy and the log.
 *
 * <p>Cost is measured in instructions. Code whose duration a guest can influence calls {@link #charge} in proportion to it.
 */
final class Kernel {
    static final int PROCESS_ID = 100;
    static final int USER_ID = 1000;
    static final long NANOS_PER_MILLI = 1_000_000;
    static final long NANOS_PER_SECOND = 1_000_000_000;
    static final int LOG_BYTES = 64 << 10;

    final Processor processor;
    final FileSystem fileSystem;
    final AddressSpace addressSpace;
    final Descriptors descriptors = new Descriptors(this);
    final Network network = new Network(this);
    final Scheduler scheduler = new Scheduler(this);
    final Signals signals = new Signals(this);
    final ProcessCalls processCalls = new ProcessCalls(this);
    final FileCalls fileCalls = new FileCalls(this);
    final SystemCalls systemCalls = new SystemCalls(this);
    final ByteQueue log = new ByteQueue();
    final TreeMap<Integer, Long> unsupportedCalls = new TreeMap<>();

    KernelVersion version;

    /** Nanoseconds since 1970. The clock rises to the agreed time before each run, and by the cost within a run. */
    long nowNanos;

    long cpuNanos;
    Guest.@Nullable Exit exit = new Guest.Exit(0, "The program has not been started.");

    private final MessageDigest sha256;
    private byte[] entropy = new byte[0];
    private long pendingCost;

    Kernel(Image image, SnapshotStorage store, Processor processor, KernelVersion version) {
        this.version = version;
        this.processor = processor;
        fileSystem = new FileSystem(image, store, version);
        addressSpace = new AddressSpace(this, store);
        try {
            sha256 = MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("Every JDK provides SHA-256", e);
        }
    }

    void start(Image image, Program program) {
        terminate(0, "");
        exit = null;
        version = program.version();
        cpuNanos = 0;
        addressSpace.setLimitBytes(program.memoryBytesMax());
        processCalls.reset();
        signals.reset();
        fileCalls.reset();
        try {
            if (!fileSystem.mount(image, version, program.fileBytesMax())) {
                throw new ElfLoader.Failure("Cannot keep the guest's files, because this image lacks too many of their"
                        + " directories. Restart the guest with its previous image, and delete some files.");
            }
            descriptors.openStandardStreams();
            scheduler.startMain(new ElfLoader(this).load(program));
            // A start with the wrong image must not undo the guest's deletions.
            fileSystem.dropUnusedWhiteouts();
        } catch (ElfLoader.Failure e) {
            terminate(127, e.reason);
            appendLog((e.reason + "\n").getBytes(StandardCharsets.UTF_8));
        }
    }

    /** Ends the process and releases everything except its files and its unread output. */
    void terminate(int status, String reason) {
        if (exit == null) {
            exit = new Guest.Exit(status, reason);
            scheduler.tasks.clear();
            signals.reset();
            descriptors.closeAll();
            addressSpace.unmapAll();
        }
    }

    void terminateOutOfMemory() {
        terminate(128 + Guest.SIGKILL, "The program exceeded its memory limit.");
    }

    void advanceTimeAndReseed(long timeMillis, byte[] seed) {
        // The cap is in the year 2109. It keeps the sum of the clock and any timeout within a long.
        nowNanos = Math.max(nowNanos, Math.max(0, Math.min(timeMillis, 1L << 42)) * NANOS_PER_MILLI);
        sha256.update((byte) 0);
        sha256.update(entropy);
        entropy = sha256.digest(seed);
    }

    void charge(long instructions) {
        pendingCost += instructions;
    }

    /** Advances the clock by the cost since the previous call, and returns that cost. */
    long advanceClockByCost() {
        long total = pendingCost + addressSpace.memory.takeCharge() + fileSystem.takeCharge();
        pendingCost = 0;
        nowNanos += total;
        cpuNanos += total;
        return total;
    }

    byte[] randomBytes(int length) {
        charge(100 + 4L * length);
        byte[] bytes = new byte[length];
        for (int i = 0; i < length; i += entropy.length) {
            sha256.update((byte) 1);
            System.arraycopy(sha256.digest(entropy), 0, bytes, i, Math.min(entropy.length, length - i));
            sha256.update((byte) 2);
            entropy = sha256.digest(entropy);
        }
        return bytes;
    }

    void appendLog(byte[] bytes) {
        byte[] tail = Arrays.copyOfRange(bytes, Math.max(0, bytes.length - LOG_BYTES), bytes.length);
        log.add(tail, tail.length);
        log.remove(Math.max(0, log.size() - LOG_BYTES));
    }

    /** Counts a call that is not implemented, and returns its result. Invalid numbers share one counter. */
    long countUnsupportedCall(long number) {
        unsupportedCalls.merge(number >= 0 && number < 1024 ? (int) number : -1, 1L, Long::sum);
        return -Errno.ENOSYS;
    }

    /** Codes all state. An encoder also writes the changed memory pages and file blocks to the store. */
    void encodeOrDecode(StateCodec coder) {
        nowNanos = coder.int64(nowNanos);
        cpuNanos = coder.int64(cpuNanos);
        pendingCost = coder.int64(pendingCost);
        entropy = coder.bytes(entropy);
        Guest.Exit ended = exit == null ? new Guest.Exit(0, "") : exit;
        exit = coder.bool(exit == null)
                ? null
                : new Guest.Exit(coder.int32(ended.status()), coder.text(ended.reason()));
        processCalls.encodeOrDecode(coder);
        signals.encodeOrDecode(coder);
        fileCalls.encodeOrDecode(coder);
        fileSystem.encodeOrDecode(coder);
        scheduler.encodeOrDecode(coder);
        log.encodeOrDecode(coder);
        coder.map(unsupportedCalls, 0, coder::int32, 0L, coder::int64);
        descriptors.encodeOrDecode(coder);
        network.encodeOrDecode(coder);
        addressSpace.encodeOrDecode(coder);
    }
}
