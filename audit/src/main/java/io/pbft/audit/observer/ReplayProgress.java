package io.pbft.audit.observer;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.replay.ReplayBackup;
import io.pbft.replica.server.files.DurableFile;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Stores how far the observer has reproduced the history, and the ranges that it has skipped with a backup. A range
 * starts at the last reproduced state root, because matching results after it may hide different writes. Thread-safe.
 */
final class ReplayProgress {
    private final Path directory;
    private final Path file;
    private final ObjectNode fields;

    ReplayProgress(Path directory) {
        this.directory = directory;
        this.file = directory.resolve("progress.json");
        try {
            this.fields = Files.exists(file) ? Json.parse(Files.readString(file)) : Json.object();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** A replay that has lost its state overwrites the history of keys with unconfirmed changes. */
    synchronized void onStart(long nextEntry) {
        if (nextEntry < fields.path("entries").asLong()) {
            fields.put("entries", nextEntry);
            save();
        }
    }

    synchronized void onReproduced(CheckpointCertificate head) {
        fields.put("seq", head.seq()).put("entries", HeadFrames.tree(head).size());
        fields.remove("difference");
        save();
    }

    /** Keeps the first difference, because a restarted replay may continue from the wrong state. */
    synchronized void onDifference(String difference) {
        fields.put("difference", fields.path("difference").asText(difference));
        save();
    }

    /**
     * Records the range that a backup will skip. This precedes the loading, so that a crash cannot conceal the range.
     *
     * @param verify checks the signatures of a backup that follows a difference
     */
    synchronized void beforeBackup(long backupSeq, Runnable verify) {
        long checkedSeq = fields.path("seq").asLong();
        try (KeyHistory history = new KeyHistory(directory.resolve("history"))) {
            if (fields.has("difference") && backupSeq > checkedSeq) {
                verify.run();
                // The wrong state may be newer than the backup.
                ReplayBackup.deleteState(directory);
            }
            if (ReplayBackup.durableSeq(directory) >= backupSeq) {
                return;
            }
            history.truncate(fields.path("entries").asLong());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        if (backupSeq > checkedSeq) {
            String reason = fields.path("difference").asText("the observer started from a backup");
            ObjectNode range = fields.withArray("unreproduced").addObject();
            range.put("firstSeq", checkedSeq + 1).put("lastSeq", backupSeq).put("reason", reason);
            fields.put("seq", backupSeq).remove("difference");
            save();
        }
    }

    synchronized ArrayNode unreproduced() {
        return fields.withArray("unreproduced").deepCopy();
    }

    private void save() {
        DurableFile.write(file, Bytes.utf8(fields.toString()).toByteArray());
    }
}
