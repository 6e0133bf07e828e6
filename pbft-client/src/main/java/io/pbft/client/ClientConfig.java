package io.pbft.client;

import io.pbft.client.core.ClientCoreConfig;
import io.pbft.client.runtime.CallbackPool;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.Passphrase;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.Signer;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.Members;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.OptionalInt;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * The cluster, identity and limits of a {@link PbftClient}. Instances are immutable; the {@code with} methods return
 * modified copies.
 *
 * @param cluster the cluster configuration from {@code cluster.json}
 * @param clientId the client's ID in that configuration
 * @param privateKey the client's private key (seed) of {@link Ed25519#PRIVATE_KEY_SIZE} bytes
 * @param outstandingMax the maximum number of outstanding writes, including those that timed out after they were sent.
 *     Reads have a separate limit of the same size
 * @param outstandingBytesMax their maximum total size in bytes, which must fit an operation of the largest size
 * @param receiveBytesMax see {@link #withReceiveBytesMax}
 * @param whenFull the behavior of a call when either limit is reached
 * @param deadline the timeout for operations and reads that do not specify one
 * @param closeTimeout how long {@link PbftClient#close} waits for outstanding calls
 * @param callbacks the executor that completes futures and calls followers; see {@link #withCallbacks}
 * @param listener observes every operation and read
 * @param spreadBytes see {@link #withSpreadBytes}
 * @param trustedReplica see {@link #withTrustedReplica}; empty by default
 */
public record ClientConfig(
        ClusterConfig cluster,
        int clientId,
        Bytes privateKey,
        int outstandingMax,
        int outstandingBytesMax,
        int receiveBytesMax,
        WhenFull whenFull,
        Duration deadline,
        Duration closeTimeout,
        Executor callbacks,
        CallListener listener,
        int spreadBytes,
        OptionalInt trustedReplica) {

    /** The behavior of a call when the limit on outstanding operations or bytes is reached. */
    public enum WhenFull {
        /** Blocks until capacity is available or the operation's deadline passes. */
        WAIT,
        /** Fails immediately with an {@link OverloadedException}. */
        FAIL_FAST
    }

    /** The default for {@link #outstandingMax()}, equal to the default size of a session's window. */
    public static final int OUTSTANDING_MAX = 4_096;

    /** The default for {@link #outstandingBytesMax()}, in bytes. */
    public static final int OUTSTANDING_BYTES_MAX = 64 << 20;

    /** The default for {@link #receiveBytesMax()}, in bytes. */
    public static final int RECEIVE_BYTES_MAX = ClientCoreConfig.RECEIVE_BYTES_MAX;

    /** The lowest valid {@link #receiveBytesMax()}, in bytes. */
    public static final int RECEIVE_BYTES_MIN = 6 << 20;

    /** The default for {@link #deadline()}, long enough for several view changes. */
    public static final Duration DEADLINE = Duration.ofSeconds(30);

    /** The default for {@link #closeTimeout()}. */
    public static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(10);

    /** The name of the private key file in a client's directory. */
    public static final String KEY_FILE = "key.pem";

    /** Used for one-off validation, because it loads no native library. */
    private static final SignatureScheme SCHEME = new Ed25519();

    /** Lazily loads the native implementation, which all clients in the process share. */
    private static final class AcceleratedSchemeHolder {
        static final SignatureScheme SCHEME = Ed25519.accelerated();
    }

    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public ClientConfig {
        require(outstandingMax >= 1 && outstandingMax <= 1 << 20, "outstandingMax", "1 to 1048576", outstandingMax);
        require(
                outstandingBytesMax >= Limits.OPERATION_BYTES_MAX && outstandingBytesMax <= 1 << 30,
                "outstandingBytesMax",
                Limits.OPERATION_BYTES_MAX + " to 1073741824",
                outstandingBytesMax);
        require(receiveBytesMax >= RECEIVE_BYTES_MIN, "receiveBytesMax", "at least 6 MiB", receiveBytesMax);
        require(isPositive(deadline), "deadline", "a positive duration below 292 years", deadline);
        require(isPositive(closeTimeout), "closeTimeout", "a positive duration below 292 years", closeTimeout);
        require(
                spreadBytes >= 0 && spreadBytes <= Limits.REQUEST_BYTES_MAX,
                "spreadBytes",
                "0 to " + Limits.REQUEST_BYTES_MAX,
                spreadBytes);
        if (trustedReplica.isPresent()) {
            Members members = cluster.era().members();
            int id = trustedReplica.getAsInt();
            require(members.has(id), "trustedReplica", "one of the replicas " + members.ids(), id);
        }
        NodeId self = NodeId.client(clientId);
        boolean needsListing = needsListing(cluster, clientId);
        if (clientId < 0 || (needsListing && !cluster.has(self))) {
            throw new NotAuthorisedException("client " + clientId + " is not in the cluster's configuration, which has "
                    + cluster.clients().size() + " clients (IDs start at 0)");
        }
        PublicKey ownKey = signer(privateKey).publicKey();
        if (needsListing && !ownKey.equals(cluster.key(self))) {
            throw new NotAuthorisedException("the private key given for client " + clientId
                    + " does not match that client's public key in the cluster's configuration");
        }
    }

    /** Creates a configuration with the default limits. */
    public static ClientConfig of(ClusterConfig cluster, int clientId, Bytes privateKey) {
        return new ClientConfig(
                cluster,
                clientId,
                privateKey,
                OUTSTANDING_MAX,
                OUTSTANDING_BYTES_MAX,
                RECEIVE_BYTES_MAX,
                WhenFull.WAIT,
                DEADLINE,
                CLOSE_TIMEOUT,
                CallbackPool.SHARED,
                CallListener.NONE,
                0,
                OptionalInt.empty());
    }

    /**
     * Creates a configuration with the default limits and reads the private key from a file. An encrypted key needs the
     * default {@link Passphrase}.
     *
     * @throws ConfigException if the file is missing, is accessible to other users, cannot be decrypted, or contains no key
     */
    public static ClientConfig of(ClusterConfig cluster, int clientId, Path keyFile) {
        return of(cluster, clientId, keyFile, null);
    }

    /** Reads a key file like {@link #of(ClusterConfig, int, Path)}, but with the given passphrase unless that is null. */
    public static ClientConfig of(ClusterConfig cluster, int clientId, Path keyFile, @Nullable Passphrase passphrase) {
        try {
            return of(cluster, clientId, KeyFiles.readPrivate(keyFile, passphrase));
        } catch (KeyFiles.KeyFileException e) {
            throw new ConfigException(String.valueOf(e.getMessage()), e);
        }
    }

    /**
     * Creates a configuration with the default limits from the text of a key file, for example from a secret store. Line
     * breaks may be missing, or be escaped as in JSON. An encrypted key needs the default {@link Passphrase}.
     *
     * @throws ConfigException if the text contains no Ed25519 private key
     */
    public static ClientConfig fromPem(ClusterConfig cluster, int clientId, String pem) {
        return fromPem(cluster, clientId, pem, null);
    }

    /** Decodes a key like {@link #fromPem(ClusterConfig, int, String)}, but with the given passphrase unless that is null. */
    public static ClientConfig fromPem(
            ClusterConfig cluster, int clientId, String pem, @Nullable Passphrase passphrase) {
        try {
            String unescaped = pem.replaceAll("\\\\[nr]", "\n").replace("\\/", "/");
            return of(
                    cluster,
                    clientId,
                    KeyFiles.privateFromPem(unescaped, "the PEM text of client " + clientId, passphrase));
        } catch (KeyFiles.KeyFileException e) {
            throw new ConfigException(String.valueOf(e.getMessage()), e);
        }
    }

    /**
     * Reads {@code cluster.json} and {@code client-J/key.pem} from a cluster directory, where J is the client ID.
     *
     * @throws ConfigException if either file is missing or invalid
     * @throws NotAuthorisedException if the client is not in {@code cluster.json} or has a different key there
     */
    public static ClientConfig fromDirectory(Path directory, int clientId) {
        return fromDirectory(directory, clientId, null);
    }

    /** Reads a directory like {@link #fromDirectory(Path, int)}, but with the given passphrase unless that is null. */
    public static ClientConfig fromDirectory(Path directory, int clientId, @Nullable Passphrase passphrase) {
        if (!Files.isDirectory(directory)) {
            throw new ConfigException(
                    directory + " is not a directory; \"pbft init --dir " + directory + "\" creates one");
        }
        ClusterConfig cluster;
        try {
            cluster = ClusterConfig.read(directory.resolve("cluster.json"), SCHEME);
        } catch (io.pbft.protocol.ConfigException e) {
            throw new ConfigException(String.valueOf(e.getMessage()), e);
        }
        if (needsListing(cluster, clientId) && !cluster.has(NodeId.client(clientId))) {
            throw new NotAuthorisedException("client " + clientId + " is not in " + directory.resolve("cluster.json")
                    + ", which has " + cluster.clients().size() + " clients (IDs start at 0)");
        }
        return of(cluster, clientId, directory.resolve("client-" + clientId).resolve(KEY_FILE), passphrase);
    }

    /** Returns a copy with the given {@link #outstandingMax()} and {@link #outstandingBytesMax()}. */
    public ClientConfig withOutstandingMax(int operations, int bytes) {
        return with(copy -> {
            copy.outstandingMax = operations;
            copy.outstandingBytesMax = bytes;
        });
    }

    /**
     * Returns a copy with the given memory budget for the results and events that the client receives. Data that does not fit
     * waits at the replicas. A sixth of the budget is for the events that subscribers have not consumed.
     */
    public ClientConfig withReceiveBytesMax(int bytes) {
        return with(copy -> copy.receiveBytesMax = bytes);
    }

    /** Returns a copy with the given {@link #whenFull()} behavior. */
    public ClientConfig withWhenFull(WhenFull choice) {
        return with(copy -> copy.whenFull = choice);
    }

    /** Returns a copy with the given {@link #deadline()}. */
    public ClientConfig withDeadline(Duration time) {
        return with(copy -> copy.deadline = time);
    }

    /** Returns a copy with the given {@link #closeTimeout()}. */
    public ClientConfig withCloseTimeout(Duration time) {
        return with(copy -> copy.closeTimeout = time);
    }

    /**
     * Returns a copy with the given {@link #callbacks()} executor. The default is a pool that all clients share, and that
     * grows while callbacks block.
     *
     * <p>If the executor rejects a callback, the default pool runs it instead. The same happens if the executor has not
     * started the callback by the call's deadline, after a wait of 1 to 30 seconds. The client calls {@code execute} on
     * its own thread, so that method must not block, and must not directly run a callback that blocks. If the executor is
     * an {@code ExecutorService} that was shut down, subscriptions end with a {@link ClosedException}.
     */
    public ClientConfig withCallbacks(Executor executor) {
        return with(copy -> copy.callbacks = executor);
    }

    /** Returns a copy with the given {@link #listener()}. */
    public ClientConfig withListener(CallListener other) {
        return with(copy -> copy.listener = other);
    }

    /**
     * Returns a copy that broadcasts large requests to all replicas, so that the primary does not have to forward them.
     * This helps if the primary's bandwidth is the bottleneck and clients on several machines write large values. Each
     * client then sends n times as much data.
     *
     * @param bytes the total size of a request's operations at which it is broadcast, for example 16,384. The default,
     *     0, disables the feature
     */
    public ClientConfig withSpreadBytes(int bytes) {
        return with(copy -> copy.spreadBytes = bytes);
    }

    /**
     * Returns a copy that completes a write on the signed reply of one replica. If that replica is at the client's site,
     * this saves one network delay. If f + 1 matching replies arrive first, they complete the write as usual.
     *
     * <p><b>This weakens the guarantee.</b> If the trusted replica is faulty or its key is stolen, this client can
     * receive a false result, or a confirmation of a write that never takes effect, and does not notice. Trust only a
     * replica of your own organization. A write that completes on one reply has no {@link Reply#receipt}. Reads,
     * events and other clients keep their guarantees.
     *
     * <p>The trust follows a new key if the replica keeps both its host and its recovery agent, as in a key renewal. It
     * ends with any other new key, or if the replica is removed.
     *
     * @param replica the replica's ID in {@link #cluster()}
     * @throws ConfigException if there is no such replica
     */
    public ClientConfig withTrustedReplica(int replica) {
        return with(copy -> copy.trustedReplica = OptionalInt.of(replica));
    }

    private ClientConfig with(Consumer<Copy> change) {
        Copy copy = new Copy();
        change.accept(copy);
        return new ClientConfig(
                cluster,
                clientId,
                privateKey,
                copy.outstandingMax,
                copy.outstandingBytesMax,
                copy.receiveBytesMax,
                copy.whenFull,
                copy.deadline,
                copy.closeTimeout,
                copy.callbacks,
                copy.listener,
                copy.spreadBytes,
                copy.trustedReplica);
    }

    /** A mutable copy of the components that the {@code with} methods change. */
    private final class Copy {
        int outstandingMax = outstandingMax();
        int outstandingBytesMax = outstandingBytesMax();
        int receiveBytesMax = receiveBytesMax();
        WhenFull whenFull = whenFull();
        Duration deadline = deadline();
        Duration closeTimeout = closeTimeout();
        Executor callbacks = callbacks();
        CallListener listener = listener();
        int spreadBytes = spreadBytes();
        OptionalInt trustedReplica = trustedReplica();
    }

    Signer signer() {
        return AcceleratedSchemeHolder.SCHEME.signer(privateKey);
    }

    SignatureScheme scheme() {
        return AcceleratedSchemeHolder.SCHEME;
    }

    /** Returns the client and cluster IDs. The private key is deliberately omitted. */
    @Override
    public String toString() {
        return "client " + clientId + " of cluster " + cluster.clusterId();
    }

    /** A genesis lists no clients, so under a charter only the replicas can check a client's key. */
    private static boolean needsListing(ClusterConfig cluster, int clientId) {
        return !cluster.charter().exists() || clientId >= Limits.CLIENTS_MAX;
    }

    PublicKey publicKey() {
        return signer(privateKey).publicKey();
    }

    private static Signer signer(Bytes privateKey) {
        require(
                privateKey.size() == Ed25519.PRIVATE_KEY_SIZE,
                "privateKey",
                Ed25519.PRIVATE_KEY_SIZE + " bytes",
                privateKey.size());
        return SCHEME.signer(privateKey);
    }

    private static boolean isPositive(Duration time) {
        return !time.isNegative() && !time.isZero() && time.toSeconds() < Long.MAX_VALUE / 1_000_000_000L;
    }

    private static void require(boolean holds, String field, String expected, Object found) {
        if (!holds) {
            throw new ConfigException(field + ": expected " + expected + ", found " + found);
        }
    }
}
