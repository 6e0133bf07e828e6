package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.CheckedFile;
import io.pbft.checkpoint.io.Folders;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbPages;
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
 * Damaged states that were put aside: {@code state.aside}, {@code state.aside-2} and so on, beside the one in use. Most
 * of such a state is whole, and it may be all that is left where the others' are damaged too. So none is deleted before
 * this replica holds a later stable checkpoint; the last one stays then, to show what the disk did.
 */
final class StatesAside {
    private static final Logger LOG = LoggerFactory.getLogger(StatesAside.class);

    private StatesAside() {}

    /**
     * Deletes what the checkpoint at {@code stable}, which is here and stable, has superseded, except for the last one. Where a
     * copy stood at cannot always be read; but it was no further than a window above the checkpoint that was stable when this
     * process began.
     *
     * @param firstStable the first one that was stable here since this process began
     * @return whether others than the last one are left
     */
    static boolean deleteSuperseded(Path state, long firstStable, long stable) {
        boolean left = false;
        try {
            TreeMap<Integer, Path> all = Folders.aside(state);
            all.pollLastEntry();
            for (Path folder : all.values()) {
                long seq = seq(folder).orElse(firstStable + Limits.WINDOW_MAX);
                if (seq <= stable) {
                    LOG.info("{} is deleted: it ended at {} at most, and {} is stable here", folder, seq, stable);
                    Folders.delete(folder);
                } else {
                    left = true;
                }
            }
        } catch (IOException e) {
            LOG.warn("what was put aside of {} is not deleted ({})", state, StorageFailure.reason(e));
        }
        return left;
    }

    /** The checkpoint that it stood at; empty where that cannot be read: then nobody can say that it is superseded. */
    private static OptionalLong seq(Path folder) throws IOException {
        Path data = folder.resolve(LmdbEnvironment.DATA_FILE);
        if (!Files.isRegularFile(data)) {
            return OptionalLong.empty();
        }
        StateCheck check = new StateCheck();
        try (CheckedFile file = CheckedFile.cached(data)) {
            LmdbPages.checkSome(file, LmdbPages.transaction(file), StateCheck.META, Bytes.EMPTY, 1, check);
        } catch (LmdbPages.Damage damage) {
            return OptionalLong.empty();
        }
        return check.seq() < 0 ? OptionalLong.empty() : OptionalLong.of(check.seq());
    }
}
