package io.pbft.guest.machine;

import static io.pbft.guest.cpu.assembler.Assembler.A0;
import static io.pbft.guest.cpu.assembler.Assembler.T0;
import static io.pbft.guest.cpu.assembler.Assembler.T1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.testing.ForwardingState;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.guest.cpu.assembler.Assembler;
import io.pbft.guest.cpu.assembler.ElfWriter;
import io.pbft.guest.linux.TestGuests;
import io.pbft.guest.wire.GuestRequest;
import io.pbft.guest.wire.GuestStatus;
import io.pbft.guest.wire.SocketInput;
import io.pbft.guest.wire.SocketOutput;
import io.pbft.guest.wire.StepResult;
import io.pbft.replica.Operation;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.LongBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Checks that a misbehaving guest affects neither the replica nor a well-behaved neighbor. */
class HostileGuestTest {
    private static final String NEIGHBOR = "counter";
    private static final String HOSTILE = "hostile";

    private final TestReplica replica = new TestReplica(SnapshotPolicy.DEFAULT);

    @BeforeEach
    void startNeighbor() {
        replica.start(NEIGHBOR, TestGuests.counterServer());
        replica.connect(NEIGHBOR);
    }

    @Test
    void endlessLoopIsLimitedPerBatchAndLeavesTimeForOthers() {
        replica.start(HOSTILE, TestGuests.endlessLoop());
        long before = replica.status(HOSTILE).instructions();
        replica.sameBatch = true;
        for (int i = 0; i < 200; i++) {
            assertThat(replica.idle(HOSTILE).hasMoreWork()).isTrue();
        }
        assertThat(replica.increment(NEIGHBOR, 2)).isEqualTo(1);
        assertThat(replica.status(HOSTILE).instructions() - before)
                .isBetween(
                        BatchBudget.MAIN_INSTRUCTIONS,
                        BatchBudget.MAIN_INSTRUCTIONS + BatchBudget.RESERVE_INSTRUCTIONS + BatchBudget.RESERVE_GRANT);
        replica.sameBatch = false;
        assertThat(replica.idle(HOSTILE).executed()).isTrue();
    }

    @Test
    void floodOfEmptyStepsIsDeferredWithoutEffect() {
        replica.seq++;
        replica.sameBatch = true;
        int number = 2;
        while (replica.step(NEIGHBOR, 1, number).executed()) {
            assertThat((number++ - 2) * Supervisor.STEP_CHARGE)
                    .isLessThan(BatchBudget.MAIN_INSTRUCTIONS + BatchBudget.RESERVE_INSTRUCTIONS);
        }
        Digest root = replica.root();
        assertThat(replica.step(NEIGHBOR, 1, number, TestReplica.oneByte())).isEqualTo(StepResult.DEFERRED);
        assertThat(replica.root()).isEqualTo(root);
        replica.sameBatch = false;
        assertThat(replica.increment(NEIGHBOR, number)).isEqualTo(1);
    }

    @Test
    void forwarderKeepsItsSessionWhileItsStepsAreDeferred() {
        replica.sameBatch = true;
        for (long waited = 0; waited < 2 * Sessions.TIMEOUT_MILLIS; waited += 1_000) {
            replica.seq++;
            replica.timeMillis += 1_000;
            assertThat(replica.idle(NEIGHBOR).executed()).isTrue();
            replica.transact(true, state -> {
                new BatchBudget(state, replica.seq, NEIGHBOR)
                        .charge(BatchBudget.MAIN_INSTRUCTIONS + BatchBudget.RESERVE_INSTRUCTIONS);
                return true;
            });
            assertThat(replica.step(NEIGHBOR, 1, 2, TestReplica.oneByte())).isEqualTo(StepResult.DEFERRED);
            assertThat(replica.step(NEIGHBOR, 2, 0)).isEqualTo(StepResult.DEFERRED);
        }
        replica.sameBatch = false;
        assertThat(replica.increment(NEIGHBOR, 2)).isEqualTo(1);
        assertThat(replica.status(NEIGHBOR).forwarders()).isOne();
    }

    @Test
    void floodOfFileReadsIsLimitedEvenIfTheFileIsMissing() {
        replica.sameBatch = true;
        assertThatThrownBy(() -> {
                    for (int i = 0; i < 50; i++) {
                        replica.call(new GuestRequest.ReadFile(NEIGHBOR, "/missing", 0));
                    }
                })
                .hasMessageContaining("Too many clients");
        assertThat(replica.increment(NEIGHBOR, 2)).isEqualTo(1);
    }

    @Test
    void clientWithoutSpaceForResultsCannotMakeTheGuestReload() {
        ByteArrayOutputStream received = new ByteArrayOutputStream();
        SocketInput input = new SocketInput(0, 0, Bytes.wrap(new byte[200]), SocketInput.End.NONE);
        int number = 2;
        for (int space = 0; received.size() < 200 * Long.BYTES; space++) {
            assertThat(space).isLessThan(200);
            List<SocketInput> inputs =
                    number == 2 ? List.of(input, new SocketInput(1, 1, Bytes.EMPTY, SocketInput.End.NONE)) : List.of();
            Operation step = replica.operation(
                            new GuestRequest.Step(NEIGHBOR, 1, number, inputs, List.of(), false).encode())
                    .withResultBytesMax(space);
            Digest root = replica.root();
            Bytes result = replica.apply(step, true);
            if (result.size() > space) {
                assertThat(replica.root())
                        .as("a step that will be rolled back has no effect")
                        .isEqualTo(root);
            } else {
                StepResult.decode(result)
                        .outputs()
                        .forEach(output -> received.writeBytes(output.data().toByteArray()));
                number++;
            }
        }
        LongBuffer counters = ByteBuffer.wrap(received.toByteArray())
                .order(ByteOrder.LITTLE_ENDIAN)
                .asLongBuffer();
        for (long expected = 1; expected <= 200; expected++) {
            assertThat(counters.get()).isEqualTo(expected);
        }
        assertThat(replica.notes).isEmpty();
    }

    @Test
    void guestsShareTheDirtyPagesAndTheSnapshotRateAndAllProgress() {
        int share = 1 << 20;
        SnapshotPolicy policy = new SnapshotPolicy(share, Long.MAX_VALUE, Long.MAX_VALUE, Integer.MAX_VALUE, 128 << 10);
        TestReplica busy = new TestReplica(policy);
        Assembler writer = new Assembler().li(T0, 4_096).li(T1, ElfWriter.DATA_ADDRESS + TestGuests.DATA_BYTES);
        writer.label("all")
                .li(A0, ElfWriter.DATA_ADDRESS)
                .label("next")
                .sd(A0, A0, 0)
                .add(A0, A0, T0)
                .bne(A0, T1, "next")
                .j("all");
        List<String> names = new ArrayList<>(List.of("a", "b", "c"));
        for (String name : names) {
            busy.seq += 100;
            busy.start(name, TestGuests.executable(writer));
        }
        busy.seq += 100;
        busy.sameBatch = true;
        long unpaid = 0;
        for (int batch = 1; batch <= 100; batch++) {
            busy.seq++;
            long before = busy.snapshotBytes;
            for (int i = 0; i < 3; i++) {
                names.forEach(busy::idle);
            }
            unpaid = Math.max(0, unpaid - policy.bytesPerBatch()) + busy.snapshotBytes - before;
            assertThat(unpaid).as("bytes written ahead of the rate").isLessThan(share * 7L / 4);
            assertThat(names.stream().mapToLong(name -> dirtyBytes(busy, name)).sum())
                    .isLessThan(share * 9L / 4);
            Collections.rotate(names, batch % 3);
        }
        busy.seq++;
        assertThat(names).allMatch(name -> busy.status(name).snapshots() > 4);
    }

    private static long dirtyBytes(TestReplica replica, String name) {
        long[] bytes = {0};
        return replica.transact(true, state -> {
            replica.machine.injectFault(
                    name, Operation.of(Bytes.EMPTY), state, memory -> bytes[0] = memory.dirtyBytes());
            return bytes[0];
        });
    }

    @Test
    void malformedExecutableExitsAndRestartsAtALimitedRate() {
        replica.start(HOSTILE, Arrays.copyOf(TestGuests.counterServer(), 70));
        for (int i = 0; i < 50; i++) {
            replica.timeMillis += Supervisor.RESTART_INTERVAL_MILLIS / 10;
            assertThat(replica.idle(HOSTILE).hasMoreWork()).isFalse();
        }
        GuestStatus status = replica.status(HOSTILE);
        assertThat(status.phase()).isEqualTo(GuestStatus.Phase.EXITED);
        assertThat(status.lastExit()).startsWith("status 127");
        assertThat(status.starts()).isEqualTo(6);
        assertThat(replica.increment(NEIGHBOR, 2)).isEqualTo(1);
        assertThat(replica.notes).isEmpty();
    }

    @Test
    void memoryHogIsThrottledAndKilledAtItsLimit() {
        long limit = 48 << 20;
        // Maps 1 GiB, and writes to one page after another.
        Assembler hog =
                new Assembler().syscall(222, 0, 1L << 30, 3, 0x22, -1, 0).li(T0, 4_096);
        hog.label("next").sd(A0, A0, 0).add(A0, A0, T0).j("next");
        long firstSeq = replica.seq;
        TestReplica.startRequests(HOSTILE, TestGuests.executable(hog), limit).forEach(replica::call);
        int step = 2;
        for (GuestStatus status = replica.status(HOSTILE);
                status.lastExit().isEmpty();
                status = replica.status(HOSTILE)) {
            assertThat(status.memoryBytes()).isLessThanOrEqualTo(limit);
            assertThat(replica.snapshotBytes)
                    .isLessThan((replica.seq - firstSeq) * SnapshotPolicy.DEFAULT.bytesPerBatch() + (26 << 20));
            assertThat(replica.increment(NEIGHBOR, step)).isEqualTo(step - 1);
            replica.idle(HOSTILE);
            assertThat(step++).isLessThan(1_000);
        }
        assertThat(replica.status(HOSTILE).lastExit()).startsWith("status 137");
        assertThat(replica.snapshotBytes).isGreaterThan(limit / 2);
    }

    @Test
    void emulatorFailureKillsTheProcessInsteadOfFailingEveryStep() {
        // After a snapshot and an eviction, the emulator reads the state while it runs, and so passes the exception on.
        for (int i = 0; i < SnapshotPolicy.DEFAULT.logEntriesMax(); i++) {
            replica.idle(NEIGHBOR);
        }
        replica.transact(true, state -> {
            replica.machine.injectFault(NEIGHBOR, Operation.of(Bytes.EMPTY), state, memory -> memory.evictCleanPages());
            return true;
        });
        Operation step = replica.operation(
                new GuestRequest.Step(NEIGHBOR, 1, 2, List.of(TestReplica.oneByte()), List.of(), false).encode());
        Bytes result = replica.transact(true, state -> replica.machine.apply(step, new FailingOnce(state)));

        assertThat(StepResult.decode(result).outputs())
                .extracting(SocketOutput::end)
                .containsExactly(SocketOutput.End.CLOSE);
        assertThat(replica.status(NEIGHBOR).lastExit()).contains("defect in the emulator");
        replica.dropCache(0);
        replica.timeMillis += Supervisor.RESTART_INTERVAL_MILLIS;
        replica.idle(NEIGHBOR);
        assertThat(replica.status(NEIGHBOR).ports()).containsExactly(TestGuests.PORT);
        assertThat(replica.notes).contains("failed").doesNotContain("differed");
    }

    /** Throws when the emulator first loads a page. */
    private static final class FailingOnce extends ForwardingState {
        private boolean failed;

        FailingOnce(State state) {
            super(state);
        }

        @Override
        public Optional<Bytes> get(Bytes key) {
            if (key.get(0) == Keys.keySpacePrefix(0).get(0) && !failed) {
                failed = true;
                throw new ArithmeticException("injected");
            }
            return super.get(key);
        }
    }
}
