package io.pbft.zookeeper.snapshot;

import static io.pbft.zookeeper.snapshot.ImportException.hex;

import io.pbft.zookeeper.jute.JuteReader;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** Applies all transactions that follow a snapshot, and fails if any is missing in between. Not thread-safe. */
final class LogReplay {
    private final SourceTree tree;
    private final long snapshotZxid;
    private final Consumer<String> warnings;

    /** One risk per log without padding. It is removed if the next zxid proves that the log is complete. */
    private final List<String> truncationRisks = new ArrayList<>();

    private int risksBeforeLastZxid;
    private long lastZxid;
    private long replayedCount;

    LogReplay(SourceTree tree, long snapshotZxid, Consumer<String> warnings) {
        this.tree = tree;
        this.snapshotZxid = snapshotZxid;
        this.lastZxid = snapshotZxid;
        this.warnings = warnings;
    }

    /** @param logs oldest first */
    void run(List<DataFile> logs) throws IOException, ImportException {
        for (int i = 0; i < logs.size(); i++) {
            boolean obsolete = i + 1 < logs.size() && logs.get(i + 1).zxid() <= snapshotZxid + 1;
            if (!obsolete) {
                replay(logs.get(i).path());
            }
        }
    }

    private void replay(Path file) throws IOException, ImportException {
        try (LogReader log = new LogReader(file)) {
            for (byte[] encoded = log.next(); encoded != null; encoded = log.next()) {
                Transaction transaction = Transaction.decode(encoded);
                if (transaction.zxid() > lastZxid) {
                    requireConsecutiveZxid(transaction.zxid(), file);
                    if (transaction.zxid() == lastZxid + 1) {
                        truncationRisks
                                .subList(risksBeforeLastZxid, truncationRisks.size())
                                .clear();
                    }
                    risksBeforeLastZxid = truncationRisks.size();
                    transaction.applyTo(tree);
                    lastZxid = transaction.zxid();
                    replayedCount++;
                }
            }
            if (!log.isPadded()) {
                truncationRisks.add(file + " lacks the zeros with which ZooKeeper pads its logs, so it may be a"
                        + " truncated copy, and the writes after zxid " + hex(lastZxid) + " may be lost. Copy it again,"
                        + " or compare that zxid with the logs of the other ZooKeeper servers.");
            } else if (log.isTorn()) {
                warnings.accept(file + " ends with an incomplete transaction after " + hex(lastZxid)
                        + ", which was ignored. This is expected only if the server crashed.");
            }
        } catch (JuteReader.Malformed e) {
            throw new ImportException(
                    "The transaction after " + hex(lastZxid) + " in " + file + " is malformed: " + e.getMessage(), e);
        }
    }

    /** The upper half of a zxid is the leader's epoch. The lower half counts from 1 within each epoch. */
    private void requireConsecutiveZxid(long zxid, Path file) throws ImportException {
        boolean startsEpoch = zxid >>> 32 > lastZxid >>> 32 && (int) zxid == 1;
        if (zxid != lastZxid + 1 && !startsEpoch) {
            throw new ImportException("The transactions between " + hex(lastZxid) + " and " + hex(zxid) + " in " + file
                    + " are missing. Copy all log files of the server and retry.");
        }
    }

    List<String> truncationRisks() {
        return truncationRisks;
    }

    long lastZxid() {
        return lastZxid;
    }

    long replayedCount() {
        return replayedCount;
    }
}
