package io.pbft.guest.machine;

import static io.pbft.guest.cpu.assembler.Assembler.A0;
import static io.pbft.guest.cpu.assembler.Assembler.T0;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.testing.AccessCounter;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.guest.cpu.assembler.Assembler;
import io.pbft.guest.cpu.assembler.ElfWriter;
import io.pbft.guest.linux.TestGuests;
import io.pbft.guest.wire.GuestLimits;
import io.pbft.guest.wire.GuestRequest;
import io.pbft.guest.wire.LaunchSpec;
import io.pbft.guest.wire.SocketInput;
import io.pbft.replica.Operation;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Checks that the replica's work for a request is small, or is charged to the batch. */
class HostWorkTest {
    private static final String NAME = "guest";

    private final TestReplica replica = new TestReplica(SnapshotPolicy.DEFAULT);
    private final AccessCounter counter = new AccessCounter();

    @Test
    void scansDoNotPassOverKeysThatEarlierRequestsDeleted() {
        Bytes chunk = Bytes.wrap(new byte[GuestLimits.CHUNK_BYTES]);
        for (int image = 0; image < 50; image++) {
            // The image is invalid, so its last chunk discards it.
            int chunks = image == 0 ? 200 : 1;
            Digest digest = Digest.of(Bytes.utf8("image " + image));
            metered(new GuestRequest.AnnounceImage(digest, chunks));
            for (int i = 0; i < chunks; i++) {
                metered(new GuestRequest.UploadChunk(digest, i, chunk));
            }
        }
        for (boolean more = true; more; ) {
            more = metered(new GuestRequest.CollectGarbage()).get(0) == 1;
        }
        assertThat(counter.deletedKeys).hasSizeGreaterThan(250);
        assertThat(counter.deletedEntriesScanned).isZero();
    }

    @Test
    void shortReadOfAnImageFetchesLittleOfTheState() {
        replica.start(
                NAME, TestGuests.executable(new Assembler().label("l").j("l").bytes(new byte[1 << 20])));
        long size = TestGuests.executable(new Assembler().bytes(new byte[1 << 20])).length;
        metered(new GuestRequest.ReadFile(NAME, TestGuests.PATH, size - 1));
        assertThat(counter.bytesRead).isBetween(1L, 20_000L);
    }

    @Test
    void floodOfAnnouncementsIsLimited() {
        replica.sameBatch = true;
        assertThatThrownBy(() -> IntStream.range(0, 200)
                        .forEach(i -> replica.call(new GuestRequest.AnnounceImage(Digest.of(Bytes.EMPTY), 1))))
                .hasMessageContaining("Try again");
    }

    @Test
    void refusedInputsAndBlockedConnectionsAreCharged() {
        replica.start(NAME, TestGuests.counterServer());
        replica.connect(NAME);
        List<Integer> ids = IntStream.rangeClosed(1, 1_000).boxed().toList();
        List<SocketInput> refused = ids.stream()
                .map(id -> new SocketInput(id, 1, Bytes.EMPTY, SocketInput.End.NONE))
                .toList();
        assertThat(costOf(new GuestRequest.Step(NAME, 1, 2, refused, List.of(), false)))
                .isGreaterThan(100_000);
        assertThat(costOf(new GuestRequest.Step(NAME, 1, 3, List.of(), ids, false)))
                .isGreaterThan(2 * Supervisor.STEP_CHARGE);
        long untilSnapshot = replica.transact(false, state -> GuestProgress.of(state, NAME).logInstructions);
        assertThat(untilSnapshot).isGreaterThan(100_000);
    }

    @Test
    void snapshotsAndStartsAreCharged() {
        Assembler hog =
                new Assembler().syscall(222, 0, 1L << 30, 3, 0x22, -1, 0).li(T0, 4_096);
        hog.label("next").sd(A0, A0, 0).add(A0, A0, T0).j("next");
        TestReplica.startRequests(NAME, TestGuests.executable(hog), 0).forEach(replica::call);
        for (long before = replica.snapshots; replica.snapshots == before; ) {
            replica.idle(NAME);
        }
        replica.seq += 1_000;
        // The restart unmaps about 20 MiB, and deletes those pages in its snapshot.
        assertThat(costOf(new GuestRequest.Restart(NAME, LaunchSpec.UNCHANGED))).isGreaterThan(1_000_000);
    }

    @Test
    void floodOfRestartsLeavesBatchesForTheSnapshotsOfOtherGuests() {
        TestReplica eager = new TestReplica(TestReplica.EAGER);
        eager.start(NAME, TestGuests.counterServer());
        eager.start("restarted", TestGuests.counterServer());
        eager.sameBatch = true;
        for (int batch = 0; batch < 40; batch++) {
            eager.seq++;
            eager.call(new GuestRequest.Restart("restarted", LaunchSpec.UNCHANGED));
            eager.idle(NAME);
        }
        assertThat(eager.status(NAME).steps()).isGreaterThan(30);
    }

    @Test
    void snapshotDoesNotShortenTheDelayAfterALaunch() {
        SnapshotPolicy policy = SnapshotPolicy.DEFAULT;
        replica.transact(false, state -> {
            HeapQuota launch = new HeapQuota(state, 100, policy);
            launch.recordSnapshot(10 * policy.bytesPerBatch());
            launch.recordLaunch();
            new HeapQuota(state, 110, policy).recordSnapshot(1);
            assertThat(new HeapQuota(state, 119, policy).allowsLaunch()).isFalse();
            assertThat(new HeapQuota(state, 120, policy).allowsLaunch()).isTrue();
            new HeapQuota(state, 120, policy).recordSnapshot(1);
            assertThat(new HeapQuota(state, 120, policy).allowsLaunch()).isFalse();
            return true;
        });
    }

    @Test
    void snapshotIsChargedForTheLargerOfItselfAndItsLog() {
        // With one byte per batch, the delay equals the charge.
        TestReplica exact = new TestReplica(new SnapshotPolicy(16 << 20, 100_000_000, 4 << 20, 1_024, 1));
        exact.start(NAME, TestGuests.counterServer());
        exact.connect(NAME);
        SocketInput refused = new SocketInput(1, 1, Bytes.wrap(new byte[200_000]), SocketInput.End.NONE);
        exact.step(NAME, 1, 2, refused);
        long logBytes = exact.transact(false, state -> GuestProgress.of(state, NAME).logBytes);
        exact.seq += 10_000_000;
        exact.call(new GuestRequest.Restart(NAME, LaunchSpec.UNCHANGED));
        long charge = exact.transact(false, state -> GuestProgress.of(state, NAME).snapshotCooldownBatches);
        assertThat(charge).isEqualTo(logBytes);
    }

    @Test
    void fullSocketBuffersCountSeveralTimesTowardsTheSnapshotRate() {
        // Fills a socket pair with 256 KiB.
        Assembler code = new Assembler().syscall(199, 1, 0x801, 0, ElfWriter.DATA_ADDRESS);
        code.syscall(64, 3, ElfWriter.DATA_ADDRESS, 1 << 20).label("loop").j("loop");
        TestReplica eager = new TestReplica(TestReplica.EAGER);
        eager.start(NAME, TestGuests.executable(code));
        while (eager.snapshots < 2) {
            eager.idle(NAME);
        }
        long batches = eager.transact(false, state -> GuestProgress.of(state, NAME).snapshotCooldownBatches);
        assertThat(batches * TestReplica.EAGER.bytesPerBatch()).isGreaterThan(2 * (256 << 10));
    }

    /** Executes a request in a new batch, and returns how much of the main budget it has used. */
    private long costOf(GuestRequest request) {
        replica.call(request);
        return BatchBudget.MAIN_INSTRUCTIONS
                - replica.transact(false, state -> new BatchBudget(state, replica.seq, "").availableInstructions());
    }

    private Bytes metered(GuestRequest request) {
        Operation operation = replica.operation(request.encode());
        return replica.transact(true, state -> replica.machine.apply(operation, counter.wrap(state)));
    }
}
