package io.pbft.replica.server;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.StateMachine;
import io.pbft.replica.host.CompilerBug;
import io.pbft.replica.host.MissingJarError;
import io.pbft.replica.host.PinnedServices;
import io.pbft.replica.host.limits.EmbeddedCode;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.replica.server.config.JavaReleaseRecord;
import io.pbft.replica.server.config.RegistryMigration;
import io.pbft.replica.server.config.ServiceIdentity;
import io.pbft.replica.server.disk.Storage;
import io.pbft.replica.server.files.DirectoryMarkers;
import io.pbft.replica.server.files.EraStore;
import io.pbft.replica.server.files.ProofFiles;
import io.pbft.replica.server.net.ListenAddress;
import io.pbft.replica.server.net.ReplicaIdentity;
import io.pbft.replica.server.runtime.EraHandoff;
import io.pbft.replica.server.runtime.EraServer;
import io.pbft.replica.server.runtime.ProofMerger;
import io.pbft.replica.server.status.StartGuard;
import io.pbft.transport.DaemonThreads;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a replica in this process, with its storage, network connections and threads.
 *
 * <p>The replica halts after a disk failure or an internal error. It then stops sending, reports the cause in one log
 * line and in {@link #status}, and calls {@link ServerOptions#onHalt}. It does not exit the process. A replica
 * that lacks a pinned jar also halts, but instead of calling that handler it restarts by itself once the jar has arrived.
 *
 * <p>After a reconfiguration, the server shuts down its components gracefully and restarts them for the new era.
 * Connections stay open, and queued messages are preserved.
 *
 * <p>Thread-safe.
 */
public final class ReplicaServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaServer.class);
    private static final long POLL_MILLIS = 250;

    private final int id;
    private final ReplicaFolder replicaDirectory;
    private final StateMachine stateMachine;
    private final Storage storage;
    private final Object lifecycleLock = new Object();

    /** Serializes restarts, which release {@link #lifecycleLock} while they wait. Acquire it first. */
    private final Object restartLock = new Object();

    @GuardedBy("lifecycleLock")
    private ServerOptions options;

    @GuardedBy("lifecycleLock")
    private boolean closed;

    private volatile EraServer currentServer;
    private final ProofMerger proofMerger;

    /** Stays open on the same port across eras. */
    private final AdminEndpoint adminEndpoint;

    /** Starts replica {@code id} of the cluster in {@code directory} with {@link ServerOptions#DEFAULT}. */
    public static ReplicaServer fromDirectory(Path directory, int id, StateMachine stateMachine) {
        return fromDirectory(directory, id, stateMachine, ServerOptions.DEFAULT);
    }

    /**
     * Starts replica {@code id} from a directory that contains {@code cluster.json} and the replica's data directory.
     *
     * @throws ConfigException if the configuration is invalid; see {@link #start} for further exceptions
     */
    public static ReplicaServer fromDirectory(
            Path directory, int id, StateMachine stateMachine, ServerOptions options) {
        ClusterConfig cluster = ClusterConfig.read(directory.resolve("cluster.json"), new Ed25519());
        return start(cluster, id, ReplicaFolder.of(directory, id).path(), stateMachine, options);
    }

    /**
     * Starts replica {@code id}. The replica is listening when this method returns. A first start queries the peers, and waits
     * up to six seconds if several of them neither respond nor refuse the connection.
     *
     * @param folder the replica's data directory, which contains its key; see {@link ReplicaFolder}
     * @throws ConfigException if the replica is not in the configuration, or its directory or key is invalid. If it
     *     can run a user's service, also if Java lacks the options {@code -XX:+UnlockDiagnosticVMOptions
     *     -XX:-ReduceAllocationMerges} outside a test, or has {@linkplain ServerOptions#acceptedJava changed its release}
     * @throws KeyFiles.KeyFileException if the key file is unreadable or insecure
     * @throws StorageFailure if stored data is missing or corrupt, or the data directory is a copy, or it is new
     *     although the peers report that the replica has run
     * @throws io.pbft.transport.TransportException if the replica cannot listen on its address
     */
    public static ReplicaServer start(
            ClusterConfig config, int id, Path folder, StateMachine stateMachine, ServerOptions options) {
        Storage storage = Storage.onDisk(options.verifierThreads() > 0);
        return start(config, id, new ReplicaFolder(folder), stateMachine, options, storage);
    }

    static ReplicaServer start(
            ClusterConfig config,
            int id,
            ReplicaFolder folder,
            StateMachine stateMachine,
            ServerOptions options,
            Storage storage) {
        requireSuitableJava(folder, stateMachine, options);
        ClusterConfig stored = folder.newest(RegistryMigration.withPreparedRegistry(folder, config));
        RegistryMigration.requireActivated(folder, stored);
        LmdbStateStore.freeSpaceForStartup(folder.path());
        ClusterConfig newest = ReusedReplicaId.skipFormerMember(stored, id, folder);
        ReplicaIdentity.address(newest, id, folder);
        DirectoryMarkers.requireDirectory(folder);
        if (!options.rejoin()) {
            StartGuard.checkIfFirstStart(newest, id, folder, LOG::warn);
        }
        ServiceIdentity.of(stateMachine).checkAndStore(folder);
        PinnedServices.of(stateMachine).ifPresent(PinnedServices::claim);
        PinnedServices.of(stateMachine).ifPresent(jars -> jars.keepJarsIn(folder.keptJars()));
        try {
            return new ReplicaServer(newest, id, folder, stateMachine, options, storage);
        } catch (RuntimeException | Error e) {
            PinnedServices.of(stateMachine).ifPresent(PinnedServices::release);
            throw e;
        }
    }

    /**
     * Checks the JVM if the replica can run a user's code. The compiler's check includes jars that are not active yet,
     * because their activation would halt all such replicas together.
     */
    private static void requireSuitableJava(ReplicaFolder folder, StateMachine machine, ServerOptions options) {
        Optional<PinnedServices> jars = PinnedServices.of(machine);
        boolean hasJars = jars.isPresent() && (jars.get().hasJarSource() || Files.exists(folder.keptJars()));
        if (hasJars || EmbeddedCode.existsInServiceOrLayer(machine)) {
            if (CompilerBug.threatensServices()) {
                throw new ConfigException(
                        folder.path().toString(), "", "cannot run your service, because " + CompilerBug.ADVICE);
            }
            new JavaReleaseRecord(folder, machine).requireUnchangedOrAccepted(options.acceptedJava());
        } else if (jars.isPresent() && CompilerBug.threatensServices()) {
            jars.get().refuseJars();
        }
    }

    private ReplicaServer(
            ClusterConfig cluster,
            int id,
            ReplicaFolder replicaDirectory,
            StateMachine stateMachine,
            ServerOptions options,
            Storage storage) {
        this.id = id;
        this.replicaDirectory = replicaDirectory;
        this.stateMachine = stateMachine;
        this.options = options.withOnHalt(cause -> {
            if (cause instanceof MissingJarError missing) {
                restartWithJar(missing.jar());
            } else {
                options.onHalt().accept(cause);
            }
        });
        this.storage = storage;
        this.proofMerger = new ProofMerger(id, new ProofFiles(replicaDirectory.path()));
        synchronized (lifecycleLock) {
            this.currentServer = startEraServer(cluster, this.options, null);
            proofMerger.startMergeIfDue(cluster.era().number());
        }
        this.adminEndpoint = openAdminEndpoint(options);
    }

    private AdminEndpoint openAdminEndpoint(ServerOptions chosen) {
        try {
            return AdminEndpoint.open(
                    replicaDirectory.admin(),
                    ProcessHandle.current().pid(),
                    chosen.admin(),
                    new AdminEndpoint.Sources(
                            () -> currentServer.adminSources().status().get(),
                            () -> currentServer.adminSources().metrics().get(),
                            () -> currentServer.adminSources().healthReport().get(),
                            () -> currentServer.adminSources().clusterHealth().get(),
                            () -> currentServer.adminSources().checkpoint().get(),
                            () -> currentServer.adminSources().activity().get()));
        } catch (IOException e) {
            stop();
            throw new StorageFailure(
                    "cannot write " + replicaDirectory.admin() + ": " + e
                            + "; check that the directory is writable and the disk has free space",
                    e);
        } catch (RuntimeException | Error e) {
            stop();
            throw e;
        }
    }

    private EraServer startEraServer(ClusterConfig cluster, ServerOptions chosen, @Nullable EraHandoff before) {
        return new EraServer(
                cluster,
                id,
                replicaDirectory,
                stateMachine,
                chosen,
                storage,
                before,
                this::onEraEnded,
                this::skipToEra);
    }

    private ClusterConfig cluster() {
        return currentServer.cluster();
    }

    /** Switches eras on a new thread, because the caller is a thread of the server that must be closed. */
    private void onEraEnded(ClusterConfig next) {
        switchEraAsync(next, false);
    }

    /** Moves to a later era that the peers have proven, although the core has not ended the current one. */
    private void skipToEra(ClusterConfig next) {
        switchEraAsync(next, true);
    }

    private void switchEraAsync(ClusterConfig next, boolean skips) {
        DaemonThreads.create("pbft-" + id + "-era", () -> switchEra(next, skips))
                .start();
    }

    void switchEra(ClusterConfig next, boolean skips) {
        try {
            // Resolve outside the lock, so that closing the server does not wait for a name server.
            Optional<InetSocketAddress> moved = resolveNewAddress(next);
            synchronized (restartLock) {
                synchronized (lifecycleLock) {
                    // The core and the search for missed eras may both request a switch.
                    long era = cluster().era().number();
                    boolean isOutdated = era > 0 && next.era().number() <= era;
                    if (!closed && !isOutdated && !(skips && status().halted() != null)) {
                        currentServer = startNextEra(currentServer, next, skips, moved);
                        if (!closed) {
                            proofMerger.startMergeIfDue(next.era().number());
                        }
                    }
                }
            }
        } catch (InterruptedException | RuntimeException | Error cause) {
            LOG.error(
                    "replica {} cannot start era {}: {}. Fix the cause and restart it",
                    id,
                    next.era().number(),
                    String.valueOf(cause.getMessage()),
                    cause);
            // Call outside the lock, because a handler that exits the process waits for this server to close.
            currentOptions().onHalt().accept(cause);
        }
    }

    /**
     * Waits on the thread that reports a halt, and then restarts the replica from its disk. To the protocol, a missing jar is
     * therefore a crash.
     */
    private void restartWithJar(JarVersion jar) {
        try {
            while (!isClosed() && !PinnedServices.of(stateMachine).orElseThrow().holds(jar)) {
                Thread.sleep(POLL_MILLIS);
            }
            synchronized (restartLock) {
                synchronized (lifecycleLock) {
                    if (!closed && status().halted() != null) {
                        LOG.info("replica {} has found the jar with {}, and restarts", id, jar.describe());
                        currentServer = startNextEra(currentServer, cluster(), false, Optional.empty());
                    }
                }
            }
        } catch (InterruptedException | RuntimeException | Error cause) {
            LOG.error("replica {} cannot restart: {}. Fix the cause and restart it", id, cause.getMessage(), cause);
            currentOptions().onHalt().accept(cause);
        }
    }

    private boolean isClosed() {
        synchronized (lifecycleLock) {
            return closed;
        }
    }

    /** Returns the address to bind if {@code next} moves this replica and the options name no address. */
    private Optional<InetSocketAddress> resolveNewAddress(ClusterConfig next) {
        Optional<String> present;
        // An era can end while its server is still starting. The lock makes this thread wait until that server is set.
        synchronized (lifecycleLock) {
            present = cluster().replica(id).map(ClusterConfig.ReplicaInfo::address);
        }
        return next.replica(id)
                .filter(own -> present.isPresent() && !present.get().equals(own.address()))
                .filter(own -> currentOptions().listen().isEmpty())
                .map(own -> ListenAddress.of(id, own.host(), own.port()));
    }

    private ServerOptions currentOptions() {
        synchronized (lifecycleLock) {
            return options;
        }
    }

    /** Ends the current era and starts the next. Returns {@code before} if the replica is closed in between. */
    @GuardedBy("lifecycleLock")
    private EraServer startNextEra(
            EraServer before, ClusterConfig next, boolean skips, Optional<InetSocketAddress> moved)
            throws InterruptedException {
        InetSocketAddress listening = before.listenAddress();
        boolean keepsAddress = ReplicaIdentity.address(before.cluster(), id, replicaDirectory)
                .equals(ReplicaIdentity.address(next, id, replicaDirectory));
        // A restart for a missing jar stays in the same era and hands nothing over.
        boolean endsEra = next.era().number() > before.cluster().era().number();
        @Nullable EraHandoff handoff = null;
        if (keepsAddress && endsEra && !skips) {
            handoff = before.handOffToNextEra(next.era().base());
        } else {
            before.close();
            // A long service call keeps the data directory locked. Waiting releases the lock, so that close() returns.
            while (!closed && before.isClosingLate()) {
                lifecycleLock.wait(POLL_MILLIS);
            }
            if (closed) {
                return before;
            }
        }
        if (skips) {
            // The closed core can no longer overwrite this with an earlier era.
            new EraStore(replicaDirectory).storeEra(next);
        }
        // The rejoin option applies only to the first start. Keep the bound port, because peers already use it.
        options = options.withRejoin(false);
        Optional<InetSocketAddress> listen = keepsAddress ? Optional.of(listening) : moved;
        try {
            EraServer after =
                    startEraServer(next, listen.map(options::withListen).orElse(options), handoff);
            after.recentEvents().addEarlierEvents(before.recentEvents());
            LOG.info(
                    "replica {} entered era {} with replicas {}, in state {}",
                    id,
                    next.era().number(),
                    next.era().members().ids(),
                    after.status().state());
            return after;
        } catch (RuntimeException | Error cause) {
            if (handoff != null) {
                handoff.close();
            }
            throw cause;
        }
    }

    /** Returns the replica's status, which may be a few hundred milliseconds old. */
    public ReplicaStatus status() {
        return currentServer.status();
    }

    /** Returns the port of the loopback admin endpoint; see {@link AdminEndpoint}. */
    public int adminPort() {
        return adminEndpoint.port();
    }

    /** Returns the address on which the replica accepts connections from replicas and clients. */
    public InetSocketAddress listenAddress() {
        return currentServer.listenAddress();
    }

    /**
     * Shuts the replica down gracefully. All its promises are durable when this method returns. If a service is stuck, the
     * replica stops voting, but keeps its data directory and its port open until that call returns. Idempotent.
     */
    @Override
    public void close() {
        adminEndpoint.close();
        stop();
    }

    private void stop() {
        synchronized (lifecycleLock) {
            boolean wasRunning = !closed;
            closed = true;
            currentServer.handOverPrimaryRole();
            currentServer.close();
            proofMerger.close();
            if (wasRunning) {
                PinnedServices.of(stateMachine).ifPresent(PinnedServices::release);
            }
        }
    }
}
