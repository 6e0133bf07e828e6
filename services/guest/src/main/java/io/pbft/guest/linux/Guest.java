package io.pbft.guest.linux;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.pbft.guest.cpu.Memory;
import io.pbft.guest.cpu.Processor;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A Linux process and its kernel. The same calls always give the same results, and a guest behaves identically whether it
 * continues after {@link #snapshot()} or is restored from that snapshot. Not thread-safe.
 *
 * <p>The caller chooses the ID of each connection, and must {@link #close} every connection that it opened, even after the
 * guest has closed its side. Calls with an unknown ID have no effect. Methods that only return a value have no side effects.
 */
public final class Guest {
    public static final int SIGKILL = 9;
    public static final int SIGTERM = 15;

    /**
     * The end of a process.
     *
     * @param status the exit code, 128 plus the number of a fatal signal, or 127 if the program could not be loaded
     */
    public record Exit(int status, String reason) {}

    /** Stores the name of the kernel's version. Snapshots of {@link KernelVersion#V2} lack this key. */
    private static final byte[] VERSION_KEY = {'v'};

    private final SnapshotStorage store;
    final Kernel kernel;

    private Guest(Image image, SnapshotStorage store, Processor processor, KernelVersion version) {
        this.store = store;
        this.kernel = new Kernel(image, store, processor, version);
    }

    /** Creates a guest with no process and no writable files. The store must be empty. */
    public static Guest create(Image image, SnapshotStorage store) {
        return new Guest(image, store, new Processor(), KernelVersion.V2);
    }

    /** Loads the last snapshot. Memory pages and file blocks are read on demand. */
    public static Guest restore(Image image, SnapshotStorage store) {
        return restore(image, store, new Processor());
    }

    /** Like {@link #restore(Image, SnapshotStorage)}, but reuses a CPU and with it the code that the CPU has translated. */
    public static Guest restore(Image image, SnapshotStorage store, Processor processor) {
        byte[] stored = store.get(VERSION_KEY);
        KernelVersion version = stored == null ? KernelVersion.V2 : KernelVersion.valueOf(new String(stored, US_ASCII));
        Guest guest = new Guest(image, store, processor, version);
        int[] parts = {0};
        guest.kernel.encodeOrDecode(StateCodec.decoder(
                () -> Objects.requireNonNull(store.get(kernelStatePartKey(parts[0]++)), "The snapshot is incomplete")));
        return guest;
    }

    /**
     * Replaces the process, if any, without running guest code. Writable files and the log are retained, memory is discarded,
     * and connections end. A program that cannot be loaded results in an {@link #exitStatus()}. If the image or the kernel's
     * version changes, the caller must take a snapshot before it restores the guest again. The version must not decrease.
     *
     * @return the cost in instructions
     */
    public long start(Image image, Program program, long timeMillis, byte[] seed) {
        kernel.advanceTimeAndReseed(timeMillis, seed);
        kernel.start(image, program);
        return kernel.advanceClockByCost();
    }

    /**
     * Runs until all threads wait or the budget is spent, and returns the cost in instructions. The result is at most the budget.
     * If the last system call costs more than was left, the following runs pay the excess before the guest continues.
     */
    public long run(long budget, long timeMillis, byte[] seed) {
        kernel.advanceTimeAndReseed(timeMillis, seed);
        return kernel.scheduler.run(budget);
    }

    /** Returns whether a run would make progress without new input or a later time. */
    public boolean isRunnable() {
        return kernel.scheduler.isRunnable();
    }

    /** Returns the time of the next timeout, or {@link Long#MAX_VALUE} if there is none. */
    public long deadlineMillis() {
        long nanos = kernel.scheduler.nextDeadline();
        return nanos == Task.NO_DEADLINE
                ? Long.MAX_VALUE
                : (nanos + Kernel.NANOS_PER_MILLI - 1) / Kernel.NANOS_PER_MILLI;
    }

    /** Returns how the process ended, or null while it is alive. */
    public @Nullable Exit exitStatus() {
        return kernel.exit;
    }

    /** Sends a signal to the process. {@link #SIGKILL} ends it immediately. */
    public void sendSignal(int signal) {
        if (Signals.isValid(signal)) {
            kernel.signals.sendToProcess(signal);
            kernel.advanceClockByCost();
        }
    }

    /**
     * Opens a connection, whose peer address is 127.0.0.0 plus the low 24 bits of {@code client + 1}. Returns false if the ID
     * is in use, no socket listens on the port, or the guest has too many connections.
     */
    public boolean connect(long id, int port, int client) {
        return kernel.network.connectFromOutside(id, port, client);
    }

    /** Returns how many bytes {@link #sendInput} accepts now. Input for other connections can lower the number. */
    public int inputCapacity(long id) {
        Socket remote = remoteSocket(id);
        return remote == null || remote.peer == null || remote.outputEnded ? 0 : remote.peer.freeBytes();
    }

    /** Appends at most {@link #inputCapacity} bytes to the guest's input, and returns their number. */
    public int sendInput(long id, byte[] bytes) {
        Socket remote = remoteSocket(id);
        int count = Math.min(bytes.length, inputCapacity(id));
        if (remote != null) {
            remote.sendToPeer(bytes, count);
        }
        return count;
    }

    /** Ends the guest's input, while its output stays open. */
    public void endInput(long id) {
        Socket remote = remoteSocket(id);
        if (remote != null) {
            remote.endOutput();
        }
    }

    /** Closes the connection, discards its output and releases its ID. The guest can still read the remaining input. */
    public void close(long id) {
        Socket remote = kernel.network.connections.remove(id);
        if (remote != null) {
            kernel.descriptors.release(remote);
        }
    }

    /** Removes and returns at most {@code max} bytes of output. */
    public byte[] takeOutput(long id, int max) {
        Socket remote = remoteSocket(id);
        if (remote == null) {
            return new byte[0];
        }
        byte[] bytes = remote.input.peek(Math.max(0, max));
        remote.consume(bytes.length);
        return bytes;
    }

    /** Returns whether the guest has ended its output and all of it has been received. It may still read input. */
    public boolean isOutputEnded(long id) {
        Socket remote = remoteSocket(id);
        return remote == null || (remote.inputEnded && remote.input.size() == 0);
    }

    /** Returns whether the guest has closed its socket or exited. Output may remain, and no further input is accepted. */
    public boolean isSocketClosed(long id) {
        Socket remote = remoteSocket(id);
        return remote == null || remote.peer == null;
    }

    /** Returns, in ascending order, the connections that have output or whose output has ended. */
    public List<Long> connectionsWithOutput() {
        List<Long> ids = new ArrayList<>();
        kernel.network.connections.forEach((id, remote) -> {
            if (remote.inputEnded || remote.input.size() > 0) {
                ids.add(id);
            }
        });
        return ids;
    }

    /** Returns, in ascending order, the connections that the caller has not closed. */
    public List<Long> connections() {
        return List.copyOf(kernel.network.connections.keySet());
    }

    /** Returns the TCP ports that the guest listens on, in ascending order. */
    public List<Integer> listeningPorts() {
        return kernel.network.listeningPorts();
    }

    /** Returns the last 64 KiB of standard output and standard error. */
    public byte[] log() {
        return kernel.log.peek(Kernel.LOG_BYTES);
    }

    /** Returns a range of a file, which is shorter at the end of the file, or null if the path is not a regular file. */
    public byte @Nullable [] readFile(String path, long position, int length) {
        try {
            Node node =
                    kernel.fileSystem.requireNode(kernel.fileSystem.resolve("/", FileSystem.toByteString(path), true));
            return node.type == Node.FileType.FILE && position >= 0
                    ? kernel.fileSystem.read(node, position, length)
                    : null;
        } catch (Errno e) {
            return null;
        } finally {
            // A query must not change the cost of the next run.
            kernel.fileSystem.takeCharge();
        }
    }

    /** Returns how often each unsupported system call was made, by number. */
    public SortedMap<Integer, Long> unsupportedCalls() {
        return new TreeMap<>(kernel.unsupportedCalls);
    }

    /** Returns the size of the memory pages that hold data. */
    public long memoryBytes() {
        return kernel.addressSpace.memory.privateBytes();
    }

    /** Returns the size of the memory pages and file blocks that were changed since the last snapshot. */
    public long dirtyBytes() {
        return kernel.addressSpace.memory.dirtyBytes() + kernel.fileSystem.dirtyBytes();
    }

    /** Writes all changes to the store. Returns the size of the kernel's own state, which excludes pages and file blocks. */
    public long snapshot() {
        int[] parts = {0};
        long[] bytes = {0};
        StateCodec coder = StateCodec.encoder(part -> {
            store.put(kernelStatePartKey(parts[0]++), part);
            bytes[0] += part.length;
        });
        kernel.encodeOrDecode(coder);
        coder.flush();
        for (int index = parts[0]; store.get(kernelStatePartKey(index)) != null; index++) {
            store.delete(kernelStatePartKey(index));
        }
        if (kernel.version != KernelVersion.V2) {
            store.put(VERSION_KEY, kernel.version.name().getBytes(US_ASCII));
        }
        return bytes[0];
    }

    /** Returns the memory of the process, for scrubbing and fault injection. */
    public Memory memory() {
        return kernel.addressSpace.memory;
    }

    public Processor processor() {
        return kernel.processor;
    }

    private @Nullable Socket remoteSocket(long id) {
        return kernel.network.connections.get(id);
    }

    private static byte[] kernelStatePartKey(int index) {
        return ByteBuffer.allocate(5).put((byte) 'k').putInt(index).array();
    }
}
