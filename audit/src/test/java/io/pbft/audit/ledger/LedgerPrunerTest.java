package io.pbft.audit.ledger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.replica.ledger.files.LedgerFiles;
import io.pbft.replica.ledger.files.MemoryLedgerFiles;
import io.pbft.replica.ledger.location.LedgerLocation;
import io.pbft.replica.ledger.testing.SignedHistory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that pruning never deletes the last copy. */
class LedgerPrunerTest {
    private static final int SEGMENT = LedgerLayout.SEGMENT_ENTRIES;
    private static final String FIRST_BODIES = "bodies/0/0";
    private static final SignedHistory HISTORY =
            new SignedHistory().execute(SEGMENT + 5, "a").checkpoint();

    private final MemoryLedgerFiles copy = new MemoryLedgerFiles();

    @TempDir
    private Path temp;

    private Path dir;

    @BeforeEach
    void write() {
        HISTORY.write(copy);
        dir = temp.resolve("ledger");
        copyTo(dir, name -> true);
    }

    private void copyTo(Path target, Predicate<String> selected) {
        LedgerFiles disk = new DiskLedgerFiles(target);
        copy.names().stream()
                .filter(selected)
                .forEach(name -> disk.replace(name, copy.read(name, 0, Integer.MAX_VALUE)));
    }

    private LedgerPruner.Result prune(long beforeSeq, LedgerSource... copies) throws Exception {
        return new LedgerPruner(dir, List.of(copies)).prune(beforeSeq, (entries, total, bytes) -> {});
    }

    private void assertRefused(LedgerSource other, String reason) {
        assertThatThrownBy(() -> prune(Long.MAX_VALUE, other))
                .isInstanceOf(LedgerPruner.Refused.class)
                .hasMessageContaining(reason);
        assertThat(dir.resolve(FIRST_BODIES)).exists();
        assertThat(dir.resolve("pruned")).doesNotExist();
        assertThat(dir.resolve("prune.lock")).doesNotExist();
    }

    private static Bytes marker(long entries) {
        return Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(entries).array());
    }

    @Test
    void prunesOnlyWholeSegmentsBelowTheSequenceNumber() throws Exception {
        assertThat(prune(SEGMENT, LedgerSource.of(copy)).prunedEntries()).isZero();

        assertThat(prune(SEGMENT + 1, LedgerSource.of(copy)))
                .isEqualTo(new LedgerPruner.Result(SEGMENT, copy.size(FIRST_BODIES)));

        assertThat(dir.resolve(FIRST_BODIES)).doesNotExist();
        assertThat(new LedgerVerifier(LedgerLocation.open(dir.toString()), HISTORY.genesis, SignedHistory.SCHEME)
                        .verify(Optional.empty(), (entries, total, bytes) -> {})
                        .problems())
                .extracting(LedgerException.Problem::description)
                .containsExactly("this copy has pruned the operations of entries 0 to 4095");
    }

    @Test
    void sameFilesUnderADifferentNameAreNoCopy() throws IOException {
        Path linked = temp.resolve("linked");
        copyTo(linked, name -> !name.startsWith("bodies"));
        Files.createSymbolicLink(linked.resolve("bodies"), dir.resolve("bodies"));

        assertRefused(LedgerLocation.open(dir + "/../ledger"), "shares its files");
        assertRefused(LedgerLocation.open(linked.toString()), "shares its files");
    }

    @Test
    void corruptOrPrunedCopyDoesNotCount() {
        copy.write(FIRST_BODIES, 5_000, Bytes.utf8("edit"));
        assertRefused(LedgerSource.of(copy), "incomplete or different");

        copy.replace("pruned", marker(SEGMENT));
        assertRefused(LedgerSource.of(copy), "has pruned");
    }

    @Test
    void copyThatStartsToPruneMeanwhileDoesNotCount() {
        assertRefused(
                (file, offset, length) -> {
                    if (file.equals(FIRST_BODIES)) {
                        copy.replace("pruned", marker(SEGMENT));
                    }
                    return LedgerSource.of(copy).read(file, offset, length);
                },
                "is being pruned");
    }

    @Test
    void interruptedRunIsCompleted() throws Exception {
        new DiskLedgerFiles(dir).replace("pruned", marker(SEGMENT));
        Files.move(dir.resolve(FIRST_BODIES), dir.resolve(FIRST_BODIES + ".pruning"));

        assertThat(prune(SEGMENT + 1, LedgerSource.of(copy)).freedBytes()).isEqualTo(copy.size(FIRST_BODIES));
    }

    @Test
    void markNeverDeletesEntriesThatTheOperatorKeeps() throws Exception {
        new DiskLedgerFiles(dir).replace("pruned", marker(SEGMENT));

        assertThat(prune(1, LedgerSource.of(copy))).isEqualTo(new LedgerPruner.Result(0, 0));

        assertThat(dir.resolve(FIRST_BODIES)).exists();
        assertThat(dir.resolve("pruned")).doesNotExist();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Tag("slow")
    void flippedBitInTheMarkDeletesNothing(boolean withChecksum) throws Exception {
        prune(Long.MAX_VALUE, LedgerSource.of(copy));
        Bytes intact = withChecksum ? Bytes.wrap(Files.readAllBytes(dir.resolve("pruned"))) : marker(SEGMENT);
        for (int bit = 0; bit < Long.SIZE; bit++) {
            byte[] flipped = intact.toByteArray();
            flipped[7 - bit / 8] ^= (byte) (1 << bit % 8);
            Files.write(dir.resolve("pruned"), flipped);

            LedgerPruner.Result result = prune(1, LedgerSource.of(copy));

            assertThat(dir.resolve("bodies/0/1")).as("bit %d", bit).exists();
            // Without a checksum, a mark of 0 looks like a copy that has lost its first segment.
            assertThat(result.prunedEntries()).as("bit %d", bit).isEqualTo(bit == 12 && !withChecksum ? 0 : SEGMENT);
        }
    }
}
