package io.pbft.transport.discovery;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Link;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.proof.EraProofChain;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * The progress that the sources of one search share, so that each proof is verified only once. They do not share their
 * administrators, because a faulty replica can omit a key change from a valid response. Thread-safe.
 */
final class ProvenChain {
    /** The time that the remaining replicas get once a quorum has finished. */
    private static final Duration STRAGGLER_TIMEOUT = Duration.ofMillis(300);

    private final Quorum quorum;
    private final ProofSearch.Listener listener;
    private final LongSupplier nanoClock;

    @GuardedBy("this")
    private ClusterConfig newest;

    @GuardedBy("this")
    private long progressNanos;

    @GuardedBy("this")
    private int finished;

    /** The finished sources that know no later era. The other ones were unreachable or sent invalid proofs. */
    @GuardedBy("this")
    private int exhausted;

    @GuardedBy("this")
    private boolean stopped;

    ProvenChain(ClusterConfig known, ProofSearch.Listener listener, LongSupplier nanoClock) {
        this.quorum = known.quorum();
        this.listener = listener;
        this.nanoClock = nanoClock;
        this.newest = known;
        this.progressNanos = nanoClock.getAsLong();
    }

    /** Moves a source's position past the eras that other sources have proven. */
    synchronized ClusterConfig skipProven(ClusterConfig position) {
        return position.era().number() < newest.era().number() ? newest.with(position.administrators()) : position;
    }

    /** Verifies a response, and returns the source's next position, or empty if a further request is useless. */
    synchronized Optional<ClusterConfig> follow(ClusterConfig position, EraProofChain.Answer answer) {
        if (stopped) {
            return Optional.empty();
        }
        EraProofChain.Reached reached = EraProofChain.follow(skipProven(position), answer, new Ed25519());
        long era = newest.era().number();
        List<Link> links = new ArrayList<>();
        // Verification used the first proof for each era.
        for (Link link : answer.links()) {
            if (era < reached.proven().era().number() && link.plan().plan().era() == era + 1) {
                links.add(link);
                era++;
            }
        }
        if (!links.isEmpty()) {
            newest = reached.proven();
            stopped = !listener.onProven(links);
            progressNanos = nanoClock.getAsLong();
            notifyAll();
        }
        return reached.isBehind(position) ? Optional.of(reached.next()) : Optional.empty();
    }

    synchronized void finish(boolean isExhausted) {
        boolean hadQuorum = hasQuorum();
        finished++;
        exhausted += isExhausted ? 1 : 0;
        if (hasQuorum() != hadQuorum) {
            progressNanos = nanoClock.getAsLong();
        }
        notifyAll();
    }

    /** Unreachable addresses alone do not shorten the wait, because all replicas but one may have moved. */
    @GuardedBy("this")
    private boolean hasQuorum() {
        return finished >= quorum.quorum() && exhausted >= quorum.weak();
    }

    /** Returns how much longer the search waits for the next valid proof. */
    synchronized long nanosLeft(Duration timeout) {
        return progressNanos + (hasQuorum() ? STRAGGLER_TIMEOUT : timeout).toNanos() - nanoClock.getAsLong();
    }

    /** Waits for the end of the search, and returns the newest proven configuration. */
    synchronized ClusterConfig await(int sources, Duration timeout) {
        try {
            while (!stopped && finished < sources && nanosLeft(timeout) > 0) {
                TimeUnit.NANOSECONDS.timedWait(this, nanosLeft(timeout));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        stopped = true;
        return newest;
    }
}
