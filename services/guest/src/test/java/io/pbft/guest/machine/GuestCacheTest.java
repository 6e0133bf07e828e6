package io.pbft.guest.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.guest.cpu.assembler.ElfWriter;
import io.pbft.guest.linux.KernelVersion;
import io.pbft.guest.linux.TestGuests;
import io.pbft.guest.wire.GuestRequest;
import io.pbft.guest.wire.LaunchSpec;
import io.pbft.guest.wire.SocketInput;
import io.pbft.guest.wire.StepResult;
import io.pbft.replica.Operation;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that the running guest is only a cache of the state. */
class GuestCacheTest {
    private static final String NAME = "counter";

    /** The address of the counter in {@link TestGuests#counterServer}. */
    private static final long COUNTER = ElfWriter.DATA_ADDRESS + 32;

    private final TestReplica steady = new TestReplica(TestReplica.EAGER);
    private final TestReplica disturbed = new TestReplica(TestReplica.EAGER);
    private long nextStep;

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4})
    @Tag("slow")
    void droppedCachesUndoneOperationsAndRollbacksChangeNoResultOrRoot(long seed) {
        Random random = new Random(seed);
        startBoth();
        List<StateView.Entry> checkpoint = disturbed.entries();
        List<Operation> sinceCheckpoint = new ArrayList<>();
        long outputBytes = 0;
        for (int i = 0; i < 250; i++) {
            switch (random.nextInt(12)) {
                case 0 -> disturbed.dropCache(random.nextBoolean() ? 0 : Long.MAX_VALUE);
                case 1, 2 -> disturbed.apply(operation(request(random), random), false);
                case 3 -> {
                    disturbed.install(checkpoint);
                    sinceCheckpoint.forEach(operation -> disturbed.apply(operation, true));
                }
                case 4, 5 -> {
                    checkpoint = disturbed.entries();
                    sinceCheckpoint.clear();
                }
                default -> {}
            }
            GuestRequest request = request(random);
            Operation operation = operation(request, random);
            sinceCheckpoint.add(operation);
            Bytes result = steady.apply(operation, true);
            nextStep += request instanceof GuestRequest.Step
                            && StepResult.decode(result).executed()
                    ? 1
                    : 0;
            outputBytes += result.size();
            assertThat(disturbed.apply(operation, true)).as("result %d", i).isEqualTo(result);
            assertThat(disturbed.root()).as("root %d", i).isEqualTo(steady.root());
        }
        assertThat(steady.notes).isEmpty();
        assertThat(disturbed.notes).contains("reloaded", "replayed").doesNotContain("differed", "failed");
        assertThat(steady.status(NAME).snapshots()).isGreaterThan(20);
        assertThat(outputBytes).isGreaterThan(20_000);
    }

    private Operation operation(GuestRequest request, Random random) {
        steady.timeMillis += random.nextInt(200);
        steady.sameBatch = random.nextInt(4) == 0;
        return steady.operation(request.encode());
    }

    private GuestRequest request(Random random) {
        return switch (random.nextInt(50)) {
            case 0 -> new GuestRequest.Restart(NAME, LaunchSpec.UNCHANGED);
            case 1 -> new GuestRequest.Status(NAME);
            case 2 -> new GuestRequest.ReadLog(NAME);
            case 3 -> new GuestRequest.ReadFile(NAME, TestGuests.PATH, random.nextInt(100));
            default -> {
                List<SocketInput> inputs = new ArrayList<>();
                for (int connection = 0; connection < 4 && nextStep > 0; connection += 1 + random.nextInt(2)) {
                    inputs.add(new SocketInput(
                            connection,
                            random.nextInt(5) == 0 ? TestGuests.PORT : 0,
                            Bytes.wrap(new byte[random.nextInt(20)]),
                            List.of(SocketInput.End.NONE, SocketInput.End.SHUTDOWN, SocketInput.End.CLOSE)
                                    .get(Math.max(0, random.nextInt(30) - 27))));
                }
                yield new GuestRequest.Step(NAME, 1, nextStep, inputs, List.of(random.nextInt(8)), false);
            }
        };
    }

    @Test
    void stateTransferRecoversAReplicaWhoseGuestMemoryWasCorrupted() {
        connectBoth();
        assertThat(disturbed.increment(NAME, 2)).isEqualTo(steady.increment(NAME, 2));
        flipBit(COUNTER);
        assertThat(disturbed.increment(NAME, 3)).isNotEqualTo(steady.increment(NAME, 3));
        assertThat(disturbed.root()).isNotEqualTo(steady.root());

        disturbed.install(steady.entries());

        assertThat(disturbed.increment(NAME, 4))
                .isEqualTo(steady.increment(NAME, 4))
                .isEqualTo(3);
        assertThat(disturbed.root()).isEqualTo(steady.root());
    }

    @Test
    void replicaThatRestartsWithACorruptLogKeepsRunning() {
        connectBoth();
        disturbed.increment(NAME, 2);
        flipBit(COUNTER);
        disturbed.increment(NAME, 3);
        disturbed.dropCache(Long.MAX_VALUE);
        assertThat(disturbed.increment(NAME, 4)).isEqualTo(3);
        assertThat(disturbed.notes).contains("differed");
    }

    @Test
    void corruptUnchangedPageIsReloadedBeforeItSpreads() {
        connectBoth();
        for (int step = 2; step < 20; step++) {
            assertThat(disturbed.increment(NAME, step)).isEqualTo(steady.increment(NAME, step));
        }
        // The server has written this page once, before the last snapshot.
        flipBit(ElfWriter.DATA_ADDRESS + 2 * 4_096 + 100);
        for (int i = 0; i < 40; i++) {
            assertThat(disturbed.idle(NAME)).isEqualTo(steady.idle(NAME));
        }
        for (int step = 20; step < 80; step++) {
            assertThat(disturbed.increment(NAME, step)).isEqualTo(steady.increment(NAME, step));
        }
        assertThat(disturbed.notes).containsExactly("reloaded");
        assertThat(disturbed.root()).isEqualTo(steady.root());
    }

    @Test
    void chainCoversTheTimeAndSeedOfAStart() {
        startBoth();
        assertThat(List.of(chainAfterStart(1, "a"), chainAfterStart(2, "a"), chainAfterStart(1, "b")))
                .doesNotHaveDuplicates();
    }

    private Digest chainAfterStart(long timeMillis, String seed) {
        return steady.transact(false, state -> {
            CachedGuest cache = new CachedGuest(NAME, GuestListener.NONE);
            cache.attachState(state, 0);
            GuestProgress head = new GuestProgress();
            cache.start(
                    head,
                    GuestDefinition.of(state, NAME),
                    KernelVersion.LATEST,
                    timeMillis,
                    Digest.of(Bytes.utf8(seed)));
            return head.historyDigest;
        });
    }

    private void flipBit(long address) {
        disturbed.transact(true, state -> {
            disturbed.machine.injectFault(NAME, Operation.of(Bytes.EMPTY), state, memory -> memory.flipBit(address));
            return true;
        });
    }

    private void startBoth() {
        steady.start(NAME, TestGuests.counterServer());
        disturbed.start(NAME, TestGuests.counterServer());
    }

    private void connectBoth() {
        startBoth();
        steady.connect(NAME);
        disturbed.connect(NAME);
    }
}
