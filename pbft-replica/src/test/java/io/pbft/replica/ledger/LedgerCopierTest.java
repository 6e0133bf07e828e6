package io.pbft.replica.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.proof.EraProofChain.ProofResponse;
import io.pbft.replica.ledger.files.MemoryLedgerFiles;
import io.pbft.replica.ledger.testing.SignedHistory;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests gap filling, following and scrubbing with correct, partial and lying sources. */
class LedgerCopierTest {
    private final SignedHistory history = new SignedHistory()
            .execute(5, "a")
            .checkpoint()
            .execute(6, "b")
            .reconfigure()
            .execute(9, "c")
            .checkpoint();
    private final MemoryLedgerFiles files = new MemoryLedgerFiles();
    private final LedgerDirectory directory = history.open(files);
    private final LedgerCopier copier = new LedgerCopier(directory, SignedHistory.SCHEME, Runnable::run);

    private static LedgerSource complete(SignedHistory written) {
        return written.write(new MemoryLedgerFiles()).source();
    }

    private static void run(Function<List<LedgerSource>, CompletableFuture<Boolean>> step, LedgerSource... sources) {
        for (int steps = 0; step.apply(List.of(sources)).join(); steps++) {
            assertThat(steps).isLessThan(100);
        }
    }

    private void assertComplete() {
        assertThat(directory.gaps().ranges()).isEmpty();
        assertThat(directory.head()).contains(history.head());
        assertThat(history.read(directory.source())).isEqualTo(history.bodies);
    }

    @Test
    @Tag("slow")
    void observerCopiesErasEntriesAndHeadsAndThenFollows() {
        history.execute(LedgerLayout.SEGMENT_ENTRIES, "d").checkpoint();
        new TestFollower(directory).follow(complete(history));
        history.execute(2, "e").reconfigure().execute(1, "f").checkpoint();

        new TestFollower(directory).follow(complete(history));

        assertComplete();
        LedgerReader reader = new LedgerReader(directory.source());
        assertThat(reader.heads(0).join()).isEqualTo(history.heads.subList(0, 3));
        assertThat(reader.heads(1).join()).isEqualTo(history.heads.subList(3, 6));
        assertThat(reader.verifiedHead(history.genesis, SignedHistory.SCHEME)
                        .join()
                        .certificate())
                .isEqualTo(history.head());
    }

    /** The omitted change was approved with a key that the next change retires, so it cannot be applied afterwards. */
    @Test
    void copyRecoversFromASourceThatOmittedAnAdministratorsKeyChange() {
        history.rotateAdministrator(1).rotateAdministrator(0).reconfigure(0).checkpoint();
        LedgerDirectory faulty = history.write(new MemoryLedgerFiles());
        ProofResponse genuine = history.eras.get(1);
        faulty.putEra(
                2, new ProofResponse(genuine.proofs(), genuine.adminKeyChanges().subList(1, 2)));
        new TestFollower(directory).follow(faulty.source());
        assertComplete();
        history.reconfigure(0).reconfigure(1).execute(1, "d").checkpoint();

        new TestFollower(directory).follow(complete(history));

        assertComplete();
        assertThat(new LedgerReader(directory.source())
                        .verifiedHead(history.genesis, SignedHistory.SCHEME)
                        .join()
                        .certificate())
                .as("an auditor can follow the copy")
                .isEqualTo(history.head());
    }

    @Test
    void gapClosesIfOnlyTheSourcesTogetherHaveItsEntries() {
        LedgerDirectory early = history.open(new MemoryLedgerFiles());
        history.append(early, 3, 11);
        early.sync();
        LedgerDirectory late = history.open(new MemoryLedgerFiles());
        history.append(late, 7, 20);
        late.sync();
        // The first entries exist only in the own tail, which was never certified.
        history.append(directory, 0, 3);
        history.append(directory, 13, 20);
        directory.certify(history.head());
        assertThat(directory.gaps().ranges()).containsExactly(new EntryRanges.Range(0, 13));

        run(copier::fillGap, early.source(), late.source());

        assertComplete();
    }

    @Test
    @Tag("slow")
    void sourceThatCorruptsAnyResponseStoresNothingWrong() {
        LedgerSource correct = complete(history);
        Random random = new Random(1);
        for (int corrupted = 0; corrupted < 30; corrupted++) {
            AtomicInteger left = new AtomicInteger(corrupted);
            LedgerSource lying =
                    (file, offset, length) -> correct.read(file, offset, length).thenApply(content -> {
                        byte[] bytes = content.toByteArray();
                        if (left.getAndDecrement() <= 0 && bytes.length > 0) {
                            bytes[random.nextInt(bytes.length)] ^= 1;
                        }
                        return Bytes.wrap(bytes);
                    });
            LedgerDirectory copy = history.open(new MemoryLedgerFiles());

            TestFollower follower = new TestFollower(copy).follow(lying, correct);

            assertThat(history.read(copy.source())).isEqualTo(history.bodies);
            assertThat(history.heads)
                    .containsAll(new LedgerReader(copy.source()).heads(0).join());
            assertThat(follower.forks).isEmpty();
        }
    }

    @Test
    void selfConsistentForgeryAndFailingSourceAreSkipped() {
        directory.resume(history.frontier(20));
        directory.certify(history.head());
        LedgerSource forged = complete(new SignedHistory().execute(20, "forged").checkpoint());
        LedgerSource failing = (file, offset, length) -> CompletableFuture.failedFuture(new StorageFailure("broken"));

        run(copier::fillGap, failing, forged);
        assertThat(directory.gaps().count()).isEqualTo(20);
        assertThat(copier.lastFailure().orElseThrow()).contains("do not lead to the certified root");

        run(copier::fillGap, failing, forged, complete(history));
        assertComplete();
    }

    @Test
    void sourceThatDripsValidResponsesServesOnlyOneStep() {
        LedgerSource correct = complete(history);
        AtomicLong nanos = new AtomicLong();
        LedgerSource dripping = (file, offset, length) -> {
            nanos.addAndGet(RemoteLedgerSource.TIMEOUT_NANOS - 1);
            return correct.read(file, offset, length);
        };
        LedgerCopier timed = new LedgerCopier(directory, SignedHistory.SCHEME, Runnable::run, nanos::get);
        directory.certify(history.head());

        int slowSteps = 0;
        while (!directory.head().equals(Optional.of(history.head()))
                || !directory.gaps().isEmpty()) {
            long before = nanos.get();
            assertThat(timed.fillGap(List.of(dripping, correct)).join()).isTrue();
            slowSteps += nanos.get() > before ? 1 : 0;
        }

        assertComplete();
        assertThat(slowSteps).isEqualTo(1);
    }

    @Test
    void deadSourceDoesNotGetEveryOtherTurnIfTheCorrectOneIsSlow() {
        AtomicLong nanos = new AtomicLong();
        AtomicInteger timeouts = new AtomicInteger();
        MemoryLedgerFiles source = new MemoryLedgerFiles();
        LedgerSource slow = (file, offset, length) -> {
            nanos.addAndGet(file.equals("ranges") ? 2 * SourceRotation.SLOW_NANOS : 0);
            return LedgerSource.of(source).read(file, offset, length);
        };
        LedgerSource dead = (file, offset, length) -> {
            if (file.equals("ranges")) {
                timeouts.incrementAndGet();
                nanos.addAndGet(RemoteLedgerSource.TIMEOUT_NANOS);
            }
            return CompletableFuture.failedFuture(new StorageFailure("no response"));
        };
        history.write(source);
        history.write(files);
        LedgerDirectory copy = history.open(files);
        LedgerCopier timed = new LedgerCopier(copy, SignedHistory.SCHEME, Runnable::run, nanos::get);

        for (int step = 0; step < 20; step++) {
            files.replace("index/0/0", Bytes.EMPTY);
            copy.discard(0, 20);
            assertThat(timed.fillGap(List.of(dead, slow)).join()).isTrue();
        }

        assertThat(timeouts).hasValue(1);
    }

    @Test
    void prunedEntriesAreNoGap() {
        directory.certify(PrunedSourcesTest.HISTORY.head());
        files.replace("pruned", Bytes.wrap(ByteBuffer.allocate(8).putLong(4_096).array()));

        assertThat(directory.gaps().ranges()).containsExactly(new EntryRanges.Range(4_096, 4_101));
    }

    @Test
    void lostInventoryIsRebuiltWithoutOtherCopies() {
        history.write(files);
        files.replace("ranges", Bytes.utf8("garbage"));
        LedgerDirectory reopened = new LedgerDirectory(files);

        run(new LedgerCopier(reopened, SignedHistory.SCHEME, Runnable::run)::fillGap);

        assertThat(reopened.gaps().ranges()).isEmpty();
    }

    @Test
    @Tag("slow")
    void scrubberAndCopierRefetchAnyCorruptByte() {
        LedgerSource correct = complete(history);
        for (String file : List.of("index/0/0", "bodies/0/0")) {
            for (int offset = 0; offset < 3_100; offset += 53) {
                MemoryLedgerFiles disk = new MemoryLedgerFiles();
                LedgerDirectory copy = history.write(disk);
                disk.write(file, offset, Bytes.wrap(new byte[] {
                    (byte) ~disk.read(file, offset, 1).get(0)
                }));
                List<RuntimeException> found = new ArrayList<>();
                LedgerScrubber scrubber = new LedgerScrubber(copy, copier, found::add);

                scrubber.step();
                // Without the heads, the copier verifies no signatures, which keeps this test fast.
                run(
                        new LedgerCopier(copy, SignedHistory.SCHEME, Runnable::run)::fillGap,
                        (name, from, length) -> correct.read(name.replace("heads", "none"), from, length));

                assertThat(found).as("%s at %d", file, offset).hasSize(1);
                assertThat(history.read(copy.source())).isEqualTo(history.bodies);
                assertThat(copy.gaps().ranges()).isEmpty();
            }
        }
    }

    @Test
    void genesisNeedsEnoughMatchingSources() {
        LedgerDirectory joined = new LedgerDirectory(new MemoryLedgerFiles());
        LedgerCopier joining = new LedgerCopier(joined, SignedHistory.SCHEME, Runnable::run);
        LedgerSource lying = (file, offset, length) -> CompletableFuture.completedFuture(Bytes.utf8("{}"));

        assertThat(joining.copyGenesis(List.of(lying, directory.source()), 2).join())
                .isFalse();
        assertThat(joining.copyGenesis(List.of(lying, directory.source(), directory.source()), 2)
                        .join())
                .isTrue();

        new TestFollower(joined).follow(complete(history));
        assertThat(joined.head()).contains(history.head());
    }
}
