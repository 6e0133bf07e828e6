package io.pbft.cli.observer;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.support.Json;
import io.pbft.cli.text.TerminalText;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerCopier;
import io.pbft.replica.ledger.LedgerDirectory;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerScrubber;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.proof.LedgerProof;
import io.pbft.replica.ledger.replay.LedgerReplay;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies the ledger on one thread and replays it on another, so that a slow or failed replay never delays archiving.
 * Thread-safe.
 */
final class Observer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Observer.class);
    private static final long POLL_MILLIS = 250;

    /** The number of polls without progress between two searches for renewed keys, and between two warnings. */
    private static final int POLLS_PER_SEARCH = 8;

    private static final int POLLS_PER_WARNING = 240;

    private final LedgerDirectory directory;
    private final LedgerReplay replay;
    private final List<LedgerSource> otherCopies;
    private final Optional<VoterSources> voters;
    private final ExecutorService copierExecutor = Executors.newSingleThreadExecutor();
    private final LedgerCopier copier;
    private final Thread copyThread = new Thread(this::copy, "observer-copy");
    private final Thread replayThread = new Thread(this::replay, "observer-replay");
    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    private volatile Optional<String> sourceFailure = Optional.empty();
    private volatile Optional<String> replayFailure = Optional.empty();

    /** Takes ownership of the replay and of the connections. The directory must have a genesis. */
    Observer(
            LedgerDirectory directory,
            LedgerReplay replay,
            List<LedgerSource> otherCopies,
            Optional<VoterSources> voters) {
        this.directory = directory;
        this.replay = replay;
        this.otherCopies = otherCopies;
        this.voters = voters;
        this.copier = new LedgerCopier(directory, Ed25519.accelerated(), copierExecutor);
    }

    /** Starts both threads. The result fails if the copy cannot be written. Completing it stops the observer. */
    CompletableFuture<Void> start() {
        copyThread.start();
        replayThread.start();
        return ended;
    }

    private void copy() {
        try {
            LedgerScrubber scrubber = new LedgerScrubber(
                    directory, copier, problem -> LOG.warn("Fetching corrupt data again: {}", problem.getMessage()));
            boolean scrubbing = true;
            long idlePolls = 0;
            while (!ended.isDone()) {
                boolean progress = copyStep();
                idlePolls = progress ? 0 : idlePolls + 1;
                sourceFailure = copier.lastFailure();
                copier.config().ifPresent(era -> voters.ifPresent(each -> each.moveTo(era)));
                if (progress) {
                    continue;
                }
                if (idlePolls % POLLS_PER_WARNING == POLLS_PER_SEARCH) {
                    sourceFailure.ifPresent(text -> LOG.warn("Cannot copy from {}", TerminalText.escapeLine(text)));
                }
                if (idlePolls % POLLS_PER_SEARCH == 0) {
                    voters.ifPresent(VoterSources::findRenewedKeys);
                }
                scrubbing = scrubbing && scrubber.step();
                Thread.sleep(POLL_MILLIS);
            }
        } catch (InterruptedException | RuntimeException | Error e) {
            ended.completeExceptionally(e);
        }
    }

    private boolean copyStep() throws InterruptedException {
        List<LedgerSource> sources = new ArrayList<>(otherCopies);
        voters.ifPresent(each -> sources.addAll(each.sources()));
        CountDownLatch done = new CountDownLatch(1);
        CompletableFuture<Boolean> step = copier.follow(sources).whenComplete((progress, failure) -> done.countDown());
        while (!done.await(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
            if (ended.isDone()) {
                return false;
            }
            voters.ifPresent(VoterSources::expire);
        }
        return LedgerReader.await(step);
    }

    private void replay() {
        try {
            long triedSeq = -1;
            while (!ended.isDone()) {
                Optional<CheckpointCertificate> head = directory.head();
                if (head.isPresent() && head.get().seq() > triedSeq && hasEntriesUpTo(head.get())) {
                    triedSeq = head.get().seq();
                    advanceTo(head.get());
                }
                replay.runNextTask(POLL_MILLIS);
            }
        } catch (CancellationException e) {
            LOG.debug("The replay was stopped", e);
        } catch (RuntimeException | Error e) {
            String reason = Objects.toString(e.getMessage(), e.toString());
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
            replay.advanceTo(head, record -> {});
            if (catchingUp) {
                LOG.info("Replayed from entry {} up to sequence number {}", first, replay.executedSeq());
            }
        } catch (LedgerException e) {
            LOG.warn("Cannot replay the local copy, retrying at the next head: {}", e.getMessage());
        }
    }

    /** Returns the reason why keys cannot be read, if there is one. */
    Optional<String> keyReadProblem() {
        return replayFailure
                .map(reason -> "the replay has stopped: " + reason)
                .or(() -> copier.conflict().map(file -> "the history has forked; see " + file))
                .or(() -> replay.reproducedHead().isPresent()
                        ? Optional.empty()
                        : Optional.of("the replay has not reached a certified head yet. Retry later"));
    }

    CompletableFuture<LedgerProof.Key> proveKey(Bytes key) {
        return replay.proveKey(key);
    }

    /** Describes the newest head and the progress of both threads. */
    ObjectNode status() {
        ObjectNode status = Json.object();
        directory.head().ifPresent(head -> {
            ObjectNode fields = status.putObject("head")
                    .put("seq", head.seq())
                    .put("era", HeadFrames.era(head))
                    .put("entries", HeadFrames.tree(head).size())
                    .put("root", HeadFrames.tree(head).root().toHex())
                    .put("stateRoot", head.state().toHex());
            ArrayNode signers = fields.putArray("replicas");
            head.proof().forEach(vote -> signers.add(vote.statement().signer().index()));
        });
        status.put("missingEntries", directory.gaps().count());
        replay.reproducedHead().ifPresent(head -> status.put("replayedSeq", head.seq()));
        keyReadProblem().ifPresent(problem -> status.put("keyReadProblem", problem));
        sourceFailure.ifPresent(failure -> status.put("sourceFailure", failure));
        return status;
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
            replay.close();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        voters.ifPresent(VoterSources::close);
    }
}
