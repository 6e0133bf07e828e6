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
final class ProofSearchProgress {
    /** The time that the remaining replicas get once a quorum has finished. */
    private static final Duration STRAGGLER_TIMEOUT = Duration.ofMillis(300);

    private final Quorum quorum;
    private final ProofSearch.Listener listener;
    private final LongSupplier nanoClock;

    @GuardedBy("this")
    private ClusterConfig newestConfig;

    @GuardedBy("this")
    private long lastProgressNanos;

    @GuardedBy("this")
    private int finishedSourceCount;

    /** The finished sources that know no later era. The other ones were unreachable or sent invalid proofs. */
    @GuardedBy("this")
    private int caughtUpSourceCount;

    @GuardedBy("this")
    private boolean stopped;

    ProofSearchProgress(ClusterConfig known, ProofSearch.Listener listener, LongSupplier nanoClock) {
        this.quorum = known.quorum();
        this.listener = listener;
        this.nanoClock = nanoClock;
        this.newestConfig = known;
        this.lastProgressNanos = nanoClock.getAsLong();
    }

    /** Moves a source's position past the eras that other sources have proven. */
    synchronized ClusterConfig skipProvenEras(ClusterConfig position) {
        return position.era().number() < newestConfig.era().number()
                ? newestConfig.with(position.administrators())
                : position;
    }

    /** Verifies a response, and returns the source's next position, or empty if a further request is useless. */
    synchronized Optional<ClusterConfig> verifyResponse(ClusterConfig position, EraProofChain.ProofResponse response) {
        if (stopped) {
            return Optional.empty();
        }
        EraProofChain.ChainProgress reached =
                EraProofChain.verifyChain(skipProvenEras(position), response, new Ed25519());
        long era = newestConfig.era().number();
        List<Link> proofs = new ArrayList<>();
        // Verification used the first proof for each era.
        for (Link proof : response.proofs()) {
            if (era < reached.provenConfig().era().number()
                    && proof.plan().plan().era() == era + 1) {
                proofs.add(proof);
                era++;
            }
        }
        if (!proofs.isEmpty()) {
            newestConfig = reached.provenConfig();
            stopped = !listener.onProven(proofs);
            lastProgressNanos = nanoClock.getAsLong();
            notifyAll();
        }
        return reached.isAheadOf(position) ? Optional.of(reached.cursor()) : Optional.empty();
    }

    synchronized void onSourceFinished(boolean isExhausted) {
        boolean hadQuorum = hasQuorum();
        finishedSourceCount++;
        caughtUpSourceCount += isExhausted ? 1 : 0;
        if (hasQuorum() != hadQuorum) {
            lastProgressNanos = nanoClock.getAsLong();
        }
        notifyAll();
    }

    /** Unreachable addresses alone do not shorten the wait, because all replicas but one may have moved. */
    @GuardedBy("this")
    private boolean hasQuorum() {
        return finishedSourceCount >= quorum.quorum() && caughtUpSourceCount >= quorum.weak();
    }

    /** Returns how much longer the search waits for the next valid proof. */
    synchronized long nanosLeft(Duration timeout) {
        return lastProgressNanos + (hasQuorum() ? STRAGGLER_TIMEOUT : timeout).toNanos() - nanoClock.getAsLong();
    }

    /** Waits for the end of the search, and returns the newest proven configuration. */
    synchronized ClusterConfig await(int sources, Duration timeout) {
        try {
            while (!stopped && finishedSourceCount < sources && nanosLeft(timeout) > 0) {
                TimeUnit.NANOSECONDS.timedWait(this, nanosLeft(timeout));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        stopped = true;
        return newestConfig;
    }
}
