package io.pbft.replica.server;

import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Consumer;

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
 * @param ownProcess whether the replica has the JVM to itself. If so, and a state transfer competes with other
 *     processes for CPU, the JIT compiler threads yield to those processes from then on
 * @param corruption makes the replica Byzantine for a test; otherwise empty
 */
public record ServerOptions(
        boolean rejoin,
        int verifierThreads,
        Duration scrub,
        Consumer<Throwable> onHalt,
        Optional<Corruption> corruption,
        Optional<InetSocketAddress> listen,
        Optional<InetSocketAddress> admin,
        boolean ownProcess) {
    /** The default scan duration. Little corruption accumulates in a day, and even a large scan causes little load. */
    public static final Duration SCRUB = Duration.ofDays(1);

    private static final int VERIFIER_THREADS_MAX = 64;

    /** The defaults, with no verifier threads on a machine with up to two CPUs and two on a larger machine. */
    public static final ServerOptions DEFAULT = new ServerOptions(
            false, Runtime.getRuntime().availableProcessors() > 2 ? 2 : 0, SCRUB, cause -> {}, Optional.empty());

    public ServerOptions {
        if (verifierThreads < 0 || verifierThreads > VERIFIER_THREADS_MAX) {
            throw new IllegalArgumentException(
                    "verifierThreads: expected 0 to " + VERIFIER_THREADS_MAX + ", found " + verifierThreads);
        }
        if (scrub.isNegative()) {
            throw new IllegalArgumentException("scrub: expected a non-negative duration, found " + scrub);
        }
    }

    /** Creates options that listen on the configured address and serve the admin endpoint only on loopback. */
    public ServerOptions(
            boolean rejoin,
            int verifierThreads,
            Duration scrub,
            Consumer<Throwable> onHalt,
            Optional<Corruption> corruption) {
        this(rejoin, verifierThreads, scrub, onHalt, corruption, Optional.empty(), Optional.empty(), false);
    }

    public ServerOptions withRejoin(boolean other) {
        return new ServerOptions(other, verifierThreads, scrub, onHalt, corruption, listen, admin, ownProcess);
    }

    public ServerOptions withVerifierThreads(int other) {
        return new ServerOptions(rejoin, other, scrub, onHalt, corruption, listen, admin, ownProcess);
    }

    public ServerOptions withScrub(Duration other) {
        return new ServerOptions(rejoin, verifierThreads, other, onHalt, corruption, listen, admin, ownProcess);
    }

    public ServerOptions withOnHalt(Consumer<Throwable> other) {
        return new ServerOptions(rejoin, verifierThreads, scrub, other, corruption, listen, admin, ownProcess);
    }

    public ServerOptions withCorruption(Corruption other) {
        return new ServerOptions(rejoin, verifierThreads, scrub, onHalt, Optional.of(other), listen, admin, ownProcess);
    }

    /** Returns a copy that binds the given address; see {@link #listen()}. */
    public ServerOptions withListen(InetSocketAddress other) {
        return new ServerOptions(
                rejoin, verifierThreads, scrub, onHalt, corruption, Optional.of(other), admin, ownProcess);
    }

    /** Returns a copy that also serves the admin endpoint on the given address; see {@link #admin()}. */
    public ServerOptions withAdmin(InetSocketAddress other) {
        return new ServerOptions(
                rejoin, verifierThreads, scrub, onHalt, corruption, listen, Optional.of(other), ownProcess);
    }

    /** Returns a copy with the given value of {@link #ownProcess()}. */
    public ServerOptions withOwnProcess(boolean other) {
        return new ServerOptions(rejoin, verifierThreads, scrub, onHalt, corruption, listen, admin, other);
    }
}
