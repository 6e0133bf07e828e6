package io.pbft.replica.ledger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.replica.ledger.files.MemoryLedgerFiles;
import io.pbft.replica.ledger.testing.SignedHistory;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests an observer whose sources have pruned the first of two segments. */
class PrunedSourcesTest {
    static final int SEGMENT = LedgerLayout.SEGMENT_ENTRIES;
    static final SignedHistory HISTORY = new SignedHistory()
            .execute(5, "a")
            .checkpoint()
            .execute(SEGMENT, "b")
            .checkpoint();

    private static final LedgerHead TREE = HeadFrames.tree(HISTORY.head());
    private static final LedgerSource COMPLETE =
            HISTORY.write(new MemoryLedgerFiles()).source();
    private static final LedgerSource PRUNED = LedgerSource.of(prunedCopy());

    private final MemoryLedgerFiles files = new MemoryLedgerFiles();
    private final LedgerDirectory directory = HISTORY.open(files);
    private final LedgerReader reader = new LedgerReader(directory.source());
    private final TestFollower observer = new TestFollower(directory);

    static MemoryLedgerFiles prunedCopy() {
        MemoryLedgerFiles copy = new MemoryLedgerFiles();
        HISTORY.write(copy);
        copy.replace(LedgerLayout.bodiesFile(0), Bytes.EMPTY);
        copy.replace(LedgerLayout.PRUNED, new PruneMark(SEGMENT, SEGMENT).encode());
        return copy;
    }

    @Test
    void newObserverBecomesAPrunedCopyAndIsCompletedByALaterSource() {
        observer.follow(PRUNED);

        assertThat(reader.pruned()).isCompletedWithValue((long) SEGMENT);
        assertThat(directory.missingEntries()).isZero();
        assertThat(directory.prunedAtOrAfter(0)).hasValue(SEGMENT);
        assertThat(directory.prunedAtOrAfter(SEGMENT)).isEmpty();
        assertThat(reader.verifiedRecords(0, SEGMENT, TREE).join()).hasSize(SEGMENT);
        assertThat(reader.heads(0).join()).containsExactly(HISTORY.heads.get(0));

        LedgerDirectory restarted = HISTORY.open(files);
        new TestFollower(restarted).follow(PRUNED, COMPLETE);

        assertThat(restarted.pruned()).isZero();
        assertThat(HISTORY.read(restarted.source())).isEqualTo(HISTORY.bodies);
    }

    @Test
    void entriesThatTheOperatorPrunedAreNotFetchedFromACompleteSource() {
        MemoryLedgerFiles pruned = prunedCopy();

        new TestFollower(HISTORY.open(pruned)).follow(COMPLETE);

        assertThat(pruned.size(LedgerLayout.bodiesFile(0))).isZero();
    }

    @Test
    void entriesAreGivenUpOnlyIfAllCopiesAndMoreThanFReplicasHavePrunedThem() {
        List<LedgerSource> down = List.of(empty(), empty(), empty());
        observer.follow(List.of(), List.of(PRUNED, down.get(0), down.get(1), down.get(2)));
        observer.follow(PRUNED, down.get(0));

        assertThat(directory.missingEntries()).isEqualTo(SEGMENT);
        assertThat(observer.follower.sourceFailure().orElseThrow()).contains("pruned the operations before entry 4096");
        // A search must cope with the missing index, but must not guess a result within it.
        long seq = HISTORY.entries.get(SEGMENT + 2).seq();
        assertThat(LedgerScan.firstEntry(reader, TREE, 0, entry -> entry.seq() >= seq))
                .isEqualTo(SEGMENT + 2);
        assertThatThrownBy(() -> LedgerScan.firstEntry(reader, TREE, 0, entry -> entry.seq() >= 3))
                .isInstanceOf(LedgerException.class);

        observer.follow(List.of(), List.of(PRUNED, LedgerSource.of(prunedCopy()), down.get(1), down.get(2)));

        assertThat(directory.missingEntries()).isZero();
    }

    @Test
    void sourceThatClaimsToHavePrunedMoreThanItHasFails() {
        MemoryLedgerFiles corrupt = prunedCopy();
        corrupt.write(LedgerLayout.PRUNED, 2, Bytes.wrap(new byte[] {1}));

        observer.follow(LedgerSource.of(corrupt));

        assertThat(directory.missingEntries()).isEqualTo(TREE.size());
        assertThat(directory.pruned()).isZero();
        assertThat(observer.follower.pollFailures()).singleElement().asString().contains("more entries than it has");
    }

    @Test
    void markWithoutAChecksumIsCorrectedIfItCoversEntriesThatAreNotPruned() {
        MemoryLedgerFiles pruned = prunedCopy();
        LedgerDirectory owner = HISTORY.open(pruned);
        for (long entries : List.of((long) SEGMENT, 2L * SEGMENT, SEGMENT + (1L << 62))) {
            pruned.replace(
                    LedgerLayout.PRUNED,
                    Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(entries).array()));

            assertThat(owner.pruned()).isEqualTo(SEGMENT);
            assertThat(owner.correctPruneMark()).isEqualTo(entries != SEGMENT);
            assertThat(new LedgerReader(owner.source()).pruned()).isCompletedWithValue((long) SEGMENT);
        }
    }

    private static LedgerSource empty() {
        return LedgerSource.of(new MemoryLedgerFiles());
    }

    @Test
    void corruptMarkAndCorruptIndexOfPrunedEntriesAreRefetchedWithoutTheBodies() {
        MemoryLedgerFiles pruned = prunedCopy();
        Bytes mark = pruned.read(LedgerLayout.PRUNED, 0, 100);
        Bytes index = pruned.read(LedgerLayout.indexFile(0), 0, 1 << 20);
        pruned.write(LedgerLayout.PRUNED, 6, Bytes.wrap(new byte[] {0}));
        pruned.write(LedgerLayout.indexFile(0), 10, Bytes.utf8("corrupt"));
        TestFollower owner = new TestFollower(HISTORY.open(pruned));

        for (int step = 0; step < 2; step++) {
            owner.nanos.addAndGet(TimeUnit.SECONDS.toNanos(10));
            owner.follow(COMPLETE);
        }

        assertThat(owner.corruptions).hasSize(2);
        assertThat(pruned.read(LedgerLayout.PRUNED, 0, 100)).isEqualTo(mark);
        assertThat(pruned.read(LedgerLayout.indexFile(0), 0, 1 << 20)).isEqualTo(index);
        assertThat(pruned.size(LedgerLayout.bodiesFile(0))).isZero();
    }
}
