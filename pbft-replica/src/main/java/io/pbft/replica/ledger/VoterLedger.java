package io.pbft.replica.ledger;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.Release;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.LedgerStatus;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.driver.LedgerSink;
import io.pbft.replica.ledger.files.LedgerFiles;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A replica's copy of the ledger during one era. It writes the executed entries, publishes the certified heads, closes
 * gaps and serves readers. It has no thread or clock of its own, so the simulator runs the same code. Ordering waits only
 * for {@link LedgerAppender}; all other work runs on the executor.
 *
 * <p>Thread-safe, except for the methods of {@link LedgerSink}.
 */
public final class VoterLedger implements LedgerSink {
    public static final int TICK_MILLIS = 50;

    private static final String UNTRUSTED_RANGES = "ranges.untrusted";

    private static final int RETRY_TICKS = 500 / TICK_MILLIS;
    private static final int SCRUB_TICKS = 10_000 / TICK_MILLIS;
    private static final long GROWTH_PERIOD_NANOS = TimeUnit.HOURS.toNanos(1);
    private static final long GROWTH_NANOS_MIN = TimeUnit.MINUTES.toNanos(1);

    /**
     * The dependencies that differ between a server and a simulation.
     *
     * @param executor runs one task at a time, and may block
     * @param send queues a frame for a replica, and returns false if there is no connection
     * @param transitionProofs reads the replica's proof of an era
     * @param genesis the cluster's first configuration, if this replica started with it
     * @param onFailure halts the replica
     */
    public record Environment(
            LedgerFiles files,
            SignatureScheme scheme,
            Executor executor,
            LongSupplier nanoClock,
            BiPredicate<NodeId, Bytes> send,
            LongFunction<Optional<Link>> transitionProofs,
            Optional<Bytes> genesis,
            Consumer<Throwable> onFailure) {}

    private record GrowthSample(long nanos, long bytes) {}

    private final Environment environment;
    private final LedgerDirectory directory;
    private final LedgerAppender appender;
    private final LedgerServer server;
    private final LedgerRefetcher refetcher;
    private final Map<NodeId, RemoteLedgerSource> peers = new TreeMap<>();

    /** The head that waits for the executor. A newer one replaces it, so that a slow disk causes no backlog. */
    private final AtomicReference<@Nullable CheckpointCertificate> unpublishedHead = new AtomicReference<>();

    private volatile LedgerStatus status;

    // The remaining fields are used only on the executor.
    private long ticks;
    private long nextFillTick;
    private long nextScrubTick;
    private GrowthSample olderSample;
    private GrowthSample newerSample;

    public VoterLedger(Config config, Environment environment) {
        this.environment = environment;
        adoptUntrustedRanges(environment.files());
        this.directory = new LedgerDirectory(environment.files());
        // Only the feature level decides, or a faulty peer could make this copy unreadable for earlier releases.
        directory.compactIf(() -> false);
        SupersededTails superseded = new SupersededTails(environment.files());
        this.appender = new LedgerAppender(directory, superseded);
        this.server = new LedgerServer(directory.source(), environment.executor());
        for (int id : config.era().members().ids()) {
            NodeId peer = NodeId.replica(id);
            if (id != config.self()) {
                peers.put(
                        peer,
                        new RemoteLedgerSource(
                                peer.toString(),
                                frame -> environment.send().test(peer, frame),
                                environment.nanoClock()));
            }
        }
        // The first replica is often the primary, whose PRE-PREPAREs would share the network with the responses.
        List<LedgerSource> sources = new ArrayList<>(peers.values());
        Collections.reverse(sources);
        this.refetcher = new LedgerRefetcher(config, environment, directory, superseded, sources);
        this.olderSample = new GrowthSample(environment.nanoClock().getAsLong(), 0);
        this.newerSample = olderSample;
        this.status = refetcher.status(0);
    }

    /**
     * Returns the name under which proactive recovery retains a file, or empty if it must not. An intruder may have written
     * any file, so the records of what the replica has verified and pruned are retained only as hints.
     */
    public static Optional<String> nameAfterRecovery(String file) {
        if (file.equals(LedgerLayout.RANGES) || file.equals(UNTRUSTED_RANGES)) {
            return Optional.of(UNTRUSTED_RANGES);
        }
        if (file.equals(LedgerLayout.PRUNED) || file.equals(LedgerRefetcher.UNTRUSTED_PRUNED)) {
            return Optional.of(LedgerRefetcher.UNTRUSTED_PRUNED);
        }
        return Optional.of(file).filter(name -> name.contains("/") && LedgerLayout.isFileName(name));
    }

    /** Keeps only the hint of which entries are stored, so that the copier verifies all of them again. */
    private static void adoptUntrustedRanges(LedgerFiles files) {
        Bytes untrusted = files.readOrEmpty(UNTRUSTED_RANGES, 0, LedgerSource.READ_BYTES_MAX);
        if (!untrusted.isEmpty()) {
            EntryRanges stored =
                    Inventory.decode(untrusted).map(Inventory::stored).orElse(EntryRanges.NONE);
            files.replace(
                    LedgerLayout.RANGES,
                    new Inventory(stored, EntryRanges.NONE, CheckpointCertificate.GENESIS).encode());
            files.replace(UNTRUSTED_RANGES, Bytes.EMPTY);
        }
    }

    /** Catches up with the heads that became stable just before the last process or era ended. */
    public void start(Config config, Recovered recovered) {
        config.links().forEach(link -> certify(link.border()));
        certify(recovered.stable());
    }

    @Override
    public void useFeatureLevel(IntSupplier level) {
        directory.compactIf(() -> level.getAsInt() >= Release.V0_8.generation());
    }

    @Override
    public void append(Effect.AppendLedger entry) {
        appender.append(entry);
    }

    @Override
    public void flushBeforeNextCheckpoint(StateStore store) {
        appender.flushBeforeNextCheckpoint(store);
    }

    @Override
    public void certify(CheckpointCertificate head) {
        if (head.ledger().isPresent() && unpublishedHead.getAndSet(head) == null) {
            environment
                    .executor()
                    .execute(() -> runOrHalt(() -> {
                        directory.certify(Objects.requireNonNull(unpublishedHead.getAndSet(null)));
                        updateStatus();
                    }));
        }
    }

    @Override
    public void onClientsChanged(Effect.PublishClientKeys clients) {
        server.setObservers(clients.observers());
        refetcher.setSuccessions(clients.successions());
    }

    /**
     * Handles a ledger frame without blocking. Returns false for any other frame, and for a read that exceeds the
     * sender's limit, so that the caller treats it as malformed and applies backpressure.
     */
    public boolean tryHandleFrame(NodeId from, Bytes frame, Consumer<Bytes> respond) {
        RemoteLedgerSource peer = LedgerFrames.isResponse(frame) ? peers.get(from) : null;
        if (peer != null) {
            peer.onResponse(frame);
            return true;
        }
        return LedgerFrames.decodeRead(frame)
                .filter(read -> server.offer(from, read, respond))
                .isPresent();
    }

    /** Must be called on the executor every {@value #TICK_MILLIS} ms. */
    public void tick() {
        runOrHalt(() -> {
            server.tick();
            peers.values().forEach(RemoteLedgerSource::expire);
            if (++ticks >= nextFillTick) {
                if (ticks >= nextScrubTick) {
                    nextScrubTick = ticks + SCRUB_TICKS;
                    refetcher.scrub();
                }
                nextFillTick = Long.MAX_VALUE;
                var unused = refetcher
                        .fill()
                        .whenCompleteAsync(
                                (progress, failure) -> runOrHalt(() -> onFilled(progress, failure)),
                                environment.executor());
            }
        });
    }

    private void onFilled(@Nullable Boolean progress, @Nullable Throwable failure) {
        if (failure != null) {
            environment.onFailure().accept(Objects.requireNonNullElse(failure.getCause(), failure));
        } else {
            nextFillTick = ticks + (Boolean.TRUE.equals(progress) ? 1 : RETRY_TICKS);
            updateStatus();
        }
    }

    private void updateStatus() {
        GrowthSample now = new GrowthSample(environment.nanoClock().getAsLong(), appender.writtenBytes());
        if (now.nanos() - newerSample.nanos() >= GROWTH_PERIOD_NANOS) {
            olderSample = newerSample;
            newerSample = now;
        }
        long nanos = now.nanos() - olderSample.nanos();
        double bytesPerNano = nanos < GROWTH_NANOS_MIN ? 0 : (double) (now.bytes() - olderSample.bytes()) / nanos;
        status = refetcher.status((long) (bytesPerNano * TimeUnit.DAYS.toNanos(1)));
    }

    private void runOrHalt(Runnable work) {
        try {
            work.run();
        } catch (RuntimeException | Error e) {
            environment.onFailure().accept(e);
        }
    }

    public LedgerStatus status() {
        return status;
    }
}
