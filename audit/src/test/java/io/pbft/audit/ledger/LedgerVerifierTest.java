package io.pbft.audit.ledger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.Signer;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.IndexRecord;
import io.pbft.replica.ledger.LedgerBody;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerScan;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.files.MemoryLedgerFiles;
import io.pbft.replica.ledger.testing.SignedHistory;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that an audit reports every change to a small ledger, with its place. */
class LedgerVerifierTest {
    private static final String INDEX = "index/0/0";
    private static final String BODIES = "bodies/0/0";
    private static final List<String> HISTORY_FILES = List.of(INDEX, BODIES, "heads/0/0", "eras/0/1", "head");

    private final SignedHistory history =
            start().execute(2, "b").reconfigure().execute(3, "c").checkpoint();
    private final MemoryLedgerFiles files = new MemoryLedgerFiles();
    private final SignatureScheme scheme = new CachingScheme(new ConcurrentHashMap<>());

    private static SignedHistory start() {
        return new SignedHistory().execute(2, "a").checkpoint();
    }

    /** Verifies each signature once, because the tests audit thousands of nearly equal copies. */
    private record CachingScheme(Map<List<Object>, Object> results) implements SignatureScheme {
        @Override
        public PublicKey publicKey(Bytes encoded) {
            return (PublicKey)
                    results.computeIfAbsent(List.of(encoded), key -> SignedHistory.SCHEME.publicKey(encoded));
        }

        @Override
        public Signer signer(Bytes privateKey) {
            return SignedHistory.SCHEME.signer(privateKey);
        }

        @Override
        public boolean verify(PublicKey key, byte[] payload, Signature signature) {
            return (Boolean) results.computeIfAbsent(
                    List.of(key, Bytes.copyOf(payload), signature),
                    all -> SignedHistory.SCHEME.verify(key, payload, signature));
        }
    }

    @BeforeEach
    void write() {
        history.write(files);
    }

    private LedgerVerifier.Report audit(LedgerSource source, CheckpointCertificate... known) {
        return new LedgerVerifier(source, history.genesis, scheme)
                .verify(Stream.of(known).findFirst(), (entries, total, bytes) -> {});
    }

    private Bytes content(String file) {
        return files.read(file, 0, Integer.MAX_VALUE);
    }

    private List<LedgerException.Problem> problemsWith(String file, Bytes changed) {
        Bytes original = content(file);
        files.replace(file, changed);
        List<LedgerException.Problem> problems = audit(LedgerSource.of(files)).problems();
        files.replace(file, original);
        return problems;
    }

    private List<IndexRecord> records() {
        return new LedgerReader(LedgerSource.of(files)).records(0, 7).join();
    }

    /** Returns the entry that a byte of the index or the bodies belongs to. */
    private long entryAt(String file, int offset) {
        return records().stream()
                        .filter(record -> offset
                                >= (file.equals(INDEX) ? LedgerLayout.recordOffset(record.index()) : record.offset()))
                        .count()
                - 1;
    }

    @Test
    void intactCopyIsValidAndExtendsEachOfItsHeads() {
        for (CheckpointCertificate known : history.heads) {
            LedgerVerifier.Report report = audit(LedgerSource.of(files), known);

            assertThat(report.problems()).isEmpty();
            assertThat(report.operations()).isEqualTo(7);
            assertThat(report.head().orElseThrow().certificate()).isEqualTo(history.head());
        }
    }

    @Test
    @Tag("slow")
    void everyChangedByteIsReportedWithItsPlace() {
        for (String file : HISTORY_FILES) {
            for (int offset = 0; offset < files.size(file); offset++) {
                byte[] changed = content(file).toByteArray();
                changed[offset] ^= (byte) (1 << offset % 8);

                List<LedgerException.Problem> problems = problemsWith(file, Bytes.wrap(changed));

                assertThat(problems).as("%s at %d", file, offset).isNotEmpty();
                if (file.equals(INDEX) || file.equals(BODIES)) {
                    assertThat(problems.get(0).entry())
                            .as("%s at %d", file, offset)
                            .isEqualTo(entryAt(file, offset));
                } else {
                    // A head with a changed era refers to a transition that does not exist.
                    assertThat(problems.get(0).file())
                            .as("%s at %d", file, offset)
                            .isIn(file, "eras/0/2");
                }
            }
        }
    }

    @Test
    void everyTruncationIsReported() {
        for (String file : List.of(INDEX, BODIES, "eras/0/1", "head")) {
            for (int size = 0; size < files.size(file); size += 37) {
                List<LedgerException.Problem> problems =
                        problemsWith(file, content(file).view(0, size));

                assertThat(problems).as("%s at %d", file, size).hasSize(1);
                assertThat(problems.get(0).file()).isEqualTo(file);
                // The other two files are replaced atomically, so no copy has only a part of them.
                assertThat(problems.get(0).cause() == LedgerException.Cause.MISSING)
                        .isEqualTo(size == 0 || file.equals(INDEX) || file.equals(BODIES));
                if (file.equals(INDEX) || file.equals(BODIES)) {
                    assertThat(problems.get(0).entry()).isEqualTo(entryAt(file, size));
                }
            }
        }
    }

    @Test
    void droppedAndSwappedRecordsAreReported() {
        for (String file : List.of(INDEX, BODIES)) {
            Bytes all = content(file);
            int[] starts = IntStream.concat(
                            records().stream().mapToInt(record -> (int)
                                    (file.equals(INDEX) ? LedgerLayout.recordOffset(record.index()) : record.offset())),
                            IntStream.of(all.size()))
                    .toArray();
            for (int i = 0; i + 2 < starts.length; i++) {
                Bytes before = all.view(0, starts[i]);
                Bytes dropped = before.concat(all.view(starts[i + 1], all.size()));
                Bytes swapped = before.concat(all.view(starts[i + 1], starts[i + 2]))
                        .concat(all.view(starts[i], starts[i + 1]))
                        .concat(all.view(starts[i + 2], all.size()));

                for (Bytes changed : List.of(dropped, swapped)) {
                    LedgerException.Problem first = problemsWith(file, changed).get(0);
                    // A record at an even position has only its own hash, so the next record may reveal the change.
                    long last = file.equals(INDEX) ? i | 1 : i;
                    assertThat(first.entry()).as("%s", first).isBetween((long) i, last);
                }
            }
        }
    }

    @Test
    void forgeryWithRecomputedHashesIsLocatedBetweenTwoHeads() {
        MemoryLedgerFiles forged = new MemoryLedgerFiles();
        start().execute(2, "forged").reconfigure().execute(3, "c").checkpoint().write(forged);
        List.of("head", "heads/0/0", "eras/0/1").forEach(file -> forged.replace(file, content(file)));

        assertThat(audit(LedgerSource.of(forged)).problems())
                .singleElement()
                .satisfies(problem -> assertThat(problem.description()).endsWith("within entries 2 to 3"));

        forged.replace("heads/0/0", Bytes.EMPTY);
        assertThat(audit(LedgerSource.of(forged)).problems()).hasSize(1);
    }

    @Test
    void olderCopyIsDetectedOnlyWithANewerHead() {
        LedgerSource older = start().write(new MemoryLedgerFiles()).source();

        assertThat(audit(older).problems()).isEmpty();
        assertThat(audit(older, history.head()).problems())
                .singleElement()
                .satisfies(problem -> assertThat(problem.description()).contains("lacks entries 2 to 6"));
    }

    @Test
    void branchSignedWithRetiredKeysIsDetectedWithAHead() {
        // The branch keeps all entries of the known head, and stays in era 0.
        SignedHistory branch =
                start().execute(2, "b").checkpoint().execute(3, "c").checkpoint();
        LedgerSource forged = branch.execute(1, "forged")
                .checkpoint()
                .write(new MemoryLedgerFiles())
                .source();
        assertThat(branch.frontier(7)).isEqualTo(history.frontier(7));

        assertThat(audit(forged, history.head()).problems()).hasSize(1);
    }

    @Test
    void headOfRetiredKeysCannotReplaceTheKnownHeadEvenWithoutNewEntries() {
        CheckpointCertificate known = start().reconfigure().checkpoint().head();
        for (int nullRequests : List.of(2, 100)) {
            SignedHistory branch = start().skip(nullRequests).checkpoint();

            assertThat(audit(branch.write(new MemoryLedgerFiles()).source(), known)
                            .problems())
                    .hasSize(1);
        }
        assertThat(audit(start().write(new MemoryLedgerFiles()).source(), known).problems())
                .isEmpty();
    }

    @Test
    void eraMustEndWhereTheKnownHeadAllows() {
        SignedHistory ended = start().reconfigure();
        CheckpointCertificate boundary = ended.head();
        LedgerSource continued = start().skip(2)
                .execute(1, "forged")
                .checkpoint()
                .write(new MemoryLedgerFiles())
                .source();
        LedgerSource endedEarlier =
                ended.skip(100).checkpoint().write(new MemoryLedgerFiles()).source();

        assertThat(audit(continued, boundary).problems()).hasSize(1);
        assertThat(audit(endedEarlier, start().skip(9).checkpoint().head()).problems())
                .hasSize(1);
    }

    @Test
    void certifiedForkDoesNotExtendTheKnownHead() {
        SignedHistory fork =
                start().execute(2, "b").reconfigure().execute(4, "other").checkpoint();

        assertThat(audit(fork.write(new MemoryLedgerFiles()).source(), history.head())
                        .problems())
                .hasSize(1);
    }

    @Test
    void batchThatTheKnownHeadOmitsIsAFork() {
        CheckpointCertificate known = start().skip(5).checkpoint().head();
        LedgerReader reader = new LedgerReader(LedgerSource.of(files));

        assertThat(audit(LedgerSource.of(files), known).problems())
                .singleElement()
                .satisfies(problem -> assertThat(problem.entry()).isEqualTo(2));
        assertThatThrownBy(() -> HeadAudit.checkExtends(reader, history.genesis, scheme, history.head(), known))
                .hasMessageContaining("different history");
    }

    @Test
    void batchThatAStoredHeadOmitsIsReported() {
        MemoryLedgerFiles other = new MemoryLedgerFiles();
        new SignedHistory().execute(2, "a").skip(5).checkpoint().write(other);

        assertThat(problemsWith("heads/0/0", other.read("heads/0/0", 0, 10_000)))
                .singleElement()
                .satisfies(problem -> assertThat(problem.entry()).isEqualTo(2));
    }

    @Test
    void certifiedRequestWithoutItsClientsSignatureIsReported() {
        Signed<Request> forged = new Signed<>(
                history.request("forged").statement(), history.request("real").signature());
        history.execute(1, forged).checkpoint();

        assertThat(audit(history.write(new MemoryLedgerFiles()).source()).problems())
                .singleElement()
                .satisfies(problem -> assertThat(problem.entry()).isEqualTo(7));
    }

    @Test
    @Tag("slow")
    void faultsInSeveralSegmentsAreAllReported() {
        history.execute(2 * LedgerLayout.SEGMENT_ENTRIES, "d").checkpoint().write(files);
        assertThat(audit(LedgerSource.of(files)).problems()).isEmpty();
        files.write(INDEX, LedgerLayout.recordOffset(100) + 20, Bytes.utf8("edit"));
        files.write("bodies/0/2", 20, Bytes.utf8("edit"));

        assertThat(audit(LedgerSource.of(files)).problems())
                .extracting(LedgerException.Problem::entry)
                .containsExactly(100L, 2L * LedgerLayout.SEGMENT_ENTRIES);
    }

    @Test
    void rangeIsFoundAndReadWithoutReadingTheRest() {
        history.execute(3_000, "d").checkpoint().write(files);
        AtomicLong bytes = new AtomicLong();
        LedgerReader reader = new LedgerReader((file, offset, length) -> {
            bytes.addAndGet(length);
            return LedgerSource.of(files).read(file, offset, length);
        });
        LedgerHead tree = HeadFrames.tree(history.head());
        long seq = history.entries.get(2_000).seq();
        List<LedgerBody> read = new ArrayList<>();

        long from = LedgerScan.firstEntry(reader, tree, 0, entry -> entry.seq() >= seq);
        LedgerScan.forEach(reader, tree, from, from + 3, (record, body) -> read.add(body));

        assertThat(read).isEqualTo(history.bodies.subList(2_000, 2_003));
        assertThat(bytes.get()).isLessThan((files.size(INDEX) + files.size(BODIES)) / 50);
    }
}
