package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.durable.CurrentVersion.View;
import io.pbft.checkpoint.io.DirectoryLock;
import io.pbft.checkpoint.io.Folders;
import io.pbft.checkpoint.io.IoErrors;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.PartSize;
import io.pbft.checkpoint.lmdb.LmdbPages;
import io.pbft.checkpoint.nodelog.Change;
import io.pbft.checkpoint.nodelog.CorruptRecord;
import io.pbft.checkpoint.store.KeptCheckpoints;
import io.pbft.checkpoint.store.StateLimits;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.tree.CheckpointId;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeInstall;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.message.StateNodes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.LmdbException;
import org.lmdbjava.Txn;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The {@link StateStore} on LMDB, for states larger than memory.
 *
 * <p><b>Reads and writes.</b> Operations write to an in-memory {@link Overlay}. A checkpoint passes the changes since
 * the previous checkpoint to the {@link CheckpointWriter}, which appends the changed tree nodes to a log. Execution
 * continues meanwhile, and several checkpoints may be in flight. The tree is the only copy of the values, and the
 * {@link KeyIndex} orders its keys for scans. {@link StateTables} describes the layout.
 *
 * <p><b>Earlier checkpoints.</b> A checkpoint overwrites nothing, so earlier ones remain readable from their roots. The
 * store serves them to peers, also after a restart, and can roll back to them. {@link KeptCheckpoints} selects the
 * checkpoints to retain.
 *
 * <p><b>Growth.</b> LMDB's map may be enlarged only while no read transaction is open. The store has one long-lived
 * read transaction, for the last durable checkpoint, which it closes and reopens for this purpose.
 *
 * <p><b>Repair.</b> {@link #scrub} checks for corruption while the state is in use. Individual records are repaired and
 * verified against the tree, so their source need not be trusted. Corrupt pages are not repaired in place.
 *
 * <p><b>Threads.</b> One thread calls the store. The owner's executor must run the callbacks on that thread. Writes run
 * on the {@link StateWriterThread}, and reads go through the {@link CurrentVersion}.
 */
public final class LmdbStateStore implements StateStore {
    private static final Logger LOG = LoggerFactory.getLogger(LmdbStateStore.class);

    static final long MAP_BYTES = 64L << 30;

    /** The approximate size of one transaction of an install or of the key index, which LMDB buffers outside the Java heap. */
    static final long PART_BYTES = 32L << 20;

    private final LmdbEnvironment env;
    private final Executor callbacks;
    private final StateWriterThread writer;
    private final CurrentVersion current;

    // Confined to the owner's thread.
    private final Overlay state;
    private final KeptCheckpoints kept;
    private long seqTaken;
    private int underWay;
    private @Nullable TreeInstall install;

    /** The first checkpoint that became stable since the store was opened, or negative if there is none yet. */
    private long firstStable = -1;

    /** The last certified checkpoint. */
    private @Nullable CheckpointId certified;

    /** Reads quarantined states during a transfer into an empty state. */
    private @Nullable QuarantineReader copies;

    private boolean closed;

    /** See {@link #pauses}. */
    private volatile Runnable pause = () -> {};

    /** Whether quarantined states may remain that a later checkpoint will supersede. */
    private volatile boolean othersAside = true;

    // Confined to the writer thread.
    private final StateTables writerTables;
    private final CheckpointWriter checkpoints;
    private final Reclaimer reclaimer;
    private final DamagedRecords damaged;
    private final StagingArea staging;
    private final StateInstalls installs;

    // Confined to the scrub thread.
    private final StateScrub scrub;

    /** Held while the scrub has a read transaction open. Acquired before the lock of {@link #current}. */
    private final ReentrantLock scrubbing = new ReentrantLock();

    private LmdbStateStore(
            StateTables.Databases databases, PartSize part, Executor callbacks, Consumer<StorageFailure> onFailure) {
        this.env = databases.env();
        this.callbacks = callbacks;
        this.writer = new StateWriterThread(callbacks, onFailure);
        this.current = new CurrentVersion(databases);
        this.writerTables = new StateTables(databases);
        this.reclaimer = new Reclaimer(env, writerTables, this::grow, current::renew);
        this.damaged = new DamagedRecords(env, writerTables, this::grow, current::renew);
        this.state = new Overlay(current);
        this.staging = new StagingArea(writer::submit, this::stage);
        this.installs = new StateInstalls(env, writerTables, part, this::grow, () -> pause.run());
        this.checkpoints = new CheckpointWriter(env, writerTables, installs, reclaimer, part.bytes(), this::grow);
        this.scrub = new StateScrub(env, new StateTables(databases));
        current.renew();
        Versions found = current.read(View::versions);
        this.seqTaken = found.current().seq();
        this.kept = new KeptCheckpoints(found.all().stream().map(Version::seq).toList());
    }

    /**
     * Opens the state in a replica's data directory, or creates an empty state.
     *
     * @param folder the data directory, whose {@code state} subdirectory contains the state
     * @param callbacks runs completions and the failure callback in order, on the thread that calls the store
     * @param onFailure called once if a checkpoint cannot be written
     * @throws StorageFailure if the state cannot be opened, is in use, is corrupt or has an unsupported format
     */
    public static LmdbStateStore open(Path folder, Executor callbacks, Consumer<StorageFailure> onFailure) {
        return open(folder, MAP_BYTES, new PartSize(PART_BYTES, () -> {}), callbacks, onFailure);
    }

    static LmdbStateStore open(
            Path folder, long mapBytes, PartSize part, Executor callbacks, Consumer<StorageFailure> onFailure) {
        StateCheck check = new StateCheck();
        LmdbEnvironment env =
                LmdbEnvironment.open(folder(folder), "the state", mapBytes, StateTables.TABLES_MAX, check);
        try {
            LmdbStateStore store = new LmdbStateStore(StateSetup.prepare(env, check, part), part, callbacks, onFailure);
            store.writer.start();
            return store;
        } catch (RuntimeException e) {
            env.close();
            throw e;
        }
    }

    /** Releases part of the reserved space if the disk is full. Call this before anything writes to the directory. */
    public static void makeRoomToStart(Path replica) {
        new SpaceReserve(folder(replica)).releaseFirstIfDiskIsFull();
    }

    /**
     * Quarantines the state, so that the replica starts with an empty one and fetches everything again. The copy is
     * retained alongside earlier copies until a later checkpoint is stable on this replica.
     *
     * @throws StorageFailure if the state cannot be moved
     */
    public static void putAside(Path replica) {
        new SpaceReserve(folder(replica)).delete();
        Folders.putAside(folder(replica), "the state", file -> file.endsWith(LmdbEnvironment.DATA_FILE), null);
    }

    /**
     * A summary of a state directory.
     *
     * @param bytes the size of the data file, or 0 if there is none
     * @param seq the sequence number of the current checkpoint, or -1 if there is none
     * @param root the root of that checkpoint
     * @param damages a description of each problem found
     */
    public record Contents(long bytes, long seq, Digest root, long entries, List<String> damages) {}

    /**
     * Checks a state that no process has open, without modifying it.
     *
     * @throws StorageFailure if the state is in use or cannot be read
     */
    @SuppressWarnings("try")
    public static Contents inspect(Path replica) {
        Path own = folder(replica);
        Path data = own.resolve(LmdbEnvironment.DATA_FILE);
        StateCheck check = new StateCheck();
        List<String> damages = new ArrayList<>();
        try (DirectoryLock.Probe probe = DirectoryLock.probe(own, "the state")) {
            long bytes = Files.exists(data) ? Files.size(data) : 0;
            try {
                LmdbPages.check(data, check);
                if (check.hasTree()) {
                    inspectTree(own, check).ifPresent(damages::add);
                }
            } catch (LmdbPages.Damage damage) {
                damages.add(data.toAbsolutePath() + ": " + damage.getMessage());
            }
            return new Contents(bytes, check.seq(), check.root(), check.entries(), damages);
        } catch (IOException e) {
            throw new StorageFailure(
                    "the state " + own.toAbsolutePath() + " cannot be read (" + IoErrors.reason(e)
                            + "); check permissions and health of the disk",
                    e);
        }
    }

    private static Optional<String> inspectTree(Path folder, StateCheck check) {
        try (LmdbEnvironment stopped = LmdbEnvironment.openStopped(folder, "the state", StateTables.TABLES_MAX)) {
            check.verifyTree(StateTables.Databases.open(stopped));
            return Optional.empty();
        } catch (StorageFailure failure) {
            if (!failure.isDamageOf(StorageFailure.Part.STATE)) {
                throw failure;
            }
            return Optional.of(String.valueOf(failure.getMessage()));
        }
    }

    static Path folder(Path replica) {
        return replica.resolve("state");
    }

    /** The number of corrupt records that were found while the state was in use, and the number repaired. */
    public record Repairs(long found, long repaired) {}

    /** Returns the repair counters. Thread-safe. */
    public Repairs repairs() {
        return damaged.repairs();
    }

    long recordsRead() {
        return current.recordsRead();
    }

    long fileBytes() throws IOException {
        return Files.size(env.data());
    }

    /**
     * Checks the next few pages. Corrupt records are repaired locally if possible, and are otherwise added to {@link
     * #lost}. Only one thread may call this, which need not be the owner's thread.
     *
     * @return whether the pass is complete, in which case the next call starts a new pass
     * @throws StorageFailure if the page structure is corrupt, so that its contents cannot be trusted
     */
    public boolean scrub() {
        List<Place> found;
        scrubbing.lock();
        try {
            if (writer.isStopped()) {
                return true;
            }
            found = scrub.step();
        } catch (LmdbException e) {
            throw env.failed("cannot be read", e);
        } finally {
            scrubbing.unlock();
        }
        if (!found.isEmpty()) {
            writer.submit(() -> damaged.found(found));
        }
        return scrub.isAtEnd();
    }

    @Override
    public Lost lost() {
        return damaged.lost();
    }

    @Override
    public void restore(StateNodes.Node node) {
        requireHealthy();
        writer.submit(() -> {
            reclaimer.discardSweep();
            damaged.putBack(node);
        });
    }

    @Override
    public State state() {
        return state;
    }

    @Override
    public void mark() {
        state.mark();
    }

    @Override
    public void undo() {
        state.undo();
    }

    @Override
    public long seq() {
        return current.read(view -> view.versions().current().seq());
    }

    @Override
    public Digest root() {
        return current.read(view -> view.root().digest());
    }

    @Override
    public List<StateView.Entry> systemEntries() {
        List<StateView.Entry> entries = new ArrayList<>();
        Bytes prefix = StateTree.key(StateTree.SYSTEM, Bytes.EMPTY);
        current.scan(
                prefix, prefix, (key, value) -> entries.add(new StateView.Entry(StateTree.bare(key), value.get())));
        return entries;
    }

    @Override
    public Optional<Bytes> systemEntry(Bytes key) {
        return current.get(StateTree.key(StateTree.SYSTEM, key));
    }

    @Override
    public void checkpoint(long seq, Map<Bytes, Optional<Bytes>> systemChanges, Consumer<Digest> onDurable) {
        requireHealthy();
        if (install != null && !install.isFetching() && !install.isOver()) {
            throw new IllegalStateException("checkpoint " + seq + " while a state is being installed");
        }
        if (seq <= seqTaken) {
            throw new IllegalArgumentException("checkpoint " + seq + " after checkpoint " + seqTaken);
        }
        WriteSet written = state.take();
        List<Change> changes = new ArrayList<>(written.changes());
        systemChanges.forEach((key, value) -> {
            StateLimits.requireSystemEntry(key, value.orElse(Bytes.EMPTY));
            changes.add(new Change(StateTree.SYSTEM, key, value.orElse(null)));
        });
        long first = kept.first();
        seqTaken = seq;
        underWay++;
        writer.submit(() -> {
            List<Place> corrupt = new ArrayList<>();
            Digest root = checkpoints.write(seq, changes, first, record -> corrupt.add(Place.of(record)));
            current.renew();
            env.forgetDeadReaders();
            callbacks.execute(() -> {
                if (closed) {
                    return;
                }
                underWay--;
                kept.add(seq);
                state.settle(written);
                if (install != null) {
                    install.replan();
                }
                onDurable.accept(root);
            });
            damaged.afterChange(corrupt);
        });
    }

    private void grow(Runnable enlarge) {
        scrubbing.lock();
        try {
            current.whileClosed(enlarge);
        } finally {
            scrubbing.unlock();
        }
    }

    @Override
    public boolean holds(long seq) {
        return kept.holds(seq);
    }

    @Override
    public void certified(long seq, Digest root) {
        certified = new CheckpointId(seq, root);
    }

    @Override
    public Optional<StateNodes.Node> node(long seq, Bytes path) {
        return current.read(view -> {
            Version version = kept.holds(seq) ? view.versions().at(seq, certified) : null;
            try {
                return Optional.ofNullable(version == null ? null : view.tree().content(version.root(), path))
                        .map(content -> new StateNodes.Node(path, content));
            } catch (CorruptRecord corrupt) {
                if (isInCurrentVersion(view, corrupt)) {
                    writer.submit(() -> damaged.found(List.of(Place.of(corrupt))));
                } else {
                    // It is not repaired, because the checkpoint will expire.
                    LOG.warn("Cannot serve part of checkpoint {} to peers: {}", seq, corrupt.getMessage());
                }
                return Optional.empty();
            }
        });
    }

    private static boolean isInCurrentVersion(View view, CorruptRecord corrupt) {
        try {
            view.tree().content(view.root(), corrupt.path());
            return false;
        } catch (CorruptRecord too) {
            return true;
        }
    }

    @Override
    public Optional<StateNodes.Node> arrived(long seq, Bytes path) {
        return install == null ? Optional.empty() : install.arrived(seq, path);
    }

    @Override
    public void release(long seq, Set<Long> served) {
        kept.release(seq, served);
        if (othersAside) {
            firstStable = firstStable < 0 ? seq : firstStable;
            long first = firstStable;
            writer.submit(() -> othersAside = StatesAside.deleteSuperseded(env.folder(), first, seq));
        }
    }

    @Override
    public StateInstall install(long seq, Digest root) {
        requireHealthy();
        TreeInstall before = install;
        if (before != null) {
            before.abandon();
        }
        if (copies == null && seq() == 0) {
            copies = new QuarantineReader(env.folder());
        }
        TreeInstall begun = new TreeInstall(seq, root, new InstallLocal(), before);
        install = begun;
        return begun;
    }

    @Override
    public void pauses(Runnable between) {
        pause = between;
    }

    private void requireHealthy() {
        writer.requireHealthy();
        if (closed) {
            throw new IllegalStateException("the state is closed");
        }
    }

    long mapBytes() {
        return env.mapBytes();
    }

    /** Writes the pending checkpoints without running their callbacks, and closes the store. Idempotent. */
    @Override
    public void close() {
        if (closed) {
            return;
        }
        closed = true;
        closeCopies();
        staging.flush();
        writer.stop();
        scrubbing.lock();
        try {
            current.close();
            env.close();
        } finally {
            scrubbing.unlock();
        }
    }

    /** Returns the number of quarantined states that are ready for lookups. */
    int copiesRead() {
        return copies == null ? 0 : copies.count();
    }

    private void closeCopies() {
        if (copies != null) {
            copies.close();
            copies = null;
        }
    }

    /** Runs on the writer thread. */
    private void stage(Map<Bytes, Bytes> nodes) {
        env.write(txn -> nodes.forEach((path, content) -> writerTables.stage(txn, path, content)), this::grow);
        // LMDB reuses freed pages only once no reader sees them, so a transfer would otherwise keep growing the file.
        current.renew();
    }

    private final class InstallLocal implements TreeInstall.Local {
        @Override
        public boolean holds(long seq, Digest root) {
            CheckpointId wanted = new CheckpointId(seq, root);
            return kept.holds(seq) && current.read(view -> view.versions().find(wanted) != null);
        }

        @Override
        public @Nullable TreeNode node(Bytes path) {
            return current.read(view -> Optional.ofNullable(view.tree().content(view.root(), path)))
                    .map(TreeInstall::decodeChecked)
                    .orElse(null);
        }

        @Override
        public @Nullable Bytes value(Bytes key) {
            return current.get(key).orElse(null);
        }

        @Override
        public @Nullable Bytes staged(Bytes path) {
            Bytes waiting = staging.waiting(path);
            if (waiting != null) {
                return waiting;
            }
            return current.read(view -> {
                        try (Txn<ByteBuffer> txn = env.read()) {
                            return Optional.ofNullable(view.tables().staged(txn, path));
                        }
                    })
                    .orElse(null);
        }

        @Override
        public @Nullable Bytes saved(Digest digest, boolean value) {
            return copies == null ? null : copies.find(digest, value);
        }

        @Override
        public int copies() {
            return copiesRead();
        }

        @Override
        public boolean readsCopies() {
            return copies != null && copies.isReading();
        }

        @Override
        public void stage(Bytes path, Bytes content) {
            requireHealthy();
            staging.add(path, content);
        }

        @Override
        public boolean keepsUp() {
            return staging.keepsUp();
        }

        @Override
        public boolean settled() {
            return underWay == 0;
        }

        @Override
        public double installed() {
            return installs.part();
        }

        @Override
        public void install(TreeInstall complete) {
            staging.flush();
            boolean goesBack = holds(complete.seq(), complete.root());
            writer.submit(() -> {
                CheckpointId target = new CheckpointId(complete.seq(), complete.root());
                reclaimer.discardSweep();
                long liveBefore = env.read(writerTables::versions).liveBytes();
                boolean installed = goesBack ? installs.goBack(target) : installs.replace(target);
                long workBytes = installs.bytesImported()
                        + Math.max(
                                0, liveBefore - env.read(writerTables::versions).liveBytes());
                callbacks.execute(() -> {
                    if (!closed) {
                        if (installed) {
                            makeCurrent(complete, goesBack, workBytes);
                        } else if (goesBack) {
                            kept.replaced(seq());
                        }
                        complete.ended(installed);
                    }
                });
            });
        }
    }

    /** Switches reads to the installed state, which is now durable. Until this point, reads saw the old state. */
    private void makeCurrent(TreeInstall installed, boolean wentBack, long workBytes) {
        current.renew();
        if (!wentBack) {
            // Earlier checkpoints diverge from the certified history or are far behind it.
            kept.replaced(installed.seq());
            writer.submit(() -> reclaimer.afterInstall(workBytes));
        }
        state.clear();
        seqTaken = installed.seq();
        install = null;
        closeCopies();
        writer.submit(() -> damaged.afterChange(List.of()));
    }
}
