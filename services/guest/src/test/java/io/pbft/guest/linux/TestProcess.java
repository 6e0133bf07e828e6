package io.pbft.guest.linux;

import static io.pbft.guest.cpu.assembler.ElfWriter.DATA_ADDRESS;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.guest.cpu.Hart;
import java.util.Map;
import java.util.TreeMap;

/** A guest whose threads spin, and on whose behalf a test makes system calls. */
final class TestProcess {
    static final long START_MILLIS = 1_700_000_000_000L;
    static final byte[] SEED = {1};
    /** A writable area of 2 MiB. */
    static final long BUFFER = DATA_ADDRESS + (2 << 20);

    static final int CWD = -100;
    static final int CREATE = 0x42;
    static final int NONBLOCK = 0x800;

    /** System call numbers. */
    enum Call {
        EVENTFD(19),
        EPOLL_CREATE(20),
        EPOLL_CTL(21),
        EPOLL_WAIT(22),
        DUP(23),
        DUP3(24),
        FCNTL(25),
        IOCTL(29),
        MKDIR(34),
        UNLINK(35),
        SYMLINK(36),
        LINK(37),
        TRUNCATE(45),
        FTRUNCATE(46),
        CHDIR(49),
        CHMOD(53),
        OPEN(56),
        CLOSE(57),
        PIPE(59),
        GETDENTS(61),
        LSEEK(62),
        READ(63),
        WRITE(64),
        READV(65),
        WRITEV(66),
        PREAD(67),
        PWRITE(68),
        SENDFILE(71),
        POLL(73),
        STAT(79),
        EXIT(93),
        FUTEX(98),
        NANOSLEEP(101),
        SETITIMER(103),
        CLOCK_GETTIME(113),
        KILL(129),
        SIGACTION(134),
        SIGPROCMASK(135),
        SETGROUPS(159),
        PRCTL(167),
        SOCKET(198),
        SOCKETPAIR(199),
        BIND(200),
        LISTEN(201),
        ACCEPT(202),
        CONNECT(203),
        GETPEERNAME(205),
        SHUTDOWN(210),
        MUNMAP(215),
        MREMAP(216),
        CLONE(220),
        EXECVE(221),
        MMAP(222),
        MADVISE(233),
        RENAME(276),
        GETRANDOM(278);

        final int number;

        Call(int number) {
            this.number = number;
        }
    }

    final TestGuests.MapStore store = new TestGuests.MapStore();
    Image image;
    Guest guest;
    /** The position of the thread that makes calls. */
    int thread;

    private long scratch;

    TestProcess() {
        this(Map.of());
    }

    TestProcess(Map<String, String> files) {
        image = image(files);
        guest = Guest.create(image, store);
        restart();
    }

    static Image image(Map<String, String> files) {
        Map<String, byte[]> all = new TreeMap<>(Map.of(TestGuests.PATH, TestGuests.endlessLoop()));
        files.forEach((path, content) -> all.put(path, content.getBytes(ISO_8859_1)));
        return TestGuests.image(all);
    }

    void restart() {
        guest.start(image, TestGuests.PROGRAM, START_MILLIS, SEED);
    }

    void snapshotAndRestore() {
        guest.snapshot();
        guest = Guest.restore(image, store, guest.processor());
    }

    Task task() {
        return guest.kernel.scheduler.tasks.get(thread);
    }

    long result() {
        assertThat(task().blocked).as("blocked").isFalse();
        return task().systemCallArgument(0);
    }

    /** Makes a call that must complete without waiting. */
    long call(Call call, Object... arguments) {
        begin(call.number, arguments);
        while (task().blocked && task().waitKind == Task.Wait.NONE) {
            guest.kernel.systemCalls.execute(task());
        }
        guest.kernel.advanceClockByCost();
        return result();
    }

    /** Makes a call that must block. */
    void block(Call call, Object... arguments) {
        begin(call.number, arguments);
        run(0);
        assertThat(task().blocked).as("blocked").isTrue();
    }

    /** Starts a call. A string or an array of longs is copied to guest memory and passed by address. */
    void begin(int number, Object... arguments) {
        Task task = task();
        for (int i = 0; i < 6; i++) {
            task.hart.set(Hart.A0 + i, i < arguments.length ? value(arguments[i]) : 0);
        }
        task.hart.set(Hart.A7, number);
        guest.kernel.systemCalls.execute(task);
        guest.kernel.scheduler.onDeadlineChanged();
    }

    private long value(Object argument) {
        if (argument instanceof Number number) {
            return number.longValue();
        }
        scratch = (scratch + 1) % 16;
        long address = DATA_ADDRESS + 8192 * scratch;
        if (argument instanceof long[] longs) {
            guest.kernel.addressSpace.writeLongs(address, longs);
        } else {
            guest.kernel.addressSpace.write(address, (argument + "\0").getBytes(ISO_8859_1));
        }
        return address;
    }

    /** Gives every thread a time slice. */
    long run(long elapsedMillis) {
        return guest.run(110_000L * guest.kernel.scheduler.tasks.size(), START_MILLIS + elapsedMillis, SEED);
    }

    long createThread() {
        return call(Call.CLONE, 0x10f00);
    }

    /** Returns a sockaddr_in. */
    static long[] address(int host, int port) {
        return new long[] {2 | Long.reverseBytes((long) port << 32 | Integer.toUnsignedLong(host)), 0};
    }

    long listen() {
        long fd = call(Call.SOCKET, 2, 1, 0);
        assertThat(call(Call.BIND, fd, address(0, TestGuests.PORT), 16)).isZero();
        assertThat(call(Call.LISTEN, fd, 1)).isZero();
        return fd;
    }

    void writeFile(String path, String content) {
        long fd = call(Call.OPEN, CWD, path, CREATE | 0x200, 0644);
        assertThat(call(Call.WRITE, fd, content, content.length())).isEqualTo(content.length());
        call(Call.CLOSE, fd);
    }

    String readFile(String path) {
        byte[] content = guest.readFile(path, 0, 1 << 20);
        return content == null ? null : new String(content, ISO_8859_1);
    }

    String buffer(long length) {
        return new String(guest.kernel.addressSpace.read(BUFFER, (int) length), ISO_8859_1);
    }
}
