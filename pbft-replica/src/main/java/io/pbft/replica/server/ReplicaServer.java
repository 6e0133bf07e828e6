package io.pbft.replica.server;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.replica.StateMachine;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.replica.server.config.KeptService;
import io.pbft.replica.server.config.ProtocolUpgradeWatcher;
import io.pbft.replica.server.disk.Storage;
import io.pbft.replica.server.net.ReplicaIdentity;
import io.pbft.replica.server.runtime.EraHandoff;
import io.pbft.replica.server.runtime.EraServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A replica as it runs in a process: disk, network and threads around a driver and its core.
 *
 * <p>It halts when its disk fails or on an internal error: it then sends nothing more, gives the reason in one line of
 * the log and in {@link #status}, and calls {@link ServerOptions#onHalt}. It does not exit the process.
 *
 * <p>Where members or parameters of the cluster change, it closes all of that in order and opens it again as the next era
 * wants it, from what is on its disk. Its connections stay, and what waits in them.
 *
 * <p>Thread-safe.
 */
public final class ReplicaServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaServer.class);

    private final int id;
    private final ReplicaFolder folder;
    private final StateMachine stateMachine;
    private final Storage storage;
    private final Object lifecycle = new Object();

    @GuardedBy("lifecycle")
    private ServerOptions options;

    @GuardedBy("lifecycle")
    private boolean closed;

    private volatile EraServer running;
    private final ProtocolUpgradeWatcher preparation;

    /** There in all eras, at one port. */
    private final AdminEndpoint admin;

    /** Starts a replica with {@link ServerOptions#DEFAULT}: see the other method of this name. */
    public static ReplicaServer fromDirectory(Path directory, int id, StateMachine stateMachine) {
        return fromDirectory(directory, id, stateMachine, ServerOptions.DEFAULT);
    }

    /**
     * Starts replica {@code id} of the cluster in {@code directory}, with {@code cluster.json} and its own folder there.
     *
     * @throws ConfigException and the others as {@link #start} does
     */
    public static ReplicaServer fromDirectory(
            Path directory, int id, StateMachine stateMachine, ServerOptions options) {
        ClusterConfig cluster = ClusterConfig.read(directory.resolve("cluster.json"), new Ed25519());
        return start(cluster, id, ReplicaFolder.of(directory, id).path(), stateMachine, options);
    }

    /**
     * Starts replica {@code id}, which serves once this returns.
     *
     * @param folder the replica's own folder, with its key: {@link ReplicaFolder}
     * @throws ConfigException when there is no such replica, or its folder or key is not as it must be
     * @throws KeyFiles.KeyFileException when its key cannot be read or trusted
     * @throws StorageFailure when its disk does not hold what it must
     * @throws io.pbft.transport.TransportException when it cannot listen
     */
    public static ReplicaServer start(
            ClusterConfig config, int id, Path folder, StateMachine stateMachine, ServerOptions options) {
        Storage storage = Storage.onDisk(!options.oneThread());
        return start(config, id, new ReplicaFolder(folder), stateMachine, options, storage);
    }

    static ReplicaServer start(
            ClusterConfig config,
            int id,
            ReplicaFolder folder,
            StateMachine stateMachine,
            ServerOptions options,
            Storage storage) {
        ClusterConfig newest = new KeptEras(folder).newest(ProtocolUpgradeWatcher.with(folder, config));
        ReplicaIdentity.address(newest, id, folder);
        folder.requireFolder();
        KeptService.of(stateMachine).keep(folder);
        return new ReplicaServer(newest, id, folder, stateMachine, options, storage);
    }

    private ReplicaServer(
            ClusterConfig cluster,
            int id,
            ReplicaFolder folder,
            StateMachine stateMachine,
            ServerOptions options,
            Storage storage) {
        this.id = id;
        this.folder = folder;
        this.stateMachine = stateMachine;
        this.options = options;
        this.storage = storage;
        synchronized (lifecycle) {
            this.running = open(cluster, options, null);
        }
        this.preparation = new ProtocolUpgradeWatcher(folder, this::cluster, this::crosses);
        this.admin = admin(options);
    }

    private AdminEndpoint admin(ServerOptions chosen) {
        try {
            return AdminEndpoint.open(
                    folder.admin(),
                    ProcessHandle.current().pid(),
                    chosen.admin(),
                    new AdminEndpoint.Sources(
                            () -> running.sources().status().get(),
                            () -> running.sources().metrics().get(),
                            () -> running.sources().news().get(),
                            () -> running.sources().cluster().get(),
                            () -> running.sources().checkpoint().get(),
                            () -> running.sources().activity().get()));
        } catch (IOException e) {
            stop();
            throw new StorageFailure(
                    "cannot write " + folder.admin() + ": " + e
                            + "; the folder must be writable and its disk must have room",
                    e);
        } catch (RuntimeException | Error e) {
            stop();
            throw e;
        }
    }

    private EraServer open(ClusterConfig cluster, ServerOptions chosen, @Nullable EraHandoff before) {
        return new EraServer(cluster, id, folder, stateMachine, chosen, storage, before, this::crosses);
    }

    private ClusterConfig cluster() {
        return running.cluster();
    }

    /** The era is over. Whoever says so is a thread of the server that is to be closed. */
    private void crosses(ClusterConfig next) {
        Thread thread = new Thread(() -> goOn(next), "pbft-replica-" + id + "-era");
        thread.setDaemon(true);
        thread.start();
    }

    private void goOn(ClusterConfig next) {
        try {
            synchronized (lifecycle) {
                if (!closed) {
                    running = following(running, next);
                }
            }
        } catch (RuntimeException | Error cause) {
            LOG.error(
                    "replica {} cannot go on in era {}: {}. Start it again once that is mended",
                    id,
                    next.era().number(),
                    String.valueOf(cause.getMessage()),
                    cause);
            // Not under the lock: whoever ends the process here waits for this server to close.
            onHalt().accept(cause);
        }
    }

    private Consumer<Throwable> onHalt() {
        synchronized (lifecycle) {
            return options.onHalt();
        }
    }

    /** Ends one era, and begins the next. */
    @GuardedBy("lifecycle")
    private EraServer following(EraServer before, ClusterConfig next) {
        InetSocketAddress listening = before.listenAddress();
        boolean stays =
                ReplicaIdentity.address(before.cluster(), id, folder).equals(ReplicaIdentity.address(next, id, folder));
        // One that was prepared for administrators starts anew in the same era, and takes nothing along.
        boolean endsEra = next.era().number() > before.cluster().era().number();
        @Nullable EraHandoff crossing = null;
        if (stays && endsEra) {
            crossing = before.leave(next.era().base());
        } else {
            before.close();
        }
        // What was asked for once is done, and where a port was chosen the others have learnt it.
        options = options.withRejoin(false);
        try {
            EraServer after = open(next, stays ? options.withListen(listening) : options, crossing);
            after.recentEvents().inherit(before.recentEvents());
            LOG.info(
                    "replica {} goes on in era {} with the replicas {}",
                    id,
                    next.era().number(),
                    next.era().members().ids());
            return after;
        } catch (RuntimeException | Error cause) {
            if (crossing != null) {
                crossing.close();
            }
            throw cause;
        }
    }

    /** What this replica does now, at most some hundred milliseconds old. */
    public ReplicaStatus status() {
        return running.status();
    }

    /** Where the loopback endpoint listens: see {@link AdminEndpoint}. */
    public int adminPort() {
        return admin.port();
    }

    /** Where other nodes connect. */
    public InetSocketAddress listenAddress() {
        return running.listenAddress();
    }

    /** Stops serving and closes what is open, in order; what was promised is on disk. May be called twice. */
    @Override
    public void close() {
        admin.close();
        stop();
    }

    private void stop() {
        synchronized (lifecycle) {
            closed = true;
            preparation.close();
            running.handOver();
            running.close();
        }
    }
}
