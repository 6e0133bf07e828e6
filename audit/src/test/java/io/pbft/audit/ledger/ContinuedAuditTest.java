package io.pbft.audit.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.audit.ledger.LedgerVerifier.Report;
import io.pbft.audit.ledger.LedgerVerifier.Start;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.EntryRanges;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerException.Cause;
import io.pbft.replica.ledger.LedgerException.Problem;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerReader.VerifiedHead;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.files.MemoryLedgerFiles;
import io.pbft.replica.ledger.testing.SignedHistory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests audits that start after an earlier one. */
class ContinuedAuditTest {
    private final SignedHistory history = new SignedHistory();
    private final MemoryLedgerFiles files = new MemoryLedgerFiles();
    private final List<VerifiedHead> saved = new ArrayList<>();

    private Report audit(LedgerSource source, Start start) {
        return new LedgerVerifier(source, history.genesis, SignedHistory.SCHEME)
                .verify(start, Optional.empty(), (entries, total, bytes) -> {}, saved::add);
    }

    private static Start after(VerifiedHead head) {
        return new Start(Optional.of(head.certificate()), Optional.of(head.config()), 0);
    }

    private static Start after(CheckpointCertificate head) {
        return new Start(Optional.of(head), Optional.empty(), 0);
    }

    @Test
    void auditFromAHeadThatWasNotKeptIgnoresHeadsThatALiveCopyHasAddedSince() {
        MemoryLedgerFiles copy = new MemoryLedgerFiles();
        SignedHistory idle = new SignedHistory().execute(1, "a");
        for (int i = 0; i < 700; i++) {
            idle.checkpoint();
        }
        CheckpointCertificate audited = idle.head();
        idle.execute(1, "b").checkpoint().write(copy);
        copy.replace(LedgerLayout.HEAD, HeadFrames.encode(audited));

        assertThat(new LedgerVerifier(LedgerSource.of(copy), idle.genesis, SignedHistory.SCHEME)
                        .verify(Optional.empty(), (entries, total, bytes) -> {})
                        .problems())
                .isEmpty();
    }

    @Test
    void auditContinuesFromEveryHeadAndFindsAnEditInTheFirstNewEntry() {
        history.execute(2, "a")
                .checkpoint()
                .reconfigure()
                .checkpoint()
                .execute(3, "b")
                .reconfigure();
        history.execute(1, "c").checkpoint().checkpoint().write(files);
        for (CheckpointCertificate head : history.heads) {
            long size = HeadFrames.tree(head).size();
            VerifiedHead audited = new VerifiedHead(
                    new LedgerReader(LedgerSource.of(files))
                            .newestEra(history.genesis, SignedHistory.SCHEME, HeadFrames.era(head))
                            .join(),
                    head);
            for (Start start : List.of(after(head), after(audited))) {
                Report report = audit(LedgerSource.of(files), start);
                assertThat(report.problems()).isEmpty();
                assertThat(report.checked()).isEqualTo(EntryRanges.NONE.with(size, 6));
                assertThat(report.unchecked()).isEqualTo(EntryRanges.NONE.with(0, size));
                assertThat(report.operations()).isEqualTo(6 - size);
            }
        }
        long offset = new LedgerReader(LedgerSource.of(files))
                .records(2, 3)
                .join()
                .get(0)
                .offset();
        files.write("bodies/0/0", offset + 20, Bytes.utf8("edit"));

        Report report = audit(LedgerSource.of(files), after(history.heads.get(0)));

        assertThat(report.problems()).extracting(Problem::entry).containsExactly(2L);
        assertThat(report.checked()).isEqualTo(EntryRanges.NONE.with(3, 6));
    }

    @Test
    void forkBeforeTheSavedHeadIsAForgery() {
        CheckpointCertificate audited =
                new SignedHistory().execute(2, "a").checkpoint().head();
        history.execute(2, "other").checkpoint().execute(1, "b").checkpoint().write(files);

        assertThat(audit(LedgerSource.of(files), after(audited)).problems())
                .extracting(Problem::cause)
                .containsExactly(Cause.ALTERED);
        assertThat(saved).isEmpty();
    }

    @Test
    void laterHeadWithFewerEntriesIsAForgeryAndNotOutdated() {
        CheckpointCertificate audited =
                new SignedHistory().execute(3, "a").checkpoint().head();
        history.execute(2, "a").skip(10).checkpoint().write(files);

        assertThat(causes(after(audited))).containsExactly(Cause.ALTERED);
    }

    @Test
    void unverifiableHeadAccusesOnlyACopyThatContinuesIt() {
        history.execute(2, "a").execute(9, "b").checkpoint().write(files);
        SignedHistory unrelated = new SignedHistory().execute(2, "other").reconfigure();
        SignedHistory continued = new SignedHistory().execute(2, "a").reconfigure();

        assertThat(causes(after(unrelated.checkpoint().head()))).containsExactly(Cause.WRONG_HEAD);
        assertThat(causes(after(continued.checkpoint().head()))).containsExactly(Cause.ALTERED);
    }

    @Test
    void differentChainOfErasIsAForgeryIfTheSavedEraConfirmsTheHead() {
        SignedHistory real = new SignedHistory().execute(2, "a").reconfigure().checkpoint();
        Start start = after(new VerifiedHead(secondEra(real), real.head()));
        history.execute(9, "other").checkpoint().write(files);
        assertThat(causes(start)).containsExactly(Cause.ALTERED);

        MemoryLedgerFiles withEra = new MemoryLedgerFiles();
        history.reconfigure().checkpoint().write(withEra);
        assertThat(audit(LedgerSource.of(withEra), start).problems())
                .extracting(Problem::cause)
                .containsExactly(Cause.ALTERED);
    }

    @Test
    void laterConfigurationDoesNotMakeALedgerStartLate() {
        history.execute(2, "a").reconfigure().execute(2, "b").checkpoint();
        assertThat(startsAfterSeqInSecondEra(history, 0)).isZero();
        assertThat(startsAfterSeqInSecondEra(history, 2)).isZero();

        SignedHistory late =
                new SignedHistory().skip(8).reconfigure().execute(2, "b").checkpoint();
        assertThat(startsAfterSeqInSecondEra(late, 1)).isEqualTo(10);
    }

    private List<Cause> causes(Start start) {
        return audit(LedgerSource.of(files), start).problems().stream()
                .map(Problem::cause)
                .toList();
    }

    private static ClusterConfig secondEra(SignedHistory written) {
        return written.genesis.next(written.eras.get(0).proofs().get(0));
    }

    private static long startsAfterSeqInSecondEra(SignedHistory written, long firstEntry) {
        Start start = new Start(Optional.empty(), Optional.empty(), firstEntry);
        return new LedgerVerifier(
                        written.write(new MemoryLedgerFiles()).source(), secondEra(written), SignedHistory.SCHEME)
                .verify(start, Optional.empty(), (entries, total, bytes) -> {}, head -> {})
                .startsAfterSeq();
    }

    @Test
    void entriesThatNoHeadConfirmsAreNotReportedAsChecked() {
        history.execute(2, "a").checkpoint().execute(4, "b").checkpoint().write(files);
        files.replace("index/0/0", files.read("index/0/0", 0, (int) LedgerLayout.recordOffset(5)));

        assertThat(audit(LedgerSource.of(files), Start.BEGINNING).checked()).isEqualTo(EntryRanges.NONE.with(0, 2));
    }

    @Test
    @Tag("slow")
    void interruptedAuditResumesWithoutReadingWhatItHasChecked() {
        int segment = LedgerLayout.SEGMENT_ENTRIES;
        history.execute(100, "a").reconfigure().execute(segment - 110, "b").checkpoint();
        history.execute(20, "c").checkpoint().write(files);
        LedgerSource intact = LedgerSource.of(files);
        UncheckedIOException outage = new UncheckedIOException(new IOException("outage"));

        Report first = audit(
                (file, offset, length) -> file.equals("bodies/0/1")
                        ? CompletableFuture.failedFuture(outage)
                        : intact.read(file, offset, length),
                Start.BEGINNING);

        assertThat(first.problems()).extracting(Problem::cause).containsExactly(Cause.UNREACHABLE);
        assertThat(first.checked()).isEqualTo(EntryRanges.NONE.with(0, segment));
        assertThat(saved).singleElement().extracting(VerifiedHead::certificate).isEqualTo(history.heads.get(1));

        List<Integer> sizes = new ArrayList<>();
        Report second = audit(
                (file, offset, length) -> {
                    assertThat(file).doesNotStartWith("eras/");
                    sizes.add(files.read(file, offset, length).size());
                    return intact.read(file, offset, length);
                },
                after(saved.get(0)));

        assertThat(second.problems()).isEmpty();
        assertThat(second.checked()).isEqualTo(EntryRanges.NONE.with(segment - 10, segment + 10));
        assertThat(sizes.stream().mapToInt(size -> size).sum()).isLessThan(20_000);
    }

    @Test
    @Tag("slow")
    void startThatRetiredKeysSignedIsNeverSaved() {
        // The first bodies are checked before the audit has read the index up to the newest head.
        int entries = 4 * LedgerLayout.SEGMENT_ENTRIES;
        history.execute(10, "forged")
                .checkpoint()
                .execute(entries, "forged")
                .checkpoint()
                .write(files);
        files.replace(
                "head",
                HeadFrames.encode(new SignedHistory()
                        .execute(entries + 10, "real")
                        .skip(9)
                        .checkpoint()
                        .head()));

        assertThat(audit(LedgerSource.of(files), Start.BEGINNING).problems()).isNotEmpty();
        assertThat(saved).isEmpty();
    }
}
