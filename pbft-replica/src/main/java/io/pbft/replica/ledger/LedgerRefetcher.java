package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.replica.LedgerStatus;
import io.pbft.replica.core.Config;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Completes and checks a voter's copy of the ledger, in steps of bounded size. It fetches missing entries and transition
 * proofs, and verifies the stored entries so that corrupt ones are fetched again. Must run on the ledger's executor.
 */
final class LedgerRefetcher {
    private static final Logger LOG = LoggerFactory.getLogger(LedgerRefetcher.class);

    /** Exists after a proactive recovery if the old directory claimed to be pruned. Its content is ignored. */
    static final String UNTRUSTED_PRUNED = "pruned.untrusted";

    /** The longest wait for silent peers to confirm that claim. */
    private static final long CONFIRMATION_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final Config config;
    private final VoterLedger.Environment environment;
    private final LedgerDirectory directory;
    private final SupersededTails superseded;
    private final List<LedgerSource> peers;
    private final LedgerCopier copier;
    private final LedgerScrubber scrubber;

    private volatile List<Succession> successions = List.of();

    private long corruptions;

    /** The end of the entries that the old directory claimed to have pruned, or -1 once that claim is settled. */
    private long claimedPruned = -1;

    private final long startNanos;

    LedgerRefetcher(
            Config config,
            VoterLedger.Environment environment,
            LedgerDirectory directory,
            SupersededTails superseded,
            List<LedgerSource> peers) {
        this.config = config;
        this.environment = environment;
        this.directory = directory;
        this.superseded = superseded;
        this.peers = peers;
        this.copier =
                new LedgerCopier(directory, environment.scheme(), environment.executor(), environment.nanoClock());
        this.scrubber = new LedgerScrubber(directory, copier, this::reportCorruption);
        // Start anywhere, so that a replica with frequent era changes does not check only its oldest entries.
        scrubber.skipTo(Math.floorMod(
                environment.nanoClock().getAsLong(),
                directory.inventory().confirmed().end() + 1));
        this.startNanos = environment.nanoClock().getAsLong();
        if (environment.files().size(UNTRUSTED_PRUNED) > 0) {
            claimedPruned = PruneMark.endOfIndexOnlySegments(environment.files(), directory.pruned());
        }
    }

    /** Thread-safe. */
    void setSuccessions(List<Succession> next) {
        successions = next;
    }

    /** Copies some missing data, and completes with whether it did. */
    CompletableFuture<Boolean> fill() {
        if (claimedPruned >= 0) {
            return prunedByPeers().thenApplyAsync(this::settleClaim, environment.executor());
        }
        environment.genesis().ifPresent(directory::putGenesis);
        storeTransitionProof(config.era().number());
        copier.config().ifPresent(known -> storeTransitionProof(known.era().number() + 1));
        superseded.discardConfirmed(directory.inventory().confirmed());
        List<LedgerSource> sources =
                Stream.concat(peers.stream(), superseded.sources().stream()).toList();
        return copier.fillGap(sources)
                .thenCompose(progress -> progress
                        ? CompletableFuture.completedFuture(true)
                        : copier.copyGenesis(peers, config.quorum().weak())
                                .thenCompose(stored -> adoptPruning())
                                .thenCompose(adopted ->
                                        adopted ? CompletableFuture.completedFuture(true) : copier.fillIndex(peers)))
                .exceptionally(this::discardCorruptConfiguration);
    }

    /** Adds the replica's own proof of an era that the copier has yet to verify. */
    private void storeTransitionProof(long era) {
        if (era > config.era().number() || era <= provenEra()) {
            return;
        }
        String file = LedgerLayout.eraFile(era);
        if (copier.config().isEmpty() && environment.files().size(file) > 0) {
            // An earlier process may have verified this file. The replica's own proof may have invalid approvals.
            return;
        }
        environment
                .transitionProofs()
                .apply(era)
                .map(link -> EraProofChain.encode(new EraProofChain.ProofResponse(List.of(link), successions)))
                .filter(proof -> !proof.equals(environment.files().readOrEmpty(file, 0, proof.size() + 1)))
                .ifPresent(proof -> directory.putFile(file, proof));
    }

    private long provenEra() {
        return copier.config().map(known -> known.era().number()).orElse(0L);
    }

    /**
     * Stops looking for entries that f + 1 peers have pruned. At least one of their operators is correct, and has
     * verified other copies before pruning.
     */
    private CompletableFuture<Boolean> adoptPruning() {
        EntryRanges gaps = directory.gaps();
        if (gaps.isEmpty()) {
            return CompletableFuture.completedFuture(false);
        }
        return prunedByPeers()
                .thenApplyAsync(
                        claims -> {
                            long pruned = claims.get(config.quorum().faulty());
                            if (pruned <= gaps.ranges().get(0).from()) {
                                return false;
                            }
                            directory.giveUpGapsBelow(pruned);
                            return true;
                        },
                        environment.executor());
    }

    /** Returns the number of entries that each peer has pruned, in descending order, with -1 for a silent peer. */
    private CompletableFuture<List<Long>> prunedByPeers() {
        return LedgerReader.all(peers.stream()
                        .map(peer -> new LedgerReader(peer).pruned().exceptionally(failure -> -1L))
                        .toList())
                .thenApply(claims ->
                        claims.stream().sorted(Comparator.reverseOrder()).toList());
    }

    /** Accepts the claim of the old directory as far as f + 1 peers confirm it. Returns false while it waits for them. */
    private boolean settleClaim(List<Long> claims) {
        long confirmed = claims.isEmpty() ? 0 : claims.get(config.quorum().faulty());
        directory.giveUpGapsBelow(Math.max(0, Math.min(claimedPruned, confirmed)));
        if (claimedPruned > directory.pruned()) {
            if (claims.contains(-1L) && environment.nanoClock().getAsLong() - startNanos < CONFIRMATION_NANOS) {
                return false;
            }
            LOG.warn(
                    "replica {}: fetching the ledger's operations before entry {} again, because neither the recovery"
                            + " agent nor f + 1 peers confirm that they were pruned. If you pruned them, pass the"
                            + " number that pbft ledger prune printed to pbft recover run --pruned-entries",
                    config.self(),
                    claimedPruned);
        }
        claimedPruned = -1;
        directory.putFile(UNTRUSTED_PRUNED, Bytes.EMPTY);
        return true;
    }

    private boolean discardCorruptConfiguration(Throwable failure) {
        if (!(failure.getCause() instanceof ConfigException corrupt)) {
            throw new CompletionException(failure.getCause() == null ? failure : failure.getCause());
        }
        reportCorruption(corrupt);
        directory.putFile(LedgerLayout.NEWEST_ERA, Bytes.EMPTY);
        directory.putFile(LedgerLayout.GENESIS, Bytes.EMPTY);
        return false;
    }

    /** Verifies the next group of entries and heads. It must not overlap with {@link #fill}. */
    void scrub() {
        scrubber.step();
    }

    private void reportCorruption(RuntimeException cause) {
        corruptions++;
        LOG.warn(
                "replica {}: the ledger is corrupt, so the replica verifies it and fetches the corrupt parts again: {}",
                config.self(),
                cause.getMessage());
    }

    LedgerStatus status(long bytesPerDay) {
        CheckpointCertificate newest = directory.inventory().newestHead();
        long missingProofs = Math.max(0, HeadFrames.era(newest) - provenEra());
        return new LedgerStatus(
                HeadFrames.tree(newest).size(),
                directory.gaps().count(),
                missingProofs,
                corruptions,
                bytesPerDay,
                directory.prunedAtOrAfter(0).orElse(0));
    }
}
