package io.pbft.audit.observer;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.audit.history.KeyLookup;
import io.pbft.audit.history.RepairText;
import io.pbft.audit.ledger.Conflicts;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerCopier;
import io.pbft.replica.ledger.LedgerDirectory;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerFollower;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.replay.LedgerReplay;
import io.pbft.replica.server.files.DurableFile;
import io.pbft.support.text.Json;
import io.pbft.support.text.TerminalText;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies the ledger on one thread and replays it on another, so that a slow or failed replay never delays archiving.
 * Thread-safe.
 */
public final class Observer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Observer.class);
    private static final long POLL_MILLIS = 250;

    /** The number of polls without progress between two searches for renewed keys, and between two warnings. */
    private static final int POLLS_PER_SEARCH = 8;

    private static final int POLLS_PER_WARNING = 240;

    private final ClusterConfig genesis;
    private final LedgerDirectory directory;
    private final Conflicts conflicts;
    private final LedgerReplay replay;
    private final KeyHistory history;
    private final ReplayProgress replayProgress;
    private final Path repairs;
    private final List<LedgerSource> otherCopies;
    private final Optional<VoterSources> voters;
    private final ExecutorService copierExecutor = Executors.newSingleThreadExecutor();
    private final LedgerCopier copier;
    private final LedgerFollower follower;
    private final Thread copyThread = new Thread(this::copy, "observer-copy");
    private final Thread replayThread = new Thread(this::replay, "observer-replay");
    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    private final AtomicLong corruptions = new AtomicLong();
    private volatile List<Conflicts.Conflict> openConflicts = List.of();
    private volatile long replayedEntries;
    private volatile Optional<String> replayFailure = Optional.empty();

    /**
     * Takes ownership of the replay and of the connections.
     *
     * @param data the observer's directory, which contains the ledger and the replay's state
     * @param directory the ledger, which must have a genesis
     */
    public Observer(
            ClusterConfig genesis,
            Path data,
            LedgerDirectory directory,
            LedgerReplay replay,
            List<LedgerSource> otherCopies,
            Optional<VoterSources> voters) {
        this.genesis = genesis;
        this.directory = directory;
        this.conflicts = new Conflicts(data.resolve("ledger"));
        // The history is derived like the state, so deleting the state must delete both.
        this.history = new KeyHistory(data.resolve("replay").resolve("history"));
        this.replayProgress = new ReplayProgress(data.resolve("replay"));
        this.replay = replay;
        this.otherCopies = otherCopies;
        this.voters = voters;
        this.copier = new LedgerCopier(directory, Ed25519.accelerated(), copierExecutor);
        this.follower = new LedgerFollower(directory, copier, new FollowerHost());
        this.replayedEntries = replay.nextEntry();
        replayProgress.onStart(replayedEntries);
        replay.observe((record, operations) -> history.record(record.index(), operations));
        this.repairs = data.resolve("replay").resolve("repairs");
        replay.observeRepairs(
                (record, body) -> body.repair().ifPresent(repair -> onRepair(RepairText.line(record, repair))));
        readConflicts();
    }

    private final class FollowerHost implements LedgerFollower.Host {
        @Override
        public <T> T await(CompletableFuture<T> future) {
            while (!future.isDone()) {
                if (ended.isDone()) {
                    throw new CancellationException("the observer was stopped");
                }
                voters.ifPresent(VoterSources::expire);
                future.handle((result, failure) -> true)
                        .completeOnTimeout(false, POLL_MILLIS, TimeUnit.MILLISECONDS)
                        .join();
            }
            return LedgerReader.await(future);
        }

        @Override
        public void onConflict(CheckpointCertificate own, CheckpointCertificate other, boolean retiredKeys) {
            conflicts.save(own, other, retiredKeys);
            readConflicts();
        }

        @Override
        public void onCorruption(RuntimeException cause) {
            corruptions.incrementAndGet();
            LOG.warn("Refetching corrupt data: {}", cause.getMessage());
        }
    }

    private void onRepair(String line) {
        LOG.warn("The cluster was repaired: {}", line);
        // A restarted replay repeats some entries.
        List<String> lines = Stream.concat(readRepairs().stream(), Stream.of(line))
                .distinct()
                .toList();
        DurableFile.write(repairs, Bytes.utf8(String.join("\n", lines)).toByteArray());
    }

    private List<String> readRepairs() {
        try {
            return Files.exists(repairs) ? Files.readAllLines(repairs) : List.of();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void readConflicts() {
        List<Conflicts.Conflict> open = conflicts.open();
        open.stream()
                .filter(conflict -> !openConflicts.contains(conflict))
                .forEach(conflict -> LOG.error(
                        "{}. Investigate {} with pbft ledger blame, and then run pbft ledger acknowledge",
                        conflict.byRetiredKeys()
                                ? "Retired keys signed a different history, so they have leaked or their era has forked"
                                : "The history has forked",
                        conflict.file()));
        openConflicts = open;
    }

    /** Starts both threads. The result fails if the copy cannot be written. Completing it stops the observer. */
    public CompletableFuture<Void> start() {
        copyThread.start();
        replayThread.start();
        return ended;
    }

    private void copy() {
        try {
            long idlePolls = 0;
            while (!ended.isDone()) {
                boolean progress = follower.step(
                        otherCopies, voters.map(VoterSources::sources).orElse(List.of()));
                idlePolls = progress ? 0 : idlePolls + 1;
                readConflicts();
                copier.config().ifPresent(era -> voters.ifPresent(each -> each.moveTo(era)));
                if (progress) {
                    continue;
                }
                if (idlePolls % POLLS_PER_WARNING == POLLS_PER_SEARCH) {
                    follower.sourceFailure()
                            .ifPresent(text -> LOG.warn("Cannot copy from {}", TerminalText.escapeLine(text)));
                }
                if (idlePolls % POLLS_PER_SEARCH == 0) {
                    voters.ifPresent(VoterSources::findRenewedKeys);
                }
                Thread.sleep(POLL_MILLIS);
            }
        } catch (InterruptedException | RuntimeException | Error e) {
            ended.completeExceptionally(e);
        }
    }

    private void replay() {
        try {
            long triedSeq = -1;
            Optional<String> loggedProblem = Optional.empty();
            while (!ended.isDone()) {
                Optional<CheckpointCertificate> head = directory.head();
                Optional<String> problem = pruningProblem();
                if (problem.isPresent() && !problem.equals(loggedProblem)) {
                    LOG.warn("The observer keeps the ledger, but cannot serve keys, because {}", problem.get());
                }
                loggedProblem = problem;
                if (head.isPresent()
                        && problem.isEmpty()
                        && head.get().seq() > triedSeq
                        && hasEntriesUpTo(head.get())) {
                    triedSeq = head.get().seq();
                    advanceTo(head.get());
                }
                history.prune(directory.pruned());
                replay.runNextTask(POLL_MILLIS);
            }
        } catch (CancellationException e) {
            LOG.debug("The replay was stopped", e);
        } catch (RuntimeException | Error e) {
            String reason = Objects.toString(e.getMessage(), e.toString());
            if (e instanceof LedgerReplay.ReplayException failure
                    && failure.difference().isPresent()) {
                reason += ". To continue without reproducing it, ask any member for a new backup, and restart the"
                        + " observer with that file as --backup";
            }
            replayFailure = Optional.of(reason);
            LOG.error("The observer keeps the ledger, but no longer serves keys: {}", reason);
            LOG.debug("The replay failed", e);
        }
    }

    private boolean hasEntriesUpTo(CheckpointCertificate head) {
        long size = HeadFrames.tree(head).size();
        return directory.gaps().ranges().stream().noneMatch(gap -> gap.from() < size && gap.to() > replay.nextEntry());
    }

    private void advanceTo(CheckpointCertificate head) {
        long first = replay.nextEntry();
        boolean catchingUp = replay.reproducedHead().isEmpty();
        try {
            replay.advanceTo(head, record -> replayedEntries = record.index() + 1);
            replay.reproducedHead().ifPresent(replayProgress::onReproduced);
            if (catchingUp) {
                LOG.info("Replayed from entry {} up to sequence number {}", first, replay.executedSeq());
            }
        } catch (LedgerReplay.ReplayException e) {
            e.difference().ifPresent(replayProgress::onDifference);
            throw e;
        } catch (LedgerException e) {
            LOG.warn("Cannot replay the local copy, retrying at the next head: {}", e.getMessage());
        }
    }

    private Optional<String> pruningProblem() {
        long next = replayedEntries;
        return directory.prunedAtOrAfter(next).stream()
                .mapToObj(end -> "the replay is at entry " + next + ", and operations before entry " + end
                        + " were pruned. Restart the observer with a later backup as --backup, or with a complete copy"
                        + " as --from")
                .findFirst();
    }

    private Stream<String> conflictFiles(boolean byRetiredKeys) {
        return openConflicts.stream()
                .filter(conflict -> conflict.byRetiredKeys() == byRetiredKeys)
                .map(conflict -> conflict.file().toString());
    }

    /** Returns the reason why keys cannot be read, if there is one. */
    Optional<String> keyReadProblem() {
        return conflictFiles(false)
                .findFirst()
                .map(file -> "the history has forked; see " + file)
                .or(() -> replayFailure.map(reason -> "the replay has stopped: " + reason))
                .or(replay::missingJar)
                .or(this::pruningProblem)
                .or(() -> replay.reproducedHead().isPresent()
                        ? Optional.empty()
                        : Optional.of("the replay has not reached a certified head yet. Retry later"));
    }

    CompletableFuture<KeyLookup> lookUp(String service, Bytes key) {
        return replay.read(state -> KeyLookup.of(state, service, key));
    }

    /** Lists changes up to the replayed head, because only its state root confirms them. */
    ObjectNode changesOf(String service, Bytes key, long before) {
        CheckpointCertificate head = replay.reproducedHead().orElseThrow();
        return history.search(service, key, HeadFrames.tree(head).size(), before)
                .put("headSeq", head.seq());
    }

    /** Describes the newest head and the progress of both threads. */
    public ObjectNode status() {
        ObjectNode status = Json.object().put("clusterId", genesis.clusterId().toHex());
        genesis.era().predecessor().ifPresent(old -> status.put("predecessor", old.describe()));
        ArrayNode organizations = status.putArray("organizations");
        copier.config().orElse(genesis).charter().organizations().forEach(each -> organizations.add(each.name()));
        directory.head().ifPresent(head -> {
            ObjectNode fields = status.putObject("head")
                    .put("seq", head.seq())
                    .put("era", HeadFrames.era(head))
                    .put("entries", HeadFrames.tree(head).size())
                    .put("root", HeadFrames.tree(head).root().toHex())
                    .put("stateRoot", head.state().toHex());
            ArrayNode signers = fields.putArray("replicas");
            head.proof().forEach(vote -> signers.add(vote.statement().signer().index()));
            lastEntryTime(head)
                    .ifPresent(millis -> fields.put("timeMillis", millis)
                            .put("ageSeconds", Math.max(0, System.currentTimeMillis() - millis) / 1_000));
            status.put("unreplayedEntries", Math.max(0, HeadFrames.tree(head).size() - replayedEntries));
        });
        status.put("missingEntries", directory.missingEntries())
                .put("prunedEntries", directory.pruned())
                .put("lagSeconds", TimeUnit.NANOSECONDS.toSeconds(follower.lagNanos()))
                .put("corruptions", corruptions.get());
        status.set("unreproduced", replayProgress.unreproduced());
        readRepairs().forEach(status.putArray("repairs")::add);
        conflictFiles(false).forEach(status.putArray("forks")::add);
        conflictFiles(true).forEach(status.putArray("retiredKeyConflicts")::add);
        follower.pollFailures().forEach(status.putArray("failingSources")::add);
        replay.reproducedHead().ifPresent(head -> status.put("replayedSeq", head.seq()));
        keyReadProblem().ifPresent(problem -> status.put("keyReadProblem", problem));
        follower.sourceFailure().ifPresent(failure -> status.put("sourceFailure", failure));
        return status;
    }

    /** Returns the agreed time of a head's last entry, because a head has no time of its own. */
    private Optional<Long> lastEntryTime(CheckpointCertificate head) {
        long size = HeadFrames.tree(head).size();
        return size == 0
                ? Optional.empty()
                : new LedgerReader(directory.source())
                        .records(size - 1, size)
                        .thenApply(last -> Optional.of(last.get(0).entry().timeMillis()))
                        .exceptionally(failure -> Optional.empty())
                        .join();
    }

    /** Stops the threads without interrupting them, because an interrupt closes the files that they use. */
    @Override
    public void close() {
        ended.complete(null);
        replay.stop();
        try {
            copyThread.join();
            replayThread.join();
            copierExecutor.shutdown();
            copierExecutor.awaitTermination(1, TimeUnit.MINUTES);
            history.close();
            replay.close();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        voters.ifPresent(VoterSources::close);
    }
}
