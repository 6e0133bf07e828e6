package io.pbft.replica.ledger;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.message.CheckpointCertificate;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the copy of an observer current. It fills gaps, compares the head of every source with the copy, adopts the
 * pruning of its sources, and scrubs. One thread runs the steps, which block. The other methods are thread-safe.
 */
public final class LedgerFollower {
    /** The time between two steps of the scrubber, during its first pass and afterwards. */
    private static final long FIRST_SCRUB_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private static final long SCRUB_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** The process that runs the follower. */
    public interface Host {
        /** Waits like {@link LedgerReader#await}, or throws {@link CancellationException} to abandon the step. */
        <T> T await(CompletableFuture<T> future);

        /**
         * Receives two certified heads that no single history has, again with every poll of that source.
         *
         * @param retiredKeys whether at most f of the keys that signed {@code other} are still in use
         */
        void onConflict(CheckpointCertificate own, CheckpointCertificate other, boolean retiredKeys);

        void onCorruption(RuntimeException cause);
    }

    /** The latest poll of one source. */
    private static final class Poll {
        private long dueNanos;
        private boolean timedOut;
        private Optional<String> failure = Optional.empty();

        /** The number of entries that the source claims to have pruned, or -1 if it is unknown. */
        private long pruned = -1;

        /** A head that the own copy is known to include. */
        private @Nullable CheckpointCertificate included;
    }

    private final LedgerDirectory directory;
    private final LedgerCopier copier;
    private final LedgerScrubber scrubber;
    private final HeadComparison comparison;
    private final LongSupplier nanoClock;
    private final Host host;

    private Map<LedgerSource, Poll> polls = Map.of();
    private long nextScrubNanos;
    private long respondedNanos;

    /** Adopted pruning is revoked only once, so that a source cannot repeat that work with a false claim. */
    private boolean revokedPruning;

    private volatile long currentNanos;
    private volatile List<String> pollFailures = List.of();
    private volatile Optional<String> copyFailure = Optional.empty();

    /** The directory must have a genesis. */
    public LedgerFollower(LedgerDirectory directory, LedgerCopier copier, Host host) {
        this.directory = directory;
        this.copier = copier;
        this.scrubber = new LedgerScrubber(directory, copier, host::onCorruption);
        this.comparison = new HeadComparison(directory, copier, host);
        this.nanoClock = copier.nanoClock();
        this.host = host;
        this.nextScrubNanos = nanoClock.getAsLong();
        this.respondedNanos = nextScrubNanos;
        this.currentNanos = nextScrubNanos;
    }

    /**
     * Runs one step, and returns whether it made progress. It polls the heads only if it cannot fill a gap, so that the
     * copy publishes heads even while the cluster is busy.
     *
     * @param copies the sources that the operator named
     * @param replicas all replicas of one era, or none
     */
    public boolean step(List<LedgerSource> copies, List<LedgerSource> replicas) {
        Map<LedgerSource, Poll> known = polls;
        polls = new LinkedHashMap<>();
        Stream.concat(copies.stream(), replicas.stream())
                .forEach(source -> polls.put(source, known.containsKey(source) ? known.get(source) : firstPoll()));
        List<LedgerSource> responsive = new ArrayList<>(polls.keySet());
        polls.forEach((source, poll) -> {
            if (poll.timedOut) {
                responsive.remove(source);
            }
        });
        boolean progress = host.await(copier.fillGap(responsive));
        if (directory.gaps().isEmpty()) {
            currentNanos = respondedNanos;
        }
        if (!progress) {
            progress = host.await(copier.fillIndex(responsive));
            progress |= pollSources(copies, replicas);
        }
        copyFailure = (progress ? Optional.<String>empty() : prunedAtSource()).or(copier::lastFailure);
        if (nanoClock.getAsLong() - nextScrubNanos >= 0) {
            nextScrubNanos = nanoClock.getAsLong() + (scrubber.step() ? FIRST_SCRUB_NANOS : SCRUB_NANOS);
        }
        return progress;
    }

    private Poll firstPoll() {
        Poll poll = new Poll();
        poll.dueNanos = nanoClock.getAsLong();
        return poll;
    }

    /** Compares all sources before it accepts a head, so that a head of an era that has ended is never accepted. */
    private boolean pollSources(List<LedgerSource> copies, List<LedgerSource> replicas) {
        long startNanos = nanoClock.getAsLong();
        long era = provenEra();
        long earliest = polls.values().stream()
                .mapToLong(poll -> poll.dueNanos - startNanos)
                .min()
                .orElse(0);
        List<CheckpointCertificate> heads = new ArrayList<>();
        polls.forEach((source, poll) -> {
            if (poll.dueNanos - startNanos <= Math.max(0, earliest)) {
                poll(copier.reader(source), poll).ifPresent(heads::add);
            }
        });
        pollFailures =
                polls.values().stream().flatMap(poll -> poll.failure.stream()).toList();
        boolean progress = followPruning(copies, replicas);
        if (provenEra() > era) {
            return true;
        }
        respondedNanos = heads.isEmpty() ? respondedNanos : startNanos;
        Optional<CheckpointCertificate> newer = heads.stream()
                .filter(head -> HeadFrames.era(head) == era && head.seq() > newestSeq())
                .max(Comparator.comparingLong(CheckpointCertificate::seq));
        newer.ifPresent(directory::certify);
        return progress || newer.isPresent();
    }

    /** Returns the head of a source, unless the source fails or contradicts this copy. */
    private Optional<CheckpointCertificate> poll(LedgerReader source, Poll poll) {
        long startNanos = nanoClock.getAsLong();
        poll.pruned = -1;
        try {
            CheckpointCertificate head = host.await(source.head());
            if (!head.equals(poll.included)) {
                comparison.requireConsistent(source, head);
                if (HeadFrames.era(head) > provenEra()) {
                    host.await(copier.copyEras(source, copier.config().orElseThrow(), HeadFrames.era(head)));
                } else if (head.seq() <= newestSeq()) {
                    poll.included = head;
                }
            }
            if (!directory.gaps().isEmpty() || (!revokedPruning && directory.givenUpBelow() > 0)) {
                long pruned = host.await(source.pruned());
                if (pruned > HeadFrames.tree(head).size()) {
                    // Accepting this claim would give up every new entry, and the copy would still look current.
                    throw new LedgerException(LedgerLayout.PRUNED, "it claims to have pruned more entries than it has");
                }
                poll.pruned = pruned;
            }
            poll.failure = Optional.empty();
            return Optional.of(head);
        } catch (StorageFailure | CancellationException e) {
            throw e;
        } catch (RuntimeException e) {
            poll.failure = Optional.of(source + ": " + e.getMessage());
            return Optional.empty();
        } finally {
            long nanos = nanoClock.getAsLong() - startNanos;
            boolean slow = nanos > SourceRotation.SLOW_NANOS;
            poll.dueNanos = startNanos + (slow ? nanos * SourceRotation.SLOW_PENALTY : 0);
            poll.timedOut = slow && poll.failure.isPresent();
        }
    }

    /**
     * Gives up the entries that every named copy and f + 1 replicas have pruned. If a source turns out to have some of
     * them, such as a complete copy that the operator added, they become a gap again.
     */
    private boolean followPruning(List<LedgerSource> copies, List<LedgerSource> replicas) {
        long givenUp = directory.givenUpBelow();
        if (!revokedPruning && polls.values().stream().anyMatch(poll -> poll.pruned >= 0 && poll.pruned < givenUp)) {
            revokedPruning = true;
            directory.reopenGaps();
            return true;
        }
        LongStream byReplicas = replicas.isEmpty()
                ? LongStream.empty()
                : claims(replicas).sorted().skip(replicas.size() - new Quorum(replicas.size()).weak());
        long agreed = Math.min(
                LongStream.concat(claims(copies), byReplicas).min().orElse(0),
                HeadFrames.tree(directory.inventory().newestHead()).size());
        if (agreed <= firstMissingEntry()) {
            return false;
        }
        directory.giveUpGapsBelow(agreed);
        return true;
    }

    private LongStream claims(List<LedgerSource> sources) {
        return sources.stream().mapToLong(source -> polls.getOrDefault(source, new Poll()).pruned);
    }

    private Optional<String> prunedAtSource() {
        long missing = firstMissingEntry();
        return polls.entrySet().stream()
                .filter(poll -> poll.getValue().pruned > missing)
                .map(poll -> poll.getKey() + ": it has pruned the operations before entry " + poll.getValue().pruned
                        + ", and no other source supplies them")
                .findFirst();
    }

    private long firstMissingEntry() {
        List<EntryRanges.Range> gaps = directory.gaps().ranges();
        return gaps.isEmpty() ? Long.MAX_VALUE : gaps.get(0).from();
    }

    private long provenEra() {
        return copier.config().orElseThrow().era().number();
    }

    private long newestSeq() {
        return directory.inventory().newestHead().seq();
    }

    /** Returns the time since the latest poll whose heads this copy has completely, or since the start. */
    public long lagNanos() {
        return nanoClock.getAsLong() - currentNanos;
    }

    /** Returns the name and the reason for each source whose head could not be read or confirmed. */
    public List<String> pollFailures() {
        return pollFailures;
    }

    /** Returns the name of a source that failed in the latest step or poll, and the reason. */
    public Optional<String> sourceFailure() {
        return copyFailure.or(() -> pollFailures.stream().findFirst());
    }
}
