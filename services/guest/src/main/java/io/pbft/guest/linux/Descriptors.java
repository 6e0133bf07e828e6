package io.pbft.guest.linux;

import static io.pbft.guest.linux.Errno.EBADF;
import static io.pbft.guest.linux.Errno.EINVAL;
import static io.pbft.guest.linux.Errno.require;
import static io.pbft.guest.linux.OpenFile.O_APPEND;
import static io.pbft.guest.linux.OpenFile.O_CLOEXEC;
import static io.pbft.guest.linux.OpenFile.O_NONBLOCK;

import io.pbft.guest.linux.OpenFile.Kind;
import io.pbft.guest.linux.OpenFile.NamedFile;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The descriptor table, and the calls that work on any descriptor. */
final class Descriptors {
    static final int DESCRIPTORS_MAX = 4096;
    /** The most bytes that a call copies before other threads may run. A larger transfer then continues. */
    static final int TRANSFER_BYTES_MAX = 256 << 10;

    private static final int IOV_MAX = 1024;
    private static final int MSG_PEEK = 2;
    private static final int MSG_DONTWAIT = 0x40;
    private static final int MSG_WAITALL = 0x100;
    private static final int MSG_NOSIGNAL = 0x4000;

    /** The number of registrations in all epoll instances. */
    int epollItemCount;

    private final Kernel kernel;
    private final @Nullable OpenFile[] table = new OpenFile[DESCRIPTORS_MAX];
    private BitSet usedDescriptors = new BitSet();
    private BitSet closeOnExec = new BitSet();
    /** All open files by ID, including sockets without a descriptor. */
    private final TreeMap<Long, OpenFile> files = new TreeMap<>();

    private long lastId;

    Descriptors(Kernel kernel) {
        this.kernel = kernel;
    }

    void openStandardStreams() {
        for (String device : List.of("null", "stdout", "stderr")) {
            install(usedDescriptors.length(), register(new NamedFile(kernel, kernel.fileSystem.device(device))), 0);
        }
    }

    @Nullable
    OpenFile find(int fd) {
        return fd >= 0 && fd < DESCRIPTORS_MAX ? table[fd] : null;
    }

    OpenFile get(int fd) {
        OpenFile file = find(fd);
        if (file == null) {
            throw new Errno(EBADF);
        }
        return file;
    }

    NamedFile namedFile(int fd, int otherwise) {
        if (get(fd) instanceof NamedFile named) {
            return named;
        }
        throw new Errno(otherwise);
    }

    int lowestFree(int from) {
        int fd = usedDescriptors.nextClearBit(from);
        require(fd < kernel.processCalls.descriptorLimit(), Errno.EMFILE);
        return fd;
    }

    /** Assigns an ID to a new file. The caller must pass it to {@link #install} or {@link #release} eventually. */
    <F extends OpenFile> F register(F file) {
        kernel.charge(200);
        file.id = ++lastId;
        files.put(file.id, file);
        return file;
    }

    /** Fills a free descriptor, and applies the flags {@code O_NONBLOCK} and {@code O_CLOEXEC}. */
    int install(int fd, OpenFile file, int flags) {
        table[fd] = file;
        usedDescriptors.set(fd);
        closeOnExec.set(fd, (flags & O_CLOEXEC) != 0);
        file.flags |= flags & O_NONBLOCK;
        file.referenceCount++;
        return fd;
    }

    void release(OpenFile file) {
        kernel.charge(200);
        List.copyOf(file.epollItems.values()).forEach(Epoll.Item::remove);
        files.remove(file.id);
        file.release();
    }

    long close(int fd) {
        OpenFile file = get(fd);
        table[fd] = null;
        usedDescriptors.clear(fd);
        if (--file.referenceCount == 0) {
            release(file);
        }
        return 0;
    }

    void closeAll() {
        while (!usedDescriptors.isEmpty()) {
            close(usedDescriptors.length() - 1);
        }
    }

    long dup(int fd, int from, int flags) {
        OpenFile file = get(fd);
        require(from >= 0 && from < kernel.processCalls.descriptorLimit(), EINVAL);
        return install(lowestFree(from), file, flags);
    }

    long dup3(int fd, int target, int flags) {
        require(fd != target && (flags & ~O_CLOEXEC) == 0, EINVAL);
        OpenFile file = get(fd);
        require(target >= 0 && target < kernel.processCalls.descriptorLimit(), EBADF);
        if (usedDescriptors.get(target)) {
            close(target);
        }
        return install(target, file, flags);
    }

    long eventfd(int initial, int flags) {
        require((flags & ~(O_NONBLOCK | O_CLOEXEC | 1)) == 0, EINVAL);
        OpenFile.EventCounter counter = new OpenFile.EventCounter(kernel);
        counter.count = Integer.toUnsignedLong(initial);
        counter.semaphore = (flags & 1) != 0;
        return install(lowestFree(0), register(counter), flags);
    }

    long fcntl(int fd, int command, long argument) {
        OpenFile file = get(fd);
        return switch (command) {
            case 0 -> dup(fd, (int) argument, 0); // F_DUPFD
            case 1030 -> dup(fd, (int) argument, O_CLOEXEC); // F_DUPFD_CLOEXEC
            case 1 -> closeOnExec.get(fd) ? 1 : 0; // F_GETFD
            case 2 -> setCloseOnExec(fd, (argument & 1) != 0); // F_SETFD
            case 3 -> file.flags; // F_GETFL
            case 4 -> setFlags(file, O_APPEND | O_NONBLOCK, (int) argument); // F_SETFL
            // Record locks never conflict within one process.
            case 5 -> kernel.addressSpace.write(argument, new byte[] {2, 0}); // F_GETLK returns F_UNLCK
            case 6, 7 -> 0; // F_SETLK, F_SETLKW
            default -> -EINVAL;
        };
    }

    long ioctl(int fd, int request, long argument) {
        OpenFile file = get(fd);
        return switch (request) {
            case 0x541b -> { // FIONREAD
                kernel.addressSpace.memory.writeInt(argument, file.unreadBytes());
                yield 0;
            }
            case 0x5421 ->
                setFlags(file, O_NONBLOCK, kernel.addressSpace.memory.readInt(argument) == 0 ? 0 : -1); // FIONBIO
            case 0x5450, 0x5451 -> setCloseOnExec(fd, request == 0x5451); // FIONCLEX, FIOCLEX
            default -> -Errno.ENOTTY;
        };
    }

    private long setCloseOnExec(int fd, boolean value) {
        closeOnExec.set(fd, value);
        return 0;
    }

    private static long setFlags(OpenFile file, int mask, int flags) {
        file.flags = (file.flags & ~mask) | (flags & mask);
        return 0;
    }

    /** Returns a vector with one buffer. A vector holds the address and the length of each buffer. */
    static long[] singleIovec(long address, long length) {
        require(length >= 0, Errno.EFAULT);
        return new long[] {address, length};
    }

    long[] readIovecs(long address, long count) {
        require(count >= 0 && count <= IOV_MAX, EINVAL);
        kernel.charge(10 * count);
        ByteBuffer entries = kernel.addressSpace.readStruct(address, 16 * (int) count);
        long[] vector = new long[2 * (int) count];
        entries.asLongBuffer().get(vector);
        return vector;
    }

    /** Returns the number of bytes that the current call has yet to transfer. */
    private static long remainingBytes(Task task, long[] vector) {
        long total = 0;
        for (int i = 1; i < vector.length; i += 2) {
            require(vector[i] >= 0, EINVAL);
            total += Math.min(vector[i], Integer.MAX_VALUE);
        }
        return Math.max(0, Math.min(total, Integer.MAX_VALUE) - task.transferredBytes);
    }

    /** Copies between an array and the buffers of a vector, after the bytes that the current call has transferred. */
    private void copy(Task task, long[] vector, byte[] bytes, boolean toGuest) {
        long skip = task.transferredBytes;
        int done = 0;
        for (int i = 0; done < bytes.length; i += 2) {
            long offset = Math.min(skip, vector[i + 1]);
            int count = (int) Math.min(vector[i + 1] - offset, bytes.length - done);
            if (toGuest) {
                kernel.addressSpace.write(vector[i] + offset, bytes, done, count);
            } else {
                kernel.addressSpace.read(vector[i] + offset, bytes, done, count);
            }
            skip -= offset;
            done += count;
        }
    }

    /** Returns the file for pread and pwrite, at the position that the current call has reached. */
    OpenFile fileAtPosition(Task task, int fd, long position) {
        require(position >= 0, EINVAL);
        return namedFile(fd, Errno.ESPIPE).viewAt(Math.min(position, 1L << 62) + task.transferredBytes);
    }

    long read(Task task, OpenFile file, long[] vector, int flags) {
        require(file.readable(), EBADF);
        long wanted = remainingBytes(task, vector);
        if (wanted == 0) {
            return task.transferredBytes;
        }
        byte[] bytes = file.peek((int) Math.min(wanted, TRANSFER_BYTES_MAX));
        if (bytes == null) {
            return blockOnFile(task, file, false, flags);
        }
        kernel.charge(bytes.length / 16);
        copy(task, vector, bytes, true);
        if ((flags & MSG_PEEK) != 0) {
            return bytes.length;
        }
        file.consume(bytes.length);
        task.transferredBytes += bytes.length;
        boolean more = file.kind == Kind.NAMED ? bytes.length == TRANSFER_BYTES_MAX : (flags & MSG_WAITALL) != 0;
        return more && bytes.length > 0 && bytes.length < wanted
                ? task.block(Task.Wait.NONE, 0, true)
                : task.transferredBytes;
    }

    long write(Task task, OpenFile file, long[] vector, int flags) {
        require(file.writable(), EBADF);
        long wanted = remainingBytes(task, vector);
        if (wanted == 0) {
            return task.transferredBytes;
        }
        byte[] bytes = new byte[writeCapacity(task, file, wanted, flags)];
        if (bytes.length == 0) {
            return blockOnFile(task, file, true, flags);
        }
        kernel.charge(bytes.length / 16);
        copy(task, vector, bytes, false);
        file.write(bytes);
        task.transferredBytes += bytes.length;
        boolean more = bytes.length < wanted && file.kind != Kind.EVENT_COUNTER;
        return more ? task.block(Task.Wait.NONE, 0, true) : task.transferredBytes;
    }

    private int writeCapacity(Task task, OpenFile file, long wanted, int flags) {
        try {
            return file.writeCapacity((int) Math.min(wanted, TRANSFER_BYTES_MAX));
        } catch (Errno e) {
            if (e.number == Errno.EPIPE && (flags & MSG_NOSIGNAL) == 0) {
                kernel.signals.sendToThread(task, Signals.SIGPIPE);
            }
            throw e;
        }
    }

    /** Blocks until the file changes, unless the call is non-blocking or has timed out. */
    long blockOnFile(Task task, OpenFile file, boolean writing, int flags) {
        long timeout = file.timeout(writing);
        if ((file.flags & O_NONBLOCK) != 0 || (flags & MSG_DONTWAIT) != 0) {
            return task.transferredBytes > 0 ? task.transferredBytes : -Errno.EAGAIN;
        }
        if (task.deadline == Task.NO_DEADLINE && timeout != Task.NO_DEADLINE) {
            task.deadline = kernel.nowNanos + timeout;
        } else if (task.deadline <= kernel.nowNanos) {
            return task.transferredBytes > 0 ? task.transferredBytes : -Errno.EAGAIN;
        }
        return task.block(Task.Wait.FILE, file.id, timeout == Task.NO_DEADLINE);
    }

    long sendfile(Task task, int targetFd, int sourceFd, long offset, long count) {
        OpenFile target = get(targetFd);
        NamedFile file = namedFile(sourceFd, EINVAL);
        require(target.writable() && file.readable(), EBADF);
        NamedFile source = offset == 0 ? file : file.viewAt(kernel.addressSpace.memory.readLong(offset));
        require(count >= 0 && source.position >= 0, EINVAL);
        require(file.node.type == Node.FileType.FILE && target.kind != Kind.EVENT_COUNTER, EINVAL);
        long wanted =
                Math.min(Math.min(count, Integer.MAX_VALUE) - task.transferredBytes, file.node.size - source.position);
        if (wanted <= 0) {
            return task.transferredBytes;
        }
        byte[] bytes = source.peek(writeCapacity(task, target, wanted, 0));
        if (bytes.length == 0) {
            return blockOnFile(task, target, true, 0);
        }
        target.write(bytes);
        source.consume(bytes.length);
        task.transferredBytes += bytes.length;
        if (offset != 0) {
            kernel.addressSpace.writeLongs(offset, source.position);
        }
        return task.block(Task.Wait.NONE, 0, true);
    }

    /** Codes a reference to an open file. */
    OpenFile encodeOrDecode(StateCodec coder, OpenFile file) {
        return Objects.requireNonNull(files.get(coder.int64(file.id)));
    }

    void encodeOrDecode(StateCodec coder) {
        lastId = coder.int64(lastId);
        epollItemCount = coder.int32(epollItemCount);
        OpenFile blank = new Epoll(kernel);
        // Files refer to each other, so a decoder creates all of them before it fills them.
        coder.map(files, 0L, coder::int64, blank, file -> {
            Kind kind = coder.enumValue(file.kind);
            return coder.decoding ? newEmptyFile(kind) : file;
        });
        files.forEach((id, file) -> file.id = id);
        files.values().forEach(file -> file.encodeOrDecode(coder));
        usedDescriptors = coder.bits(usedDescriptors);
        closeOnExec = coder.bits(closeOnExec);
        usedDescriptors.stream().forEach(fd -> table[fd] = encodeOrDecode(coder, coder.decoding ? blank : get(fd)));
    }

    private OpenFile newEmptyFile(Kind kind) {
        return switch (kind) {
            case NAMED -> new NamedFile(kernel, kernel.fileSystem.device("null"));
            case SOCKET -> new Socket(kernel, Socket.PIPE);
            case EVENT_COUNTER -> new OpenFile.EventCounter(kernel);
            case EPOLL -> new Epoll(kernel);
        };
    }
}
