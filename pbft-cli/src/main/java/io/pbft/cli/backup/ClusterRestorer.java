package io.pbft.cli.backup;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.durable.TemporaryState;
import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.InitialStateFile;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Predecessor;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.execution.InitialSystemEntries;
import io.pbft.replica.core.replicated.StoredSettings;
import io.pbft.replica.core.replicated.SystemEntry;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DirectoryMarkers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Seeds the replicas of a new cluster with a state from a backup. If their private keys are here, the result looks as if
 * all replicas had stopped right after a checkpoint. Each has the state and a journaled certificate signed by a quorum.
 * Otherwise, the configuration names the state, as that of a successor does, and the state becomes an
 * {@link InitialStateFile}. The protocol is not involved.
 *
 * <p>The application's entries, the agreed time and the settings are copied. The other system entries are created from
 * scratch, because registered clients and cached replies belong to the old cluster.
 *
 * <p>Not thread-safe. Each instance is used once.
 */
public final class ClusterRestorer implements AutoCloseable {
    /** The bytes written per intermediate checkpoint, which bounds the changes held in memory. */
    private static final long BYTES_PER_CHECKPOINT = 16L << 20;

    private final Path directory;
    private final TemporaryState state;
    private final Map<Bytes, Optional<Bytes>> copiedEntries = new TreeMap<>();
    private final List<Bytes> oldSystemKeys = new ArrayList<>();
    private ClusterConfig cluster;
    private @Nullable StoredSettings settings;
    private long bytesSinceCheckpoint;

    /** Starts with an empty state in {@code directory}, whose replica directories must contain no data. */
    public ClusterRestorer(Path directory, ClusterConfig cluster) {
        this(directory, cluster, createEmptyState(ReplicaFolder.of(directory, 0).path()));
    }

    private ClusterRestorer(Path directory, ClusterConfig cluster, TemporaryState state) {
        this.directory = directory;
        this.cluster = cluster;
        this.state = state;
    }

    private static TemporaryState createEmptyState(Path replica) {
        LmdbStateStore.open(replica, Runnable::run, failure -> {}).close();
        return new TemporaryState(replica);
    }

    /** Starts with the state of a backup, which it moves from {@code loaded} to the first replica. */
    static ClusterRestorer ofLoadedState(Path loaded, Path directory, ClusterConfig cluster) throws IOException {
        ReplicaFolder first = ReplicaFolder.of(directory, 0);
        DurableFiles.createDirectories(first.path());
        DurableFiles.rename(new ReplicaFolder(loaded).state(), first.state());
        ClusterRestorer restorer = new ClusterRestorer(directory, cluster, new TemporaryState(first.path()));
        restorer.state.store().scanDurable(true, Bytes.EMPTY, (key, value) -> {
            restorer.addEntry(new StateEntry(true, key, value.get()));
            return restorer.oldSystemKeys.add(key);
        });
        return restorer;
    }

    private ReplicaFolder replicaDirectory(int id) {
        return ReplicaFolder.of(directory, id);
    }

    /** Copies an entry, or skips it if it belongs to the old cluster. */
    public void addEntry(StateEntry entry) {
        if (!entry.system()) {
            state().put(entry.key(), entry.value());
            bytesSinceCheckpoint += entry.key().size() + entry.value().size();
            if (bytesSinceCheckpoint >= BYTES_PER_CHECKPOINT) {
                bytesSinceCheckpoint = 0;
                state.checkpoint(state.store().durableSeq() + 1, Map.of());
            }
        } else if (SystemEntry.of(entry.key()).successor() == SystemEntry.Successor.COPIED_ALSO_BY_RESTORE) {
            copiedEntries.put(entry.key(), Optional.of(entry.value()));
        } else if (entry.key().equals(StoredSettings.KEY)) {
            // A restore may rewrite entries of a service, so the new cluster measures its state again.
            // The new ID repeats the old cluster's initial services.
            settings = StoredSettings.decode(entry.value()).inherit(cluster.clusterId(), cluster.clusterId());
        }
    }

    /** Replaces one of the system entries that are created from scratch. */
    void putSystemEntry(Bytes key, Bytes value) {
        copiedEntries.put(key, Optional.of(value));
    }

    /** Returns the application's entries that have been copied so far, for a few changes before {@link #finish}. */
    public State state() {
        return state.store().state();
    }

    /**
     * Makes the replicas ready to start.
     *
     * @param former the sequence number of the backup's checkpoint; the application never sees a lower one again
     * @return the sequence number at which the new cluster starts
     */
    public long finish(long former) throws IOException {
        long interval = cluster.parameters().checkpointInterval();
        long unused = Predecessor.firstUnusedSeq(System.currentTimeMillis());
        long begins = (Math.max(Math.max(former, state.store().durableSeq() + 1), unused) + interval - 1)
                / interval
                * interval;
        Map<Bytes, Optional<Bytes>> system =
                InitialSystemEntries.entries(GenesisRegistry.of(cluster), Bytes.wrap(new byte[Long.BYTES]));
        system.putAll(copiedEntries);
        if (settings != null) {
            system.put(StoredSettings.KEY, Optional.of(settings.encode()));
        }
        oldSystemKeys.forEach(key -> system.putIfAbsent(key, Optional.empty()));
        Digest root = state.checkpoint(begins, system);
        state.close();
        ReplicaFolder first = replicaDirectory(0);
        if (!Files.exists(first.key())) {
            cluster = new ClusterConfig(
                    cluster.clusterId(),
                    cluster.replicas(),
                    cluster.clients(),
                    cluster.parameters(),
                    cluster.administrators(),
                    cluster.era().withInitialState(begins, root));
            Path packs = new ClusterDirectory(directory).publicPackFile(0).resolveSibling("");
            DurableFiles.rename(
                    InitialStateFile.of(first),
                    DurableFiles.createDirectories(packs).resolve(InitialStateFile.name(cluster)));
            Directories.delete(first.path());
            return begins;
        }
        for (int id = 1; id < cluster.replicas().size(); id++) {
            InitialStateFile.copy(InitialStateFile.of(first), replicaDirectory(id));
        }
        CheckpointCertificate proof = signCertificate(begins, root);
        for (int id = 0; id < cluster.replicas().size(); id++) {
            journalCertificate(proof, replicaDirectory(id));
        }
        return begins;
    }

    /** Returns the configuration with which the replicas must start after {@link #finish}. */
    ClusterConfig cluster() {
        return cluster;
    }

    private CheckpointCertificate signCertificate(long seq, Digest root) {
        List<Signed<Checkpoint>> signed = new ArrayList<>();
        // The new cluster has its own ID and keys, so its ledger starts empty and is no fork of the old one.
        Optional<LedgerHead> ledger =
                cluster.parameters().hasLedger() ? Optional.of(LedgerHead.EMPTY) : Optional.empty();
        for (int id = 0; id < cluster.quorum().quorum(); id++) {
            Sealer sealer = new Sealer(
                    cluster.clusterId(),
                    NodeId.replica(id),
                    new Ed25519()
                            .signer(KeyFiles.readPrivate(replicaDirectory(id).key())));
            signed.add(sealer.seal(new Checkpoint(seq, root, id, 0, Optional.empty(), ledger))
                    .message());
        }
        return new CheckpointCertificate(seq, root, signed);
    }

    /** Journals the certificate and marks the replica as having run. */
    private void journalCertificate(CheckpointCertificate proof, ReplicaFolder folder) {
        JournalEntry entry = new JournalEntry(JournalEntry.Kind.STABLE, 0, 0, Bytes.wrap(Codec.encode(proof)));
        // The journal's callbacks must run on the thread that uses it.
        LinkedBlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
        AtomicBoolean durable = new AtomicBoolean();
        try (SegmentJournal journal = SegmentJournal.open(
                folder.path(),
                callbacks::add,
                failure -> callbacks.add(() -> {
                    throw failure;
                }))) {
            journal.load();
            journal.append(() -> List.of(entry), () -> durable.set(true));
            while (!durable.get()) {
                callbacks.take().run();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new StorageFailure("interrupted while waiting for a disk write", e);
        }
        DirectoryMarkers.setStarted(folder);
    }

    /** Idempotent. */
    @Override
    public void close() {
        state.close();
    }
}
