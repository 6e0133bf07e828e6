package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.io.IntegrityCheckReader;
import io.pbft.checkpoint.io.IoErrors;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbFileCheck;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.OptionalLong;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages quarantined states, named {@code state.aside}, {@code state.aside-2} and so on. A corrupt state is mostly
 * intact and may be the only copy if the peers' states are also corrupt. No copy is therefore deleted until this
 * replica has a later stable checkpoint. The newest copy is retained even then, for diagnosis.
 */
final class QuarantinedStates {
    private static final Logger LOG = LoggerFactory.getLogger(QuarantinedStates.class);

    private QuarantinedStates() {}

    /**
     * Deletes the copies that the local stable checkpoint at {@code stable} supersedes, except for the newest. If a
     * copy's sequence number is unreadable, it is assumed to be one window above {@code firstStable}, an upper bound.
     *
     * @param firstStable the first checkpoint that became stable since this process started
     * @return whether copies other than the newest remain
     */
    static boolean deleteSuperseded(Path state, long firstStable, long stable) {
        boolean left = false;
        try {
            TreeMap<Integer, Path> all = Directories.quarantinedCopies(state);
            all.pollLastEntry();
            for (Path directory : all.values()) {
                long seq = readCheckpointSeq(directory).orElse(firstStable + Limits.WINDOW_MAX);
                if (seq <= stable) {
                    LOG.info(
                            "Deleting {}: it ends at or before {}, and checkpoint {} is stable",
                            directory,
                            seq,
                            stable);
                    Directories.delete(directory);
                } else {
                    left = true;
                }
            }
        } catch (IOException e) {
            LOG.warn("Cannot delete the quarantined copies of {} ({})", state, IoErrors.reason(e));
        }
        return left;
    }

    /** Returns the sequence number of a copy's checkpoint, or empty if it cannot be read. */
    private static OptionalLong readCheckpointSeq(Path directory) throws IOException {
        Path data = directory.resolve(LmdbEnvironment.DATA_FILE);
        if (!Files.isRegularFile(data)) {
            return OptionalLong.empty();
        }
        StateFileCheck check = new StateFileCheck();
        try (IntegrityCheckReader file = IntegrityCheckReader.openCached(data)) {
            LmdbFileCheck.checkPartially(
                    file,
                    LmdbFileCheck.lastTransactionId(file),
                    StateTables.META_TABLE,
                    Bytes.EMPTY,
                    StateScrubber.PAGES_PER_STEP,
                    check);
        } catch (LmdbFileCheck.CorruptionException damage) {
            return OptionalLong.empty();
        }
        return check.seq() < 0 ? OptionalLong.empty() : OptionalLong.of(check.seq());
    }
}
