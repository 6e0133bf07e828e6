package io.pbft.guest.linux;

import static io.pbft.guest.cpu.assembler.Assembler.A0;
import static io.pbft.guest.cpu.assembler.Assembler.A1;
import static io.pbft.guest.cpu.assembler.Assembler.S0;
import static io.pbft.guest.cpu.assembler.Assembler.T0;
import static io.pbft.guest.cpu.assembler.Assembler.ZERO;
import static io.pbft.guest.cpu.assembler.ElfWriter.DATA_ADDRESS;
import static io.pbft.guest.linux.TestProcess.BUFFER;
import static io.pbft.guest.linux.TestProcess.CWD;
import static io.pbft.guest.linux.TestProcess.SEED;
import static io.pbft.guest.linux.TestProcess.START_MILLIS;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.guest.cpu.assembler.Assembler;
import io.pbft.guest.linux.TestProcess.Call;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class SchedulerTest {
    private final TestProcess process = new TestProcess();

    private static Guest run(Assembler code) {
        Image image = TestGuests.image(TestGuests.executable(code));
        Guest guest = Guest.create(image, new TestGuests.MapStore());
        guest.start(image, TestGuests.PROGRAM, START_MILLIS, SEED);
        guest.run(10_000_000, START_MILLIS, SEED);
        return guest;
    }

    /** Installs the code at the label "handler". */
    private static Assembler handling(int signal, long flags) {
        Assembler code = new Assembler()
                .li(S0, DATA_ADDRESS)
                .la(T0, "handler")
                .sd(T0, S0, 0)
                .li(T0, flags)
                .sd(T0, S0, 8);
        return code.syscall(134, signal, DATA_ADDRESS, 0, 8);
    }

    @Test
    void endlessLoopStopsAtTheBudget() {
        assertThat(process.guest.run(1_000_000, START_MILLIS, SEED)).isEqualTo(1_000_000);
        assertThat(process.guest.isRunnable()).isTrue();
    }

    @Test
    void expensiveCallIsPaidForBeforeItContinues() {
        process.begin(Call.READ.number, process.call(Call.OPEN, CWD, "/dev/urandom", 0), BUFFER, 2 << 20);
        for (int i = 0; i < 10; i++) {
            assertThat(process.guest.run(100_000, START_MILLIS, SEED)).isEqualTo(100_000);
            process.snapshotAndRestore();
        }
        assertThat(process.task().transferredBytes).isEqualTo(Descriptors.TRANSFER_BYTES_MAX);
        process.guest.run(20_000_000, START_MILLIS, SEED);
        assertThat(process.result()).isEqualTo(2 << 20);
    }

    @Test
    void sleepEndsAtItsDeadline() {
        process.block(Call.NANOSLEEP, new long[] {2, 0}, 0);
        process.snapshotAndRestore();
        assertThat(process.guest.deadlineMillis()).isEqualTo(START_MILLIS + 2001);
        process.run(1999);
        assertThat(process.guest.isRunnable()).isFalse();
        process.run(2001);
        assertThat(process.result()).isZero();
        assertThat(process.guest.deadlineMillis()).isEqualTo(Long.MAX_VALUE);
    }

    @Test
    void futexWakesTheLongestWaiterAndTimesOutTheOther() {
        process.createThread();
        process.createThread();
        for (process.thread = 2; process.thread > 0; process.thread--) {
            process.block(Call.FUTEX, BUFFER, 128, 0, new long[] {1, 0});
        }
        process.snapshotAndRestore();
        assertThat(process.call(Call.FUTEX, BUFFER, 128, 1)).isEqualTo(-Errno.EAGAIN);
        assertThat(process.call(Call.FUTEX, BUFFER, 129, 1)).isEqualTo(1);
        process.run(2000);
        process.thread = 2;
        assertThat(process.result()).isZero();
        process.thread = 1;
        assertThat(process.result()).isEqualTo(-Errno.ETIMEDOUT);
    }

    @Test
    void threadExitWakesItsJoiner() {
        long id = process.call(Call.CLONE, 0x310f00, 0, BUFFER, 0, BUFFER);
        process.block(Call.FUTEX, BUFFER, 0, id, 0);
        process.thread = 1;
        process.begin(Call.EXIT.number, 0);
        process.thread = 0;
        assertThat(process.result()).isZero();
        assertThat(process.guest.memory().readInt(BUFFER)).isZero();
    }

    @Test
    void threadsAreLimited() {
        for (int i = 1; i < Scheduler.THREADS_MAX; i++) {
            assertThat(process.createThread()).isPositive();
        }
        assertThat(process.createThread()).isEqualTo(-Errno.EAGAIN);
    }

    @Test
    void forkAndUnknownCallsAreCounted() {
        assertThat(process.call(Call.CLONE, 17)).isEqualTo(-Errno.ENOSYS);
        process.call(Call.EXECVE, "/program");
        process.begin(5000);
        process.begin(5001);
        assertThat(process.guest.unsupportedCalls()).isEqualTo(Map.of(-1, 2L, 220, 1L, 221, 1L));
    }

    @Test
    void memoryBeyondTheLimitEndsTheProcess() {
        Assembler code =
                new Assembler().syscall(222, 0, 1L << 32, 3, 0x22, -1, 0).li(T0, 4096);
        Guest guest = run(code.label("loop").sd(T0, A0, 0).add(A0, A0, T0).j("loop"));
        assertThat(guest.exitStatus()).isEqualTo(new Guest.Exit(137, "The program exceeded its memory limit."));
        assertThat(guest.memoryBytes()).isZero();
    }

    @Test
    void restartDeletesTheStoredPages() {
        process.call(Call.GETRANDOM, BUFFER, 100_000);
        process.guest.snapshot();
        process.restart();
        process.guest.snapshot();
        assertThat(process.store.entries.keySet().stream().filter(key -> key[0] == 'm'))
                .hasSize((int) process.guest.memoryBytes() / 4096);
    }

    @Test
    void randomBytesDependOnTheSeed() {
        Set<String> outputs = new TreeSet<>();
        for (byte seed : new byte[] {1, 2, 1}) {
            TestProcess other = new TestProcess();
            other.guest.run(0, START_MILLIS, new byte[] {seed});
            outputs.add(other.buffer(other.call(Call.GETRANDOM, BUFFER, 40)));
        }
        assertThat(outputs).hasSize(2);
    }

    @Test
    void signalInterruptsABlockedCall() {
        Assembler code = handling(Guest.SIGTERM, 0)
                .syscall(19, 0, 0)
                .syscall(63, 3, DATA_ADDRESS, 8)
                .syscall(94);
        Guest guest = run(code.label("handler").li(A0, 99).ret());
        guest.sendSignal(Guest.SIGTERM);
        guest.run(10_000, START_MILLIS, SEED);
        assertThat(guest.exitStatus().status()).isEqualTo(-Errno.EINTR & 0xff);
    }

    @Test
    void restartedCallSeesTheHandlersWrite() {
        Assembler code = handling(Guest.SIGTERM, 0x10000000)
                .syscall(19, 0, 0)
                .syscall(63, 3, DATA_ADDRESS, 8)
                .syscall(94);
        Guest guest = run(code.label("handler").syscall(64, 3, DATA_ADDRESS, 8).ret());
        guest.sendSignal(Guest.SIGTERM);
        guest.run(10_000, START_MILLIS, SEED);
        assertThat(guest.exitStatus().status()).isEqualTo(8);
    }

    @Test
    void faultHandlerReceivesTheAddress() {
        Assembler code =
                handling(11, 4).ld(T0, ZERO, 42).label("handler").ld(A0, A1, 16).syscall(94);
        assertThat(run(code).exitStatus().status()).isEqualTo(42);
    }

    @Test
    void handledFaultPaysForUnwindingTranslatedCalls() {
        Assembler code = handling(11, 4).ld(T0, ZERO, 42).label("handler").syscall(94);
        Assembler noFault =
                handling(11, 4).ld(T0, Assembler.SP, -8).label("handler").syscall(94);
        assertThat(run(code).kernel.cpuNanos - run(noFault).kernel.cpuNanos).isGreaterThan(4_000);
    }

    @Test
    void unhandledFaultNamesTheInstruction() {
        assertThat(run(new Assembler().ld(T0, ZERO, 0)).exitStatus())
                .isEqualTo(new Guest.Exit(139, "The program was terminated by signal 11 at instruction 0x10000."));
    }

    @Test
    void alarmIsADeadline() {
        process.call(Call.SETITIMER, 0, new long[] {0, 0, 1, 0}, 0);
        process.block(Call.POLL, 0, 0, 0, 0);
        process.run(process.guest.deadlineMillis() - START_MILLIS);
        assertThat(process.guest.exitStatus().status()).isEqualTo(128 + 14);
    }
}
