package io.pbft.replica.server;

import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Options for one run of a replica.
 *
 * @param rejoin its disk or journal was lost: it votes only beyond what it could have voted for before
 * @param verifierThreads threads that check signatures; 0: the network's one thread does, and everything else as well: it
 *     runs the core, signs, and waits for the journal. On a small machine a hand-over from thread to thread costs more than it
 *     gains
 * @param scrub how long a scan of the whole disk takes, again and again; zero: it does not scan
 * @param onHalt told once, on a thread of its own, when the replica has stopped for good; usually ends the process
 * @param listen where it listens; empty: at the address by which the others know it. Behind NAT or in a container these are
 *     two things
 * @param admin where it also answers HTTP for operators, besides the loopback port that {@code admin.json} names
 * @param ownProcess whether nothing else runs in this JVM: where this replica fetches a state while others need the
 *     processors, the JVM's compilers give way to them from then on
 * @param corruption what makes the replica Byzantine, in a trial; empty for every other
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
    /** Disks damage little in a day, and a day is long enough to scan a large state without getting in the way. */
    public static final Duration SCRUB = Duration.ofDays(1);

    private static final int VERIFIER_THREADS_MAX = 64;

    /** No threads of their own for signatures on a machine with up to two processors, two on a larger one. */
    public static final ServerOptions DEFAULT = new ServerOptions(
            false, Runtime.getRuntime().availableProcessors() > 2 ? 2 : 0, SCRUB, cause -> {}, Optional.empty());

    public ServerOptions {
        if (verifierThreads < 0 || verifierThreads > VERIFIER_THREADS_MAX) {
            throw new IllegalArgumentException(
                    "verifierThreads: expected 0 to " + VERIFIER_THREADS_MAX + ", found " + verifierThreads);
        }
        if (scrub.isNegative()) {
            throw new IllegalArgumentException("scrub: expected no negative time, found " + scrub);
        }
    }

    /** With the addresses of the cluster's configuration, and loopback alone for operators. */
    public ServerOptions(
            boolean rejoin,
            int verifierThreads,
            Duration scrub,
            Consumer<Throwable> onHalt,
            Optional<Corruption> corruption) {
        this(rejoin, verifierThreads, scrub, onHalt, corruption, Optional.empty(), Optional.empty(), false);
    }

    /** Whether one thread does what does not have to be done beside it. */
    public boolean oneThread() {
        return verifierThreads == 0;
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

    /** Listening elsewhere than where the others look for it: see {@link #listen()}. */
    public ServerOptions withListen(InetSocketAddress other) {
        return new ServerOptions(
                rejoin, verifierThreads, scrub, onHalt, corruption, Optional.of(other), admin, ownProcess);
    }

    /** Answering operators there too: see {@link #admin()}. */
    public ServerOptions withAdmin(InetSocketAddress other) {
        return new ServerOptions(
                rejoin, verifierThreads, scrub, onHalt, corruption, listen, Optional.of(other), ownProcess);
    }

    /** In a JVM of its own, or not: see {@link #ownProcess()}. */
    public ServerOptions withOwnProcess(boolean other) {
        return new ServerOptions(rejoin, verifierThreads, scrub, onHalt, corruption, listen, admin, other);
    }
}
