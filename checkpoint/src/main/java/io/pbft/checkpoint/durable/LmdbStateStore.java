package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.DirectoryLock;
import io.pbft.checkpoint.io.Folders;
import io.pbft.checkpoint.io.Threads;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.PartSize;
import io.pbft.checkpoint.lmdb.LmdbPages;
import io.pbft.checkpoint.store.KeptCheckpoints;
import io.pbft.checkpoint.store.StateLimits;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeInstall;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.checkpoint.tree.TreeNode.Leaf;
import io.pbft.checkpoint.tree.TreeNode.LeafEntry;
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
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.LmdbException;
import org.lmdbjava.Txn;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The {@link StateStore} on LMDB, for states larger than memory.
 *
 * <p><b>Reading and writing.</b> What operations write is gathered in memory ({@link Overlay}). A checkpoint takes the
 * changes since the one before and hands them to the writer's thread, which puts entries, nodes of the tree, sequence
 * number and root into one transaction. Execution goes on meanwhile, and several checkpoints may be on their way.
 *
 * <p><b>Earlier checkpoints.</b> With each checkpoint goes what it writes over ({@link UndoLog}): by that the
 * ones before are served to others, also after a restart, and gone back to in one transaction. {@link KeptCheckpoints}
 * says which. The file holds what these checkpoints changed, besides the state.
 *
 * <p><b>Growing.</b> LMDB's map may be enlarged only while no read transaction is open. There is one, of the last
 * durable checkpoint, which is opened anew.
 *
 * <p><b>Repair.</b> {@link #scrub} looks for damage while the state is in use. Single records are put back: the tree
 * above says what they must be, so it does not matter who brings them. Damaged pages are not repaired in place.
 *
 * <p><b>Threads.</b> One thread calls it; callbacks go to the executor of the owner, which must bring them to that
 * thread. The lock guards the read transactions, which the writer's thread replaces.
 */
public final class LmdbStateStore implements StateStore {
    private static final Logger LOG = LoggerFactory.getLogger(LmdbStateStore.class);

    static final long MAP_BYTES = 64L << 30;

    /** What one transaction of an install changes, about: LMDB holds so much in memory, outside of the Java heap. */
    static final long PART_BYTES = 32L << 20;

    /**
     * The last durable checkpoint, as it is read.
     *
     * @param step the one that made it
     * @param held it and those before it that can be read too, in the order in which they were made
     */
    private record Version(StateTables.Head head, Txn<ByteBuffer> txn, long step, List<UndoLog.Version> held) {
        /** Of two with one number the certified one, or else the first, which others were told of. */
        UndoLog.@Nullable Version at(long seq, StateTables.@Nullable Head certified) {
            UndoLog.Version first = null;
            for (UndoLog.Version version : held) {
                if (version.head().equals(certified) && version.head().seq() == seq) {
                    return version;
                }
                if (first == null && version.head().seq() == seq) {
                    first = version;
                }
            }
            return first;
        }
    }

    private final LmdbEnvironment env;
    private final StateTables.Databases databases;
    private final Executor callbacks;
    private final Consumer<StorageFailure> onFailure;

    private final ReentrantLock lock = new ReentrantLock();
    /** Guarded by the lock, as is every use of the transaction in it. Null only for a moment, and once closed. */
    private @Nullable Version current;

    private final LinkedBlockingQueue<Runnable> jobs = new LinkedBlockingQueue<>();
    private final Thread writer;
    private volatile @Nullable StorageFailure failure;
    private volatile boolean stopping;

    // The owner's thread.
    private final StateTables tables;
    private final Overlay state = new Overlay(new LastVersion());
    private final KeptCheckpoints kept;
    private long seqTaken;
    private int underWay;
    private @Nullable TreeInstall install;

    /** The first checkpoint that was stable here since the store was opened; negative before. */
    private long firstStable = -1;

    /** The last checkpoint that was certified. */
    private StateTables.@Nullable Head certified;

    /** States that were put aside, while there is nothing but them here. */
    private @Nullable QuarantineReader copies;

    private boolean closed;

    /** See {@link #pauses}. */
    private volatile Runnable pause = () -> {};

    /** Whether there may be states put aside that a later checkpoint supersedes. */
    private volatile boolean othersAside = true;

    // The writer's thread.
    private final StateTables writerTables;
    private final DamagedRecords damaged;
    private final StagingArea staging;
    private final StateInstalls installs;

    // The scrub's thread.
    private final StateScrub scrub;

    /** Held while the scrub has a read transaction open. Taken before {@link #lock}. */
    private final ReentrantLock scrubbing = new ReentrantLock();

    private LmdbStateStore(LmdbEnvironment env, PartSize part, Executor callbacks, Consumer<StorageFailure> onFailure) {
        this.env = env;
        this.callbacks = callbacks;
        this.onFailure = onFailure;
        this.databases = StateTables.Databases.open(env);
        this.tables = new StateTables(databases);
        this.writerTables = new StateTables(databases);
        this.damaged = new DamagedRecords(env, writerTables, this::grow, this::renewLast);
        this.staging = new StagingArea(jobs::add, this::stage);
        this.installs = new StateInstalls(env, writerTables, part, this::grow, () -> pause.run());
        this.scrub = new StateScrub(env, new StateTables(databases));
        begin();
        installs.finish();
        Version found = openVersion(tables);
        forgetWhatNothingLeadsTo(found);
        this.seqTaken = found.head().seq();
        this.kept = new KeptCheckpoints(
                found.held().stream().map(version -> version.head().seq()).toList());
        this.writer = new Thread(this::run, "pbft-state");
        writer.setDaemon(true);
    }

    /**
     * Opens the state in a replica's folder, or begins an empty one.
     *
     * @param folder the replica's folder: the state is in {@code state} below it
     * @param callbacks brings completions, and the failure, to the thread that calls the store, in order
     * @param onFailure told once, of a checkpoint that could not be written
     * @throws StorageFailure when it cannot be opened, is in use, is damaged at its root, or is of another format
     */
    public static LmdbStateStore open(Path folder, Executor callbacks, Consumer<StorageFailure> onFailure) {
        return open(folder, MAP_BYTES, new PartSize(PART_BYTES, () -> {}), callbacks, onFailure);
    }

    static LmdbStateStore open(
            Path folder, long mapBytes, PartSize part, Executor callbacks, Consumer<StorageFailure> onFailure) {
        LmdbEnvironment env = LmdbEnvironment.open(
                folder(folder), "the state", mapBytes, StateTables.Databases.COUNT, new StateCheck());
        try {
            LmdbStateStore store = new LmdbStateStore(env, part, callbacks, onFailure);
            store.writer.start();
            return store;
        } catch (RuntimeException e) {
            env.close();
            throw e;
        }
    }

    /**
     * Takes a state out of use, so that an empty one takes its place and everything is fetched anew. It is kept, beside
     * what was put aside before, until a later checkpoint is stable here.
     *
     * @throws StorageFailure when that cannot be done
     */
    public static void putAside(Path replica) {
        Folders.putAside(folder(replica), "the state", file -> file.endsWith(LmdbEnvironment.DATA_FILE), null);
    }

    /**
     * What a state's folder holds.
     *
     * @param bytes of its file; 0 where there is none
     * @param seq of the checkpoint that it stands at; -1 where there is none
     * @param root of that checkpoint
     * @param damages what is wrong, a sentence each
     */
    public record Contents(long bytes, long seq, Digest root, long entries, List<String> damages) {}

    /**
     * Looks at a state that no process has open, without changing anything.
     *
     * @throws StorageFailure when it is in use or cannot be read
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
            } catch (LmdbPages.Damage damage) {
                damages.add(data.toAbsolutePath() + ": " + damage.getMessage());
            }
            return new Contents(bytes, check.seq(), check.root(), check.entries(), damages);
        } catch (IOException e) {
            throw new StorageFailure(
                    "the state " + own.toAbsolutePath() + " cannot be read (" + StorageFailure.reason(e)
                            + "); check permissions and health of the disk",
                    e);
        }
    }

    static Path folder(Path replica) {
        return replica.resolve("state");
    }

    /** Records that were found damaged while the state was in use, and those of them that were put back. */
    public record Repairs(long found, long repaired) {}

    /** Any thread may ask. */
    public Repairs repairs() {
        return damaged.repairs();
    }

    /** Bytes of the file. */
    long fileBytes() throws IOException {
        return Files.size(env.data());
    }

    /**
     * Looks at the next few pages: what is damaged is written anew where it can be had here, and otherwise becomes one
     * of {@link #lost}. One thread calls it, which need not be the owner's.
     *
     * @return whether that was the end: the next call begins anew
     * @throws StorageFailure when the pages themselves are damaged, and nothing in them is to be trusted
     */
    public boolean scrub() {
        List<StateRepair.Place> found;
        scrubbing.lock();
        try {
            if (stopping) {
                return true;
            }
            found = scrub.step();
        } catch (LmdbException e) {
            throw env.failed("cannot be read", e);
        } finally {
            scrubbing.unlock();
        }
        if (!found.isEmpty()) {
            jobs.add(() -> damaged.found(found));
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
        jobs.add(() -> damaged.putBack(node));
    }

    private void begin() {
        Optional<Integer> format;
        try (Txn<ByteBuffer> txn = env.read()) {
            format = tables.format(txn);
        } catch (LmdbException e) {
            throw env.failed("cannot be read", e);
        }
        if (format.isEmpty()) {
            env.write(txn -> {
                tables.putFormat(txn);
                tables.putNode(txn, Bytes.EMPTY, Leaf.EMPTY.encode());
                tables.putHead(txn, new StateTables.Head(0, Leaf.EMPTY.digest()));
            });
        } else if (format.get() != StateTables.FORMAT_VERSION) {
            throw new StorageFailure("the state " + env.data().toAbsolutePath() + " has format " + format.get()
                    + "; this version of the program reads format " + StateTables.FORMAT_VERSION
                    + ". Use the version that wrote it");
        }
    }

    /** Makes the last durable checkpoint the one that is read. */
    private Version openVersion(StateTables view) {
        Txn<ByteBuffer> txn = env.read();
        try {
            StateTables.Head head =
                    view.head(txn).orElseThrow(() -> env.damaged("the record of the checkpoint", "it is missing"));
            view.root(txn, head);
            Version opened = new Version(
                    head, txn, view.former().last(txn), view.former().versions(txn, head));
            closeVersion();
            current = opened;
            return opened;
        } catch (LmdbException e) {
            txn.close();
            throw env.failed("cannot be read", e);
        } catch (StorageFailure e) {
            txn.close();
            throw e;
        }
    }

    /** A program that does not know what {@link UndoLog} are was here, or the disk has damaged the last of them. */
    private void forgetWhatNothingLeadsTo(Version found) {
        if (found.held().size() == 1 && found.step() > 0) {
            LOG.info(
                    "{}: checkpoints before {} cannot be read any more",
                    env.data(),
                    found.head().seq());
            env.write(tables.former()::clear, this::grow);
        }
    }

    private void closeVersion() {
        if (current != null) {
            current.txn().close();
            current = null;
        }
    }

    private Version last() {
        return Objects.requireNonNull(current);
    }

    /** A small value that the disk has damaged stands in the tree once more: nobody waits for it. */
    private StateTables.Spare spare(Version version) {
        return (place, damage) -> {
            LeafEntry entry = new StateRepair(tables)
                    .smallInTree(version.txn(), version.head(), place)
                    .orElseThrow(() -> damage);
            jobs.add(() -> damaged.found(List.of(new StateRepair.Place(true, place))));
            return entry;
        };
    }

    /** Reads from a version, while nobody may take it away. */
    private <T> T read(Function<Version, T> reading) {
        lock.lock();
        try {
            return reading.apply(last());
        } catch (LmdbException e) {
            throw env.failed("cannot be read", e);
        } finally {
            lock.unlock();
        }
    }

    /** What operations see below their own writes. */
    private final class LastVersion implements Overlay.Durable {
        @Override
        public Optional<Bytes> get(Bytes place) {
            return read(version -> {
                try {
                    return Optional.ofNullable(tables.entry(version.txn(), place));
                } catch (StorageFailure damage) {
                    return Optional.of(
                            spare(version).of(StateTables.place(place), damage).valueAtHand());
                }
            });
        }

        @Override
        public void scan(Bytes first, StateTables.EntrySink sink) {
            read(version -> {
                tables.scan(version.txn(), first, spare(version), sink);
                return version;
            });
        }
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
        return read(version -> version.head().seq());
    }

    @Override
    public Digest root() {
        return read(version -> version.head().root());
    }

    @Override
    public List<StateView.Entry> systemEntries() {
        return read(version -> {
            List<StateView.Entry> entries = new ArrayList<>();
            tables.scan(version.txn(), Bytes.wrap(new byte[] {StateTree.SYSTEM}), spare(version), (key, value) -> {
                boolean mine = key.get(0) == StateTree.SYSTEM;
                if (mine) {
                    entries.add(new StateView.Entry(StateTree.bare(key), value));
                }
                return mine;
            });
            return entries;
        });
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
        Overlay.Taken written = state.take();
        List<Overlay.Change> system = new ArrayList<>(systemChanges.size());
        systemChanges.forEach((key, value) -> {
            StateLimits.requireSystemEntry(key, value.orElse(Bytes.EMPTY));
            system.add(new Overlay.Change(StateTree.key(StateTree.SYSTEM, key), value));
        });
        long first = kept.first();
        seqTaken = seq;
        underWay++;
        jobs.add(() -> {
            TreeMap<Bytes, Optional<Bytes>> taken = new TreeMap<>();
            written.changes().forEach(change -> taken.put(change.place(), change.value()));
            system.forEach(change -> taken.put(change.place(), change.value()));
            Digest root = write(seq, taken, first);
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
            damaged.placeAnew();
        });
    }

    /** @param first checkpoints before it are not kept any more */
    private Digest write(long seq, NavigableMap<Bytes, Optional<Bytes>> taken, long first) {
        Digest[] root = new Digest[1];
        env.write(
                txn -> {
                    TreeSet<Bytes> entries = new TreeSet<>();
                    TreeSet<Bytes> nodes = new TreeSet<>();
                    StateTables.Head before = writerTables.head(txn).orElseThrow();
                    StateTree tree = writerTables.tree(txn, nodes::add);
                    root[0] = tree.update(writerTables.root(txn, before), taken).digest();
                    taken.forEach((key, value) -> {
                        entries.add(StateTables.place(key));
                        value.ifPresentOrElse(
                                present -> writerTables.putEntry(txn, key, present),
                                () -> writerTables.deleteEntry(txn, key));
                    });
                    StateTables.Head next = new StateTables.Head(seq, root[0]);
                    try (Txn<ByteBuffer> old = env.read()) {
                        writerTables.former().keep(txn, old, before, next, entries, nodes);
                        writerTables.former().versions(old, before).stream()
                                .filter(version -> version.head().seq() >= first)
                                .findFirst()
                                .ifPresent(version -> writerTables.former().dropUpTo(txn, version.step()));
                    }
                    writerTables.putHead(txn, next);
                },
                this::grow);
        renewLast();
        env.forgetDeadReaders();
        return root[0];
    }

    private void grow(Runnable enlarge) {
        scrubbing.lock();
        lock.lock();
        try {
            closeVersion();
            enlarge.run();
            openVersion(writerTables);
        } finally {
            lock.unlock();
            scrubbing.unlock();
        }
    }

    @Override
    public boolean holds(long seq) {
        return kept.holds(seq);
    }

    @Override
    public void certified(long seq, Digest root) {
        certified = new StateTables.Head(seq, root);
    }

    @Override
    public Optional<StateNodes.Node> node(long seq, Bytes path) {
        return read(last -> {
            UndoLog.Version version = kept.holds(seq) ? last.at(seq, certified) : null;
            if (version == null) {
                return Optional.empty();
            }
            return version.step() == last.step() ? node(last, path) : formerNode(last, version, path);
        });
    }

    /** What is damaged here the others have: it is put back, and not served before. */
    private Optional<StateNodes.Node> node(Version version, Bytes path) {
        try {
            return Optional.ofNullable(tables.content(version.txn(), version.head(), path))
                    .map(content -> new StateNodes.Node(path, content));
        } catch (StorageFailure damage) {
            StateRepair.Place place = new StateRepair(tables)
                    .placeAt(version.txn(), version.head(), path)
                    .orElseThrow(() -> damage);
            jobs.add(() -> damaged.found(List.of(place)));
            return Optional.empty();
        }
    }

    /** Of a checkpoint before the last one: what is damaged of it is not put back, and goes with it. */
    private Optional<StateNodes.Node> formerNode(Version last, UndoLog.Version version, Bytes path) {
        try {
            return Optional.ofNullable(tables.at(version, last.step()).content(last.txn(), version.head(), path))
                    .map(content -> new StateNodes.Node(path, content));
        } catch (StorageFailure damage) {
            LOG.warn(
                    "a part of checkpoint {} cannot be served any more: {}",
                    version.head().seq(),
                    damage.getMessage());
            return Optional.empty();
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
            jobs.add(() -> othersAside = StatesAside.deleteSuperseded(env.folder(), first, seq));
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
        StorageFailure known = failure;
        if (known != null) {
            throw known;
        }
        if (closed) {
            throw new IllegalStateException("the state is closed");
        }
    }

    long mapBytes() {
        return env.mapBytes();
    }

    /** Writes what was taken, then ends; its completions do not come any more. May be called twice. */
    @Override
    public void close() {
        if (closed) {
            return;
        }
        closed = true;
        closeCopies();
        staging.flush();
        jobs.add(() -> stopping = true);
        Threads.awaitEnd(writer);
        scrubbing.lock();
        try {
            closeVersion();
            env.close();
        } finally {
            scrubbing.unlock();
        }
    }

    /** States that were put aside and can be looked into. */
    int copiesRead() {
        return copies == null ? 0 : copies.count();
    }

    private void closeCopies() {
        if (copies != null) {
            copies.close();
            copies = null;
        }
    }

    private void run() {
        try {
            while (!stopping) {
                jobs.take().run();
            }
        } catch (StorageFailure cause) {
            fail(cause);
        } catch (InterruptedException | RuntimeException | Error cause) {
            fail(new StorageFailure("the state's thread ended: " + cause, cause));
        }
    }

    private void fail(StorageFailure cause) {
        failure = cause;
        try {
            callbacks.execute(() -> onFailure.accept(cause));
        } catch (RejectedExecutionException e) {
            LOG.warn("nobody is there any more to be told", cause);
        }
    }

    /** On the writer's thread. */
    private void stage(Map<Bytes, Bytes> nodes) {
        env.write(txn -> nodes.forEach((path, content) -> writerTables.stage(txn, path, content)), this::grow);
        renewLast();
    }

    /**
     * Reads the last checkpoint through a new transaction: pages that were freed since the old one began may be used
     * again. A transfer would otherwise leave a copy of each page for each time that it was written.
     */
    private void renewLast() {
        lock.lock();
        try {
            openVersion(writerTables);
        } finally {
            lock.unlock();
        }
    }

    private final class InstallLocal implements TreeInstall.Local {
        @Override
        public boolean holds(long seq, Digest root) {
            StateTables.Head wanted = new StateTables.Head(seq, root);
            return kept.holds(seq)
                    && read(last -> last.held().stream()
                            .anyMatch(version -> version.head().equals(wanted)));
        }

        @Override
        public @Nullable TreeNode node(Bytes path) {
            return read(version -> Optional.ofNullable(
                            tables.tree(version.txn()).find(tables.root(version.txn(), version.head()), path)))
                    .orElse(null);
        }

        @Override
        public @Nullable Bytes value(Bytes key) {
            return read(version -> Optional.ofNullable(tables.entry(version.txn(), key)))
                    .orElse(null);
        }

        @Override
        public @Nullable Bytes staged(Bytes path) {
            Bytes waiting = staging.waiting(path);
            if (waiting != null) {
                return waiting;
            }
            return read(version -> {
                        try (Txn<ByteBuffer> txn = env.read()) {
                            return Optional.ofNullable(tables.staged(txn, path));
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
            jobs.add(() -> {
                StateTables.Head target = new StateTables.Head(complete.seq(), complete.root());
                boolean installed = goesBack ? installs.goBack(target) : installs.replace(target);
                callbacks.execute(() -> {
                    if (!closed) {
                        if (installed) {
                            makeCurrent(complete, goesBack);
                        } else if (goesBack) {
                            kept.replaced(seq());
                        }
                        complete.ended(installed);
                    }
                });
            });
        }
    }

    /**
     * What was installed is durable: from here on it is what is read. Until here everything read was of the state
     * before.
     */
    private void makeCurrent(TreeInstall installed, boolean wentBack) {
        lock.lock();
        try {
            openVersion(tables);
        } finally {
            lock.unlock();
        }
        if (!wentBack) {
            // What came before is of another history than what is certified now, or far behind it.
            kept.replaced(installed.seq());
        }
        state.clear();
        seqTaken = installed.seq();
        install = null;
        closeCopies();
        jobs.add(damaged::placeAnew);
    }
}
