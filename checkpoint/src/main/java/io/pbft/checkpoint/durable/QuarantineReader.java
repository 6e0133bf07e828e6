package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.Folders;
import io.pbft.checkpoint.io.Threads;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What the states that were put aside ({@link StatesAside}) still hold. A replica whose state is gone looks there for what it
 * misses while it asks the others: they may have lost theirs too.
 *
 * <p>A thread of its own reads the copies, the last one first; what it has read through can be used at once. All else is for one
 * thread.
 */
final class QuarantineReader {
    private static final Logger LOG = LoggerFactory.getLogger(QuarantineReader.class);

    /** The part of the heap that the tables of all copies may take, and what a node needs of it while a table grows. */
    private static final int HEAP_PART = 4;

    private static final int BYTES_PER_NODE = 64;

    private final Path state;
    private final AtomicBoolean stopping = new AtomicBoolean();

    /** Those that were read through: handed over by the thread that did it. */
    private volatile List<SavedNodes> read = List.of();

    private final Thread reader;

    /**
     * Begins to read them.
     *
     * @param state the folder of the state beside which they lie
     */
    QuarantineReader(Path state) {
        this.state = state.toAbsolutePath();
        this.reader = new Thread(this::readAll, "pbft-copies");
        reader.setDaemon(true);
        reader.start();
    }

    private void readAll() {
        long nodesMax = Math.min(Runtime.getRuntime().maxMemory() / HEAP_PART / BYTES_PER_NODE, 1 << 29);
        try {
            for (Path folder : Folders.aside(state).descendingMap().values()) {
                Path data = folder.resolve(LmdbEnvironment.DATA_FILE);
                if (nodesMax > 0 && !stopping.get() && Files.isRegularFile(data)) {
                    nodesMax -= read(data, (int) nodesMax);
                }
            }
        } catch (IOException e) {
            LOG.warn("what was put aside of {} cannot be listed ({})", state, StorageFailure.reason(e));
        }
    }

    /** @return how many nodes it holds */
    private int read(Path data, int nodesMax) {
        try {
            SavedNodes copy = new SavedNodes(data, nodesMax);
            long unreadable = copy.read(stopping::get);
            LOG.info(
                    "{}: {} nodes and large values can be read, {} pages cannot; what the certified state has is used",
                    data,
                    copy.count(),
                    unreadable);
            if (copy.isFull()) {
                LOG.warn("{}: it holds more than there is memory for; start with a larger heap (-Xmx)", data);
            }
            List<SavedNodes> more = new ArrayList<>(read);
            more.add(copy);
            read = List.copyOf(more);
            return copy.count();
        } catch (IOException e) {
            LOG.warn("{}: nothing of it can be read ({})", data, StorageFailure.reason(e));
            return 0;
        }
    }

    boolean isReading() {
        return reader.isAlive();
    }

    /** How many copies can be used: when there are more, what was missing may be there. */
    int count() {
        return read.size();
    }

    /** What one of them has with this digest, or null. */
    @Nullable
    Bytes find(Digest digest, boolean value) {
        for (SavedNodes copy : read) {
            try {
                Bytes found = copy.find(digest);
                if (found != null && digest.equals(value ? TreeNode.digestOfValue(found) : Digest.of(found))) {
                    return found;
                }
            } catch (IOException e) {
                LOG.debug("{} does not give back what it gave before", copy.path(), e);
            }
        }
        return null;
    }

    /** They are not needed any more. */
    void close() {
        stopping.set(true);
        Threads.awaitEnd(reader);
        for (SavedNodes copy : read) {
            try {
                copy.close();
            } catch (IOException e) {
                LOG.debug("{} is not closed", copy.path(), e);
            }
        }
        read = List.of();
    }
}
