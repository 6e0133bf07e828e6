package io.pbft.guest.linux;

import static io.pbft.guest.cpu.assembler.ElfWriter.DATA_ADDRESS;
import static io.pbft.guest.linux.TestGuests.PORT;
import static io.pbft.guest.linux.TestProcess.BUFFER;
import static io.pbft.guest.linux.TestProcess.CREATE;
import static io.pbft.guest.linux.TestProcess.CWD;
import static io.pbft.guest.linux.TestProcess.SEED;
import static io.pbft.guest.linux.TestProcess.START_MILLIS;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.guest.cpu.Mapping;
import io.pbft.guest.linux.TestProcess.Call;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks that restoring a guest is invisible, and that no system call makes the kernel throw. */
@Tag("seeded")
class RestoreTest {
    private static final boolean LONG = Boolean.getBoolean("tests.long");
    private static final List<String> PATHS = List.of("a", "b", "/d", "/d/a", "/etc", "/etc/hosts", "..", "/dev/zero");
    private static final long[] EXTREMES = {
        0, 0, 1, 2, 3, 4, 8, -1, -100, 100, 4096, 1 << 20, 1L << 31, 1L << 37, 1L << 38, Long.MAX_VALUE, Long.MIN_VALUE
    };

    @Test
    void restoredGuestMatchesOneThatKeepsRunning() {
        for (int seed = 0; seed < (LONG ? 60 : 12); seed++) {
            TestProcess running = new TestProcess();
            TestProcess restored = new TestProcess();
            Random schedule = new Random(seed);
            for (int step = 0; step < 1500; step++) {
                long choice = schedule.nextLong();
                assertThat(act(restored, new Random(choice), step))
                        .as("seed %d, step %d", seed, step)
                        .isEqualTo(act(running, new Random(choice), step));
                if (schedule.nextInt(40) == 0) {
                    running.guest.snapshot();
                    restored.snapshotAndRestore();
                    assertThat(contents(restored))
                            .as("seed %d, step %d", seed, step)
                            .isEqualTo(contents(running));
                    restored.readFile("/d/a");
                }
            }
        }
    }

    private static List<ByteBuffer> contents(TestProcess process) {
        List<ByteBuffer> all = new ArrayList<>();
        process.store.entries.forEach(
                (key, value) -> all.addAll(List.of(ByteBuffer.wrap(key), ByteBuffer.wrap(value))));
        return all;
    }

    /** Performs a random action and returns everything that is observable afterwards. */
    private static List<Object> act(TestProcess process, Random random, int step) {
        Guest guest = process.guest;
        List<Task> ready = guest.kernel.scheduler.tasks.stream()
                .filter(task -> !task.blocked)
                .toList();
        if (ready.isEmpty()
                || guest.memory().mappings(DATA_ADDRESS, 1 << 17).stream().noneMatch(RestoreTest::isScratch)) {
            process.thread = 0;
            process.restart();
            process.listen();
            process.call(Call.EPOLL_CREATE, 0);
            process.call(Call.SIGACTION, 13, new long[] {1, 0, 0}, 0);
            IntStream.range(0, 30).forEach(i -> process.createThread());
            return List.of();
        }
        Task task = ready.get(random.nextInt(ready.size()));
        process.thread = guest.kernel.scheduler.tasks.indexOf(task);
        int id = random.nextInt(4);
        byte[] received = new byte[0];
        switch (step == 0 ? -1 : random.nextInt(30)) {
            case -1 -> guest.sendSignal(Guest.SIGKILL);
            case 0 -> guest.connect(id, PORT, id);
            case 1 -> guest.sendInput(id, new byte[random.nextInt(100_000)]);
            case 2 -> received = guest.takeOutput(id, random.nextInt(100_000));
            case 3 -> guest.close(id);
            case 4 -> guest.endInput(id);
            case 5, 6, 7, 8, 9, 10, 11, 12 -> process.begin(17 + random.nextInt(265), arbitrary(random));
            default -> plausibleCall(process, random);
        }
        long cost = guest.run(random.nextInt(20) == 0 ? 150_000 : 2000, START_MILLIS + step, SEED);
        return Arrays.asList(
                cost,
                ByteBuffer.wrap(task.hart.save()),
                ByteBuffer.wrap(received),
                guest.connectionsWithOutput(),
                guest.inputCapacity(id),
                guest.isRunnable(),
                guest.deadlineMillis(),
                guest.dirtyBytes(),
                guest.exitStatus());
    }

    private static boolean isScratch(Mapping mapping) {
        return mapping.end() - mapping.start() == 1 << 17 && (mapping.permissions() & 2) != 0;
    }

    private static Object[] arbitrary(Random random) {
        Object[] arguments = new Object[6];
        Arrays.setAll(arguments, i -> switch (random.nextInt(7)) {
            case 0 -> BUFFER;
            case 1 -> PATHS.get(random.nextInt(PATHS.size()));
            case 2 ->
                random.ints(8, 0, EXTREMES.length)
                        .mapToLong(index -> EXTREMES[index])
                        .toArray();
            case 3, 4 -> random.nextInt(12);
            default -> EXTREMES[random.nextInt(EXTREMES.length)];
        });
        return arguments;
    }

    private static void plausibleCall(TestProcess process, Random random) {
        int fd = 5 + random.nextInt(8);
        int size = random.nextInt(random.nextInt(10) == 0 ? 400_000 : 10_000);
        long extreme = EXTREMES[random.nextInt(EXTREMES.length)];
        long page = BUFFER + 4096L * random.nextInt(4);
        String path = PATHS.get(random.nextInt(PATHS.size()));
        String other = PATHS.get(random.nextInt(PATHS.size()));
        long[] time = {0, 1_000_000L * random.nextInt(50)};
        long[] event = {random.nextInt() & 0xc0002005L, fd};
        Object[][] calls = {
            {Call.OPEN, CWD, path, random.nextBoolean() ? CREATE : 0, 0644},
            {Call.CLOSE, fd},
            {Call.CLOSE, fd},
            {Call.DUP3, 5 + random.nextInt(8), fd, 0},
            {Call.READ, fd, BUFFER, size},
            {Call.WRITE, fd, BUFFER, size},
            {Call.GETRANDOM, BUFFER, 100},
            {Call.WRITEV, fd, new long[] {BUFFER, size, BUFFER, extreme}, 2},
            {Call.PWRITE, fd, BUFFER, size, extreme},
            {Call.PREAD, fd, BUFFER, size, extreme},
            {Call.LSEEK, fd, extreme, random.nextInt(3)},
            {Call.FTRUNCATE, fd, size},
            {Call.SENDFILE, fd, 5 + random.nextInt(8), 0, size},
            {Call.GETDENTS, fd, BUFFER, 64},
            {Call.MKDIR, CWD, path, 0755},
            {Call.UNLINK, CWD, path, 0x200 * random.nextInt(2)},
            {Call.RENAME, CWD, path, CWD, other},
            {Call.LINK, CWD, path, CWD, other},
            {Call.SYMLINK, path, CWD, other},
            {Call.PIPE, BUFFER, 0},
            {Call.SOCKETPAIR, 1, 1, 0, BUFFER},
            {Call.EVENTFD, 1, random.nextInt(2)},
            {Call.ACCEPT, 3, 0, 0},
            {Call.SOCKET, 2, 1, 0},
            {Call.CONNECT, fd, TestProcess.address(0, PORT), 16},
            {Call.SHUTDOWN, fd, random.nextInt(3)},
            {Call.EPOLL_CTL, 4, 1, fd, event},
            {Call.EPOLL_CTL, 4, 2 + random.nextInt(2), fd, event},
            {Call.EPOLL_WAIT, 4, BUFFER, 2, 20},
            {Call.POLL, new long[] {fd | 1L << 32}, 1, time},
            {Call.NANOSLEEP, time},
            {Call.FUTEX, DATA_ADDRESS + (1 << 20), random.nextInt(2), 0, time},
            {Call.CLONE, 0x10f00},
            {Call.MMAP, page, 8192, 3, 0x12, fd, 0},
            {Call.MMAP, page, 8192, 3, 0x32, -1, 0},
            {Call.MREMAP, page, 4096, extreme, 1},
            {Call.MADVISE, page, 4096, 4},
            {Call.SIGPROCMASK, random.nextInt(3), new long[] {1 << 12}, BUFFER},
            {Call.KILL, 0, 13},
        };
        Object[] call = calls[random.nextInt(calls.length)];
        process.begin(((Call) call[0]).number, Arrays.copyOfRange(call, 1, call.length));
    }

    @Test
    void counterServerContinuesAfterEveryRestore() {
        Image image = TestGuests.image(TestGuests.counterServer());
        SnapshotStorage store = new TestGuests.MapStore();
        Guest guest = Guest.create(image, store);
        guest.start(image, TestGuests.PROGRAM, START_MILLIS, SEED);
        guest.run(100_000, START_MILLIS, SEED);
        assertThat(guest.connect(0, PORT, 0) && guest.connect(1, PORT, 0)).isTrue();
        for (long expected = 1; expected <= 20; expected++) {
            guest.sendInput(expected % 2, new byte[1]);
            while (guest.isRunnable()) {
                guest.run(300, START_MILLIS, SEED);
                guest.snapshot();
                guest = Guest.restore(image, store);
            }
            byte[] reply = guest.takeOutput(expected % 2, 100);
            assertThat(reply).hasSize(8).startsWith((byte) expected);
        }
    }
}
