package io.pbft.replica.server.runtime;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.files.ProofFiles;
import io.pbft.transport.DaemonThreads;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Merges a replica's older transition proofs into segments on a background thread. Thread-safe. */
public final class ProofMerger implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaServer.class);

    private final int id;
    private final ProofFiles files;

    @GuardedBy("this")
    private @Nullable Thread thread;

    public ProofMerger(int id, ProofFiles files) {
        this.id = id;
        this.files = files;
    }

    /** Starts a merge unless one is running. */
    public synchronized void startMergeIfDue(long era) {
        if (era >= ProofFiles.SEGMENT_ERAS && (thread == null || !thread.isAlive())) {
            thread = DaemonThreads.create("pbft-" + id + "-proofs", () -> merge(era));
            thread.start();
        }
    }

    private void merge(long era) {
        try {
            files.mergeIntoSegments(era);
        } catch (StorageFailure e) {
            LOG.warn("replica {}: {}", id, e.getMessage());
        }
    }

    /** Waits until the current segment is written. */
    @Override
    public synchronized void close() {
        if (thread != null) {
            thread.interrupt();
            try {
                thread.join();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
