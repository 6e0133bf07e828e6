package io.pbft.replica.server;

import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Consumer;
import org.jetbrains.annotations.ApiStatus;

/**
 * Options for one run of a replica.
 *
 * @param rejoin whether the replica lost its disk or journal. It then votes only on sequence numbers that it cannot
 *     have voted on before
 * @param verifierThreads the number of threads that verify signatures. With 0, the network thread verifies, runs the
 *     core, signs and waits for the journal. This is faster on small machines, because it avoids handoffs between
 *     threads
 * @param scrub the duration of one pass of the continuous disk scan, or zero to disable scanning
 * @param onHalt called once, on a separate thread, if the replica halts; typically exits the process
 * @param listen the address to bind, if it differs from the address in the configuration, as it does behind NAT or in a
 *     container
 * @param admin an address for the HTTP admin endpoint, in addition to the loopback port in {@code admin.json}
 * @param corruption makes the replica Byzantine for a test; otherwise empty
 * @param networkThreads the number of threads that serve connections; ignored if {@code verifierThreads} is 0
 * @param replyThreads the number of threads that sign replies; ignored if {@code verifierThreads} is 0
 * @param acceptedJava the feature release of Java, such as 29, on which a user's service may continue although it last
 *     ran on a different one. The environment variable {@code PBFT_ACCEPT_JAVA} has the same effect
 * @param heapBytes the part of the heap that this replica may use, by default all of it. The replica sizes its queues to a
 *     third of it, and warns if the rest is too small for the cluster's parameters
 */
public record ServerOptions(
        boolean rejoin,
        int verifierThreads,
        Duration scrub,
        Consumer<Throwable> onHalt,
        Optional<Corruption> corruption,
        Optional<InetSocketAddress> listen,
        Optional<InetSocketAddress> admin,
        int networkThreads,
        int replyThreads,
        OptionalInt acceptedJava,
        long heapBytes) {
    /** The default scan duration. Little corruption accumulates in a day, and even a large scan causes little load. */
    public static final Duration SCRUB = Duration.ofDays(1);

    /** The limit on each of the thread counts. */
    public static final int THREADS_MAX = 64;

    /**
     * The defaults. A machine with up to two CPUs has no verifier threads. A larger machine has a verifier thread for
     * every two CPUs, but at least two, a network thread for every four CPUs and a reply thread for every eight.
     */
    public static final ServerOptions DEFAULT = new ServerOptions(
                    false,
                    0,
                    SCRUB,
                    cause -> {},
                    Optional.empty(),
                    Optional.empty(),
                    Optional.empty(),
                    1,
                    1,
                    OptionalInt.empty(),
                    Runtime.getRuntime().maxMemory())
            .withThreadsFor(Runtime.getRuntime().availableProcessors());

    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public ServerOptions {
        checkThreads("verifierThreads", verifierThreads, 0);
        checkThreads("networkThreads", networkThreads, 1);
        checkThreads("replyThreads", replyThreads, 1);
        if (heapBytes <= 0) {
            throw new IllegalArgumentException("heapBytes: expected a positive size, found " + heapBytes);
        }
        if (scrub.isNegative()) {
            throw new IllegalArgumentException("scrub: expected a non-negative duration, found " + scrub);
        }
    }

    /**
     * Returns a copy that rejoins at every start, even if the journal is intact. Remove the option after one start, because
     * more than f rejoins at a time stop the cluster permanently. Prefer {@code pbft provision --rejoin}, which checks the
     * journal and the peers, and applies only once.
     */
    public ServerOptions withRejoin(boolean other) {
        return with(copy -> copy.rejoin = other);
    }

    public ServerOptions withVerifierThreads(int other) {
        return with(copy -> copy.verifierThreads = other);
    }

    public ServerOptions withScrub(Duration other) {
        return with(copy -> copy.scrub = other);
    }

    public ServerOptions withOnHalt(Consumer<Throwable> other) {
        return with(copy -> copy.onHalt = other);
    }

    public ServerOptions withCorruption(Corruption other) {
        return with(copy -> copy.corruption = Optional.of(other));
    }

    /** Returns a copy that binds the given address; see {@link #listen()}. */
    public ServerOptions withListen(InetSocketAddress other) {
        return with(copy -> copy.listen = Optional.of(other));
    }

    /** Returns a copy that also serves the admin endpoint on the given address; see {@link #admin()}. */
    public ServerOptions withAdmin(InetSocketAddress other) {
        return with(copy -> copy.admin = Optional.of(other));
    }

    /** Returns a copy with the given number of {@link #networkThreads()}. */
    public ServerOptions withNetworkThreads(int other) {
        return with(copy -> copy.networkThreads = other);
    }

    /** Returns a copy with the given number of {@link #replyThreads()}. */
    public ServerOptions withReplyThreads(int other) {
        return with(copy -> copy.replyThreads = other);
    }

    /** Returns a copy that accepts a change to this feature release of Java; see {@link #acceptedJava()}. */
    public ServerOptions withAcceptedJava(int release) {
        return with(copy -> copy.acceptedJava = OptionalInt.of(release));
    }

    /** Returns a copy for a replica that shares the heap with its application; see {@link #heapBytes()}. */
    public ServerOptions withHeapBytes(long other) {
        return with(copy -> copy.heapBytes = other);
    }

    /** Returns a copy with the default thread counts of a machine with {@code cpus} CPUs. */
    ServerOptions withThreadsFor(int cpus) {
        return withVerifierThreads(cpus > 2 ? Math.max(2, share(cpus, 2)) : 0)
                .withNetworkThreads(share(cpus, 4))
                .withReplyThreads(share(cpus, 8));
    }

    private ServerOptions with(Consumer<Copy> change) {
        Copy copy = new Copy();
        change.accept(copy);
        return new ServerOptions(
                copy.rejoin,
                copy.verifierThreads,
                copy.scrub,
                copy.onHalt,
                copy.corruption,
                copy.listen,
                copy.admin,
                copy.networkThreads,
                copy.replyThreads,
                copy.acceptedJava,
                copy.heapBytes);
    }

    /** A mutable copy of the components that the {@code with} methods change. */
    private final class Copy {
        boolean rejoin = rejoin();
        int verifierThreads = verifierThreads();
        Duration scrub = scrub();
        Consumer<Throwable> onHalt = onHalt();
        Optional<Corruption> corruption = corruption();
        Optional<InetSocketAddress> listen = listen();
        Optional<InetSocketAddress> admin = admin();
        int networkThreads = networkThreads();
        int replyThreads = replyThreads();
        OptionalInt acceptedJava = acceptedJava();
        long heapBytes = heapBytes();
    }

    private static int share(int cpus, int divisor) {
        return Math.max(1, Math.min(cpus / divisor, THREADS_MAX));
    }

    private static void checkThreads(String name, int count, int min) {
        if (count < min || count > THREADS_MAX) {
            throw new IllegalArgumentException(name + ": expected " + min + " to " + THREADS_MAX + ", found " + count);
        }
    }
}
