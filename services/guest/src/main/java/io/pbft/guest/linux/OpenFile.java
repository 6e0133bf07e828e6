package io.pbft.guest.linux;

import static io.pbft.guest.linux.Errno.EINVAL;
import static io.pbft.guest.linux.Errno.require;

import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** An open file description, which any number of descriptors can refer to. */
abstract class OpenFile {
    static final int O_WRONLY = 1;
    static final int O_RDWR = 2;
    static final int O_ACCMODE = 3;
    static final int O_APPEND = 0x400;
    static final int O_NONBLOCK = 0x800;
    static final int O_CLOEXEC = 0x80000;

    // Events, which have the same values for poll and epoll.
    static final int IN = 1;
    static final int OUT = 4;
    static final int ERR = 8;
    static final int HUP = 0x10;
    static final int RDHUP = 0x2000;

    enum Kind {
        NAMED,
        SOCKET,
        EVENT_COUNTER,
        EPOLL
    }

    final Kernel kernel;
    final Kind kind;
    /** The epoll registrations for this file, by epoll instance and descriptor. */
    final TreeMap<Long, Epoll.Item> epollItems = new TreeMap<>();

    long id;
    int flags = O_RDWR;
    int referenceCount;

    OpenFile(Kernel kernel, Kind kind) {
        this.kernel = kernel;
        this.kind = kind;
    }

    final boolean readable() {
        return (flags & O_ACCMODE) != O_WRONLY;
    }

    final boolean writable() {
        return (flags & O_ACCMODE) != 0;
    }

    /** Returns up to {@code max} bytes without consuming them: none at the end of the file, and null if a read would block. */
    byte @Nullable [] peek(int max) {
        throw new Errno(EINVAL);
    }

    void consume(int count) {}

    /** Returns the number of unread bytes, for {@code FIONREAD}. */
    int unreadBytes() {
        throw new Errno(Errno.ENOTTY);
    }

    /** Returns how many of the bytes {@link #write} accepts now, which is 0 if a write would block. */
    int writeCapacity(int wanted) {
        return wanted;
    }

    void write(byte[] bytes) {
        throw new Errno(EINVAL);
    }

    /** Returns how long a blocking read or write may wait. */
    long timeout(boolean writing) {
        return Task.NO_DEADLINE;
    }

    int readyEvents() {
        return IN | OUT;
    }

    /** Called when the last reference is gone. */
    void release() {}

    /** Notifies threads and epoll instances that the given events may have occurred. */
    final void notifyWatchers(int events) {
        kernel.scheduler.wakeWaitersOf(this);
        for (Epoll.Item item : epollItems.values()) {
            item.onEvents(events);
        }
    }

    void encodeOrDecode(StateCodec coder) {
        flags = coder.int32(flags);
        referenceCount = coder.int32(referenceCount);
    }

    /** A regular file, directory or device. */
    static final class NamedFile extends OpenFile {
        Node node;
        /** The path at the time of opening, which is used for directories only. */
        String path = "";

        long position;
        /** The last name that a directory has listed. */
        String lastListedName = "";

        NamedFile(Kernel kernel, Node node) {
            super(kernel, Kind.NAMED);
            this.node = node;
        }

        /** Returns an unregistered view with its own position. */
        NamedFile viewAt(long start) {
            NamedFile view = new NamedFile(kernel, node);
            view.flags = flags;
            view.position = start;
            return view;
        }

        @Override
        byte[] peek(int max) {
            require(node.type != Node.FileType.DIRECTORY, Errno.EISDIR);
            if (node.type == Node.FileType.FILE) {
                return kernel.fileSystem.read(node, position, max);
            }
            kernel.charge(max / 64);
            return switch (node.targetOrPath) {
                case "zero" -> new byte[max];
                case "random", "urandom" -> kernel.randomBytes(max);
                default -> new byte[0];
            };
        }

        @Override
        void consume(int count) {
            position += node.type == Node.FileType.FILE ? count : 0;
        }

        @Override
        int unreadBytes() {
            return node.type == Node.FileType.FILE ? (int) (node.size - position) : super.unreadBytes();
        }

        @Override
        void write(byte[] bytes) {
            if (node.type == Node.FileType.FILE) {
                long start = (flags & O_APPEND) != 0 ? node.size : position;
                kernel.fileSystem.write(node, start, bytes);
                node.modifiedNanos = kernel.nowNanos;
                position = start + bytes.length;
            } else if (node.targetOrPath.startsWith("std")) {
                kernel.appendLog(bytes);
            }
        }

        @Override
        void release() {
            kernel.fileSystem.adjustOpenCount(node, -1);
        }

        @Override
        void encodeOrDecode(StateCodec coder) {
            super.encodeOrDecode(coder);
            node = kernel.fileSystem.byId(coder.int64(node.id));
            path = coder.text(path);
            position = coder.int64(position);
            lastListedName = coder.text(lastListedName);
        }
    }

    /** An eventfd. A write that would overflow the counter fails with {@code EAGAIN}, even in blocking mode. */
    static final class EventCounter extends OpenFile {
        long count;
        boolean semaphore;

        EventCounter(Kernel kernel) {
            super(kernel, Kind.EVENT_COUNTER);
        }

        @Override
        byte @Nullable [] peek(int max) {
            require(max >= 8, EINVAL);
            byte[] bytes = new byte[8];
            for (int i = 0; i < 8; i++) {
                bytes[i] = (byte) ((semaphore ? 1 : count) >>> (8 * i));
            }
            return count == 0 ? null : bytes;
        }

        @Override
        void consume(int length) {
            count = semaphore ? count - 1 : 0;
            notifyWatchers(OUT);
        }

        @Override
        int writeCapacity(int wanted) {
            require(wanted >= 8, EINVAL);
            return 8;
        }

        @Override
        void write(byte[] bytes) {
            long value = AddressSpace.allocateStruct(8).put(bytes).getLong(0);
            require(value != -1, EINVAL);
            require(Long.compareUnsigned(value, -2 - count) <= 0, Errno.EAGAIN);
            count += value;
            notifyWatchers(IN);
        }

        @Override
        int readyEvents() {
            return (count != 0 ? IN : 0) | (count != -2 ? OUT : 0);
        }

        @Override
        void encodeOrDecode(StateCodec coder) {
            super.encodeOrDecode(coder);
            count = coder.int64(count);
            semaphore = coder.bool(semaphore);
        }
    }
}
