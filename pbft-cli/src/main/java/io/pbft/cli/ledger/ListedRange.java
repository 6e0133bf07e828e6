package io.pbft.cli.ledger;

import io.pbft.audit.history.OperationListing;
import io.pbft.audit.ledger.HeadAudit;
import io.pbft.audit.ledger.ReplayAudit;
import io.pbft.checkpoint.io.Directories;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.NativeProvider;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerScan;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.replay.LedgerReplay;
import io.pbft.support.CliException;
import io.pbft.support.text.ProgressReporter;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.atomic.LongAdder;
import picocli.CommandLine;

/** Passes the verified operations of the entries from {@code from} to {@code to}, exclusive, to a listing. */
final class ListedRange {
    private final LedgerSource source;
    private final LedgerReader reader;
    private final ClusterConfig genesis;
    private final CheckpointCertificate head;
    private final long from;
    private final long to;

    /** @param head the copy's newest head, which the caller has verified */
    ListedRange(LedgerSource source, ClusterConfig genesis, CheckpointCertificate head, long from, long to) {
        this.source = source;
        this.reader = new LedgerReader(source);
        this.genesis = genesis;
        this.head = head;
        this.from = from;
        this.to = to;
    }

    /** @throws CancellationException if the output has failed */
    void list(OperationListing listing, PrintWriter out) {
        listUntil(to, listing, out);
    }

    private void listUntil(long end, OperationListing listing, PrintWriter out) {
        LedgerScan.forEach(reader, HeadFrames.tree(head), from, end, (record, body) -> {
            listing.add(out, record, body);
            if (out.checkError()) {
                throw new CancellationException();
            }
        });
    }

    /**
     * Lists the operations with their results and writes. A different jar could produce the certified results with
     * other writes, so the list waits in a file until the replay has also reproduced a certified state root.
     */
    void listWithReplay(OperationListing listing, ReplayOptions options, Path workDirectory, CommandLine command)
            throws IOException {
        NativeProvider.register();
        Path temporary = ReplayOptions.createTemporaryDirectory(workDirectory);
        try (LedgerReplay replay = options.openBefore(head, source, genesis, temporary.resolve("replay"))) {
            Path pending = temporary.resolve("list");
            try (PrintWriter out = new PrintWriter(Files.newBufferedWriter(pending))) {
                // The entries before a backup cannot be replayed.
                listUntil(Math.min(to, replay.nextEntry()), listing, out);
                if (Math.max(from, replay.nextEntry()) < to) {
                    replay(replay, listing, out, new ProgressReporter(command.getErr(), "replayed", 0));
                }
                if (out.checkError()) {
                    throw CliException.usage("--work-dir: cannot write the list to " + pending + ". Free some space");
                }
            }
            try (Reader in = Files.newBufferedReader(pending)) {
                in.transferTo(command.getOut());
                command.getOut().flush();
            }
        } catch (LedgerReplay.ReplayException e) {
            throw ReplayAudit.explain(e);
        } finally {
            Directories.delete(temporary);
        }
    }

    private void replay(LedgerReplay replay, OperationListing listing, PrintWriter out, ProgressReporter progress) {
        replay.observe((record, operations) -> {
            if (record.index() >= from && record.index() < to) {
                operations.forEach(
                        executed -> listing.add(out, record.index(), executed.operation(), Optional.of(executed)));
            }
        });
        replay.observeRepairs((record, body) -> {
            if (record.index() >= from && record.index() < to) {
                listing.add(out, record, body);
            }
        });
        CheckpointCertificate last = firstHeadAfterRange();
        long first = replay.nextEntry();
        LongAdder bytes = new LongAdder();
        replay.advanceTo(last, record -> {
            bytes.add(record.length());
            progress.report(record.index() + 1 - first, HeadFrames.tree(last).size() - first, bytes.sum());
        });
    }

    /** Returns the earliest verified head that covers the range, so that the replay does not execute the rest. */
    private CheckpointCertificate firstHeadAfterRange() {
        long size = HeadFrames.tree(head).size();
        for (long entry = to - 1; to < size && entry < size; entry = LedgerLayout.segmentEnd(entry)) {
            for (CheckpointCertificate stored : LedgerReader.await(reader.heads(LedgerLayout.segmentOf(entry)))) {
                long era = HeadFrames.era(stored);
                if (HeadFrames.tree(stored).size() >= to
                        && stored.seq() < head.seq()
                        && era >= genesis.era().number()) {
                    HeadAudit.checkExtends(reader, genesis, new Ed25519(), head, stored);
                    return stored;
                }
            }
        }
        return head;
    }

    /** Returns a warning if the range reaches back to the start of a ledger that is younger than its cluster. */
    Optional<String> missingHistory() {
        if (from > 0) {
            return Optional.empty();
        }
        Optional<LedgerEntry> first = HeadFrames.tree(head).size() == 0
                ? Optional.empty()
                : Optional.of(LedgerReader.await(reader.verifiedRecords(0, 1, HeadFrames.tree(head)))
                        .get(0)
                        .entry());
        long seq = first.map(LedgerEntry::seq).orElse(head.seq() + 1);
        String missing = "operations before sequence number " + seq
                + first.map(entry -> " at " + Instant.ofEpochMilli(entry.timeMillis()))
                        .orElse("") + ".";
        if (!genesis.parameters().hasLedger()) {
            return Optional.of("The ledger was enabled after the cluster had started, so it lacks the " + missing);
        } else if (seq > LedgerReplay.FIRST_SEQ_MAX) {
            return Optional.of("The cluster was restored or imported, so the ledger lacks the " + missing);
        }
        return Optional.of("The genesis is not that of era 0, so it is unknown whether the cluster executed " + missing)
                .filter(warning -> genesis.era().number() > 0);
    }
}
