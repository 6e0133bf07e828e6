package io.pbft.guest.linux;

import static io.pbft.guest.cpu.Memory.PAGE_SIZE;
import static io.pbft.guest.linux.Errno.EACCES;
import static io.pbft.guest.linux.Errno.EEXIST;
import static io.pbft.guest.linux.Errno.EFAULT;
import static io.pbft.guest.linux.Errno.EINVAL;
import static io.pbft.guest.linux.Errno.ENAMETOOLONG;
import static io.pbft.guest.linux.Errno.ENODEV;
import static io.pbft.guest.linux.Errno.ENOMEM;
import static io.pbft.guest.linux.Errno.require;

import io.pbft.guest.cpu.Mapping;
import io.pbft.guest.cpu.Memory;
import io.pbft.guest.cpu.PageSink;
import io.pbft.guest.cpu.PageSource;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Objects;

/** Implements the memory calls, copies arguments and results of system calls, and stores pages in snapshots. */
final class AddressSpace implements PageSource {
    /** The page with the code that a signal handler returns to. The main thread's stack ends here. */
    static final long SIGNAL_TRAMPOLINE = Memory.ADDRESS_SPACE_BYTES - PAGE_SIZE;

    static final long STACK_BYTES = 8 << 20;
    static final long MAP_START = 0x10000;
    static final long MAP_END = Memory.ADDRESS_SPACE_BYTES - (128 << 20);
    static final int READ_WRITE = Memory.READ | Memory.WRITE;
    /** The most memory that one call copies or moves, which bounds its duration and the pages that it changes. */
    static final int COPY_BYTES_MAX = 1 << 20;

    private static final int MAP_PRIVATE = 2;
    private static final int MAP_FIXED = 0x10;
    private static final int MAP_ANONYMOUS = 0x20;
    private static final int MAP_FIXED_NOREPLACE = 0x100000;
    private static final int MREMAP_MAYMOVE = 1;
    private static final int MADV_DONTNEED = 4;
    private static final int MADV_FREE = 8;

    Memory memory = new Memory(this, 0);
    long limitBytes;
    long heapStart;
    long heapEnd;

    private final Kernel kernel;
    private final SnapshotStorage store;

    AddressSpace(Kernel kernel, SnapshotStorage store) {
        this.kernel = kernel;
        this.store = store;
    }

    void unmapAll() {
        memory.unmap(0, Memory.ADDRESS_SPACE_BYTES);
    }

    void setLimitBytes(long bytes) {
        limitBytes = bytes;
        memory.setLimitBytes(bytes);
    }

    static long roundUpToPage(long length) {
        return (length + PAGE_SIZE - 1) & -PAGE_SIZE;
    }

    /** Validates a range, and returns its length in whole pages. */
    private static long checkedPageLength(long address, long length, int outside) {
        require(address % PAGE_SIZE == 0, EINVAL);
        require(address >= 0 && length >= 0 && length <= Memory.ADDRESS_SPACE_BYTES - address, outside);
        return roundUpToPage(length);
    }

    long findFree(long length) {
        long address = memory.findFree(length, MAP_START, MAP_END);
        require(address >= 0, ENOMEM);
        return address;
    }

    private boolean isFree(long address, long length) {
        if (address < MAP_START || length > Memory.ADDRESS_SPACE_BYTES - address) {
            return false;
        }
        int overlapping = memory.mappings(address, length).size();
        kernel.charge(20L * overlapping);
        return overlapping == 0;
    }

    long mmap(long hint, long requested, int protection, int flags, int fd, long offset) {
        require(requested != 0 && (flags & 3) != 0 && offset % PAGE_SIZE == 0 && offset >>> 48 == 0, EINVAL);
        long length = checkedPageLength(0, requested, ENOMEM);
        OpenFile file = (flags & MAP_ANONYMOUS) != 0 ? null : kernel.descriptors.get(fd);
        long address = hint & -PAGE_SIZE;
        if ((flags & (MAP_FIXED | MAP_FIXED_NOREPLACE)) != 0) {
            checkedPageLength(hint, length, ENOMEM);
            require(hint >= MAP_START, Errno.EPERM);
            require((flags & MAP_FIXED_NOREPLACE) == 0 || isFree(hint, length), EEXIST);
        } else if (!isFree(address, length)) {
            address = findFree(length);
        }
        if (file == null) {
            // With a single process, shared anonymous memory behaves like private memory.
            require(memory.map(address, length, protection & 7), ENOMEM);
        } else if (file instanceof OpenFile.NamedFile named && named.node.type == Node.FileType.FILE) {
            require(file.readable(), EACCES);
            require((flags & 3) == MAP_PRIVATE || (named.node.inImage() && (protection & Memory.WRITE) == 0), ENODEV);
            mapFile(address, length, protection & 7, named.node, offset);
        } else {
            throw new Errno(ENODEV);
        }
        return address;
    }

    /** Maps a file of the image lazily. Copies a writable file, because a mapped file must not change. */
    void mapFile(long address, long length, int protection, Node node, long offset) {
        if (node.inImage()) {
            require(memory.map(address, length, protection, node.id, offset), ENOMEM);
            return;
        }
        require(
                Math.min(length, node.size - offset) <= COPY_BYTES_MAX && memory.map(address, length, READ_WRITE),
                ENOMEM);
        write(address, kernel.fileSystem.read(node, offset, (int) Math.min(length, COPY_BYTES_MAX)));
        require(memory.protect(address, length, protection), ENOMEM);
    }

    long munmap(long address, long length) {
        require(length != 0, EINVAL);
        return memory.unmap(address, checkedPageLength(address, length, EINVAL)) ? 0 : -ENOMEM;
    }

    long mprotect(long address, long length, int protection) {
        require((protection & ~7) == 0, EINVAL);
        return memory.protect(address, checkedPageLength(address, length, ENOMEM), protection) ? 0 : -ENOMEM;
    }

    long madvise(long address, long length, int advice) {
        long rounded = checkedPageLength(address, length, EINVAL);
        // Rejecting MADV_FREE makes allocators use MADV_DONTNEED, which lowers the memory use immediately.
        require(advice != MADV_FREE, EINVAL);
        if (advice == MADV_DONTNEED) {
            memory.discard(address, rounded);
        }
        return 0;
    }

    long mremap(long address, long oldLength, long newLength, int flags) {
        long before = checkedPageLength(address, oldLength, EINVAL);
        long after = checkedPageLength(0, newLength, ENOMEM);
        require(before != 0 && after != 0 && (flags & ~MREMAP_MAYMOVE) == 0, EINVAL);
        Mapping mapping = memory.mappingAt(address);
        if (mapping == null || (after > before && mapping.end() < address + before)) {
            return -EFAULT;
        }
        if (after <= before) {
            return memory.unmap(address + after, before - after) ? address : -ENOMEM;
        }
        long target = address;
        if (!isFree(address + before, after - before)) {
            // If this fails, the C library copies the memory itself, which can be preempted.
            require(flags == MREMAP_MAYMOVE && before <= COPY_BYTES_MAX, ENOMEM);
            target = findFree(after);
        }
        long offset = mapping.offset() + address + before - mapping.start();
        require(memory.map(target + before, after - before, mapping.permissions(), mapping.fileId(), offset), ENOMEM);
        if (target != address && !memory.move(address, before, target)) {
            memory.unmap(target + before, after - before);
            return -ENOMEM;
        }
        return target;
    }

    long brk(long end) {
        if (end >= heapStart && end <= MAP_END) {
            long before = roundUpToPage(heapEnd);
            long after = roundUpToPage(end);
            if (after <= before
                    ? memory.unmap(after, before - after)
                    : isFree(before, after - before) && memory.map(before, after - before, READ_WRITE)) {
                heapEnd = end;
            }
        }
        return heapEnd;
    }

    static ByteBuffer allocateStruct(int length) {
        return ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
    }

    void read(long address, byte[] into, int offset, int length) {
        kernel.charge(10 + length / 8);
        memory.read(address, into, offset, length);
    }

    void write(long address, byte[] from, int offset, int length) {
        kernel.charge(10 + length / 8);
        memory.write(address, from, offset, length);
    }

    byte[] read(long address, int length) {
        byte[] bytes = new byte[length];
        read(address, bytes, 0, length);
        return bytes;
    }

    ByteBuffer readStruct(long address, int length) {
        return ByteBuffer.wrap(read(address, length)).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Writes to guest memory. Like the other write methods, returns 0, the result of a successful system call. */
    long write(long address, byte[] bytes) {
        write(address, bytes, 0, bytes.length);
        return 0;
    }

    /** Writes the whole capacity of a buffer from {@link #allocateStruct} or {@link #readStruct}. */
    @SuppressWarnings("ByteBufferBackingArray")
    long write(long address, ByteBuffer struct) {
        return write(address, struct.array());
    }

    long writeLongs(long address, long... values) {
        for (int i = 0; i < values.length; i++) {
            memory.writeLong(address + 8L * i, values[i]);
        }
        return 0;
    }

    /** Reads a path, with one character per byte. */
    String readPath(long address) {
        StringBuilder path = new StringBuilder();
        for (byte next; (next = memory.readByte(address + path.length())) != 0; ) {
            require(path.length() < FileSystem.PATH_MAX, ENAMETOOLONG);
            kernel.charge(2);
            path.append((char) (next & 0xff));
        }
        return path.toString();
    }

    /** Reads a timespec (unit 1) or a timeval (unit 1000) as nanoseconds, capped so that adding the clock cannot overflow. */
    long readTime(long address, int unitNanos) {
        long seconds = memory.readLong(address);
        long fraction = memory.readLong(address + 8);
        require(seconds >= 0 && fraction >= 0 && fraction < Kernel.NANOS_PER_SECOND / unitNanos, EINVAL);
        return Math.min(seconds, 1L << 32) * Kernel.NANOS_PER_SECOND + fraction * unitNanos;
    }

    long readTimespec(long address) {
        return readTime(address, 1);
    }

    long readTimeout(long address) {
        return address == 0 ? Task.NO_DEADLINE : readTimespec(address);
    }

    long writeTime(long address, long nanos, int unitNanos) {
        return writeLongs(address, nanos / Kernel.NANOS_PER_SECOND, nanos % Kernel.NANOS_PER_SECOND / unitNanos);
    }

    @Override
    public void readFile(long file, long offset, byte[] into) {
        kernel.fileSystem.readImagePage(file, offset, into);
    }

    @Override
    public void readSnapshotPage(long address, byte[] into) {
        byte[] page = Objects.requireNonNull(store.get(pageKey(address)), "The snapshot lacks a memory page");
        System.arraycopy(page, 0, into, 0, PAGE_SIZE);
    }

    /** The second byte identifies the address space, of which there is only one so far. */
    private static byte[] pageKey(long address) {
        return ByteBuffer.allocate(10)
                .put((byte) 'm')
                .put((byte) 0)
                .putLong(address)
                .array();
    }

    void encodeOrDecode(StateCodec coder) {
        limitBytes = coder.int64(limitBytes);
        heapStart = coder.int64(heapStart);
        heapEnd = coder.int64(heapEnd);
        if (coder.decoding) {
            memory = Memory.restore(this, coder.bytes(new byte[0]));
            return;
        }
        coder.bytes(memory.snapshot(new PageSink() {
            @Override
            public void put(long address, byte[] page) {
                store.put(pageKey(address), page);
            }

            @Override
            public void delete(long address) {
                store.delete(pageKey(address));
            }
        }));
    }
}
