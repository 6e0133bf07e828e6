package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.io.IoErrors;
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
 * Salvages nodes from quarantined states ({@link QuarantinedStates}). A replica that lost its state searches them in addition
 * to fetching from its peers, because the peers may have lost their states too.
 *
 * <p>A background thread indexes the copies, newest first, and each copy is usable as soon as it is indexed. Only one
 * thread may call the methods.
 */
final class QuarantineReader {
    private static final Logger LOG = LoggerFactory.getLogger(QuarantineReader.class);

    /** The indexes may use a quarter of the heap. The per-node size below includes the peak while a table grows. */
    private static final int HEAP_SHARE_DIVISOR = 4;

    private static final int BYTES_PER_NODE = 64;

    private final Path stateDirectory;
    private final AtomicBoolean stopping = new AtomicBoolean();

    /** The fully indexed copies, published by the background thread. */
    private volatile List<SalvageIndex> indexedCopies = List.of();

    private final Thread indexerThread;

    /** Starts indexing the quarantined copies of the directory {@code stateDirectory}. */
    QuarantineReader(Path stateDirectory) {
        this.stateDirectory = stateDirectory.toAbsolutePath();
        this.indexerThread = new Thread(this::indexAll, "pbft-copies");
        indexerThread.setDaemon(true);
        indexerThread.start();
    }

    private void indexAll() {
        long nodesMax = Math.min(Runtime.getRuntime().maxMemory() / HEAP_SHARE_DIVISOR / BYTES_PER_NODE, 1 << 29);
        try {
            for (Path directory : Directories.quarantinedCopies(stateDirectory)
                    .descendingMap()
                    .values()) {
                Path data = directory.resolve(LmdbEnvironment.DATA_FILE);
                if (nodesMax > 0 && !stopping.get() && Files.isRegularFile(data)) {
                    nodesMax -= indexCopy(data, (int) nodesMax);
                }
            }
        } catch (IOException e) {
            LOG.warn("Cannot list the quarantined copies of {} ({})", stateDirectory, IoErrors.reason(e));
        }
    }

    /** Indexes one copy and returns the number of nodes found. */
    private int indexCopy(Path data, int nodesMax) {
        try {
            SalvageIndex copy = new SalvageIndex(data, nodesMax);
            long unreadable = copy.indexFile(stopping::get);
            LOG.info(
                    "{}: salvaged {} nodes and large values for state transfer; {} pages are unreadable",
                    data,
                    copy.nodeCount(),
                    unreadable);
            if (copy.isFull()) {
                LOG.warn("{}: not enough memory to index all nodes. Restart with a larger heap (-Xmx)", data);
            }
            List<SalvageIndex> more = new ArrayList<>(indexedCopies);
            more.add(copy);
            indexedCopies = List.copyOf(more);
            return copy.nodeCount();
        } catch (IOException e) {
            LOG.warn("Cannot read the quarantined state {} ({})", data, IoErrors.reason(e));
            return 0;
        }
    }

    boolean isIndexing() {
        return indexerThread.isAlive();
    }

    /** Returns the number of usable copies. If it increases, earlier lookups are worth repeating. */
    int indexedCopyCount() {
        return indexedCopies.size();
    }

    /** Returns the content with this digest from any copy, or null. */
    @Nullable
    Bytes find(Digest digest, boolean value) {
        for (SalvageIndex copy : indexedCopies) {
            try {
                Bytes found = copy.find(digest);
                if (found != null && digest.equals(value ? TreeNode.digestOfValue(found) : Digest.of(found))) {
                    return found;
                }
            } catch (IOException e) {
                LOG.debug("Cannot read an indexed node from {}", copy.path(), e);
            }
        }
        return null;
    }

    void close() {
        stopping.set(true);
        Threads.joinUninterruptibly(indexerThread);
        for (SalvageIndex copy : indexedCopies) {
            try {
                copy.close();
            } catch (IOException e) {
                LOG.debug("Cannot close {}", copy.path(), e);
            }
        }
        indexedCopies = List.of();
    }
}
