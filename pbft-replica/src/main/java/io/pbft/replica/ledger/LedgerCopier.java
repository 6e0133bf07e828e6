package io.pbft.replica.ledger;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.ledger.LedgerFrontier;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.protocol.proof.EraProofChain.ProofResponse;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Copies entries, transition proofs and heads from untrusted sources, and stores only what it has verified.
 *
 * <p>Each gap ends at a trusted root: the newest head, or the stored frontier of the entries after the gap. Any source
 * that has the gap's last entry can prove its part of the gap against that root. The gap then shrinks to the part that
 * this source lacks, so it closes if the sources have all entries between them.
 *
 * <p>The caller runs one step at a time. A step completes with true if it made progress, and with false if no source
 * could help, in which case the caller waits before the next step. It fails only if the local copy cannot be written.
 */
public final class LedgerCopier {
    private static final int CONFIG_BYTES_MAX = 16 << 20;
    private static final CompletableFuture<Boolean> NO_PROGRESS = CompletableFuture.completedFuture(false);

    private final LedgerDirectory directory;
    private final SignatureScheme scheme;
    private final Executor executor;
    private final LongSupplier nanoClock;
    private final LedgerReader local;

    /** The newest era whose transition proof and all earlier ones are stored, or null before it is loaded. */
    private volatile @Nullable ClusterConfig config;

    /** The era of the head that was copied last. */
    private volatile @Nullable ClusterConfig headsEra;

    private final SourceRotation rotation;
    private volatile Optional<String> lastFailure = Optional.empty();

    /** The refetch that the next step tries with each source. The scrubber requests it again if it fails. */
    private final AtomicReference<@Nullable Function<LedgerReader, CompletableFuture<Boolean>>> refetch =
            new AtomicReference<>();

    /** Creates a copier that verifies and writes on {@code executor}, which must run one task at a time. */
    public LedgerCopier(LedgerDirectory directory, SignatureScheme scheme, Executor executor) {
        this(directory, scheme, executor, System::nanoTime);
    }

    LedgerCopier(LedgerDirectory directory, SignatureScheme scheme, Executor executor, LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
        this.rotation = new SourceRotation(nanoClock);
        this.directory = directory;
        this.scheme = scheme;
        this.executor = executor;
        this.local = reader(directory.source());
    }

    /** Returns why a source failed in the latest step, with the name of that source. */
    public Optional<String> lastFailure() {
        return lastFailure;
    }

    /** Returns the newest era that this copy can prove, once a step has run. */
    public Optional<ClusterConfig> config() {
        return Optional.ofNullable(config);
    }

    /** Runs one step that copies missing entries or transition proofs up to the newest head. */
    public CompletableFuture<Boolean> fillGap(List<LedgerSource> sources) {
        lastFailure = Optional.empty();
        long era = HeadFrames.era(directory.inventory().newestHead());
        CompletableFuture<Boolean> eras = loadConfig()
                .thenCompose(known -> known.isEmpty() || known.get().era().number() >= era
                        ? NO_PROGRESS
                        : localOrAny(sources, source -> copyEras(source, known.get(), era)));
        Function<LedgerReader, CompletableFuture<Boolean>> requested = refetch.getAndSet(null);
        return orElse(
                requested == null ? eras : eras.thenCompose(progress -> any(sources, requested)),
                () -> copyEntries(sources, directory::gaps, true));
    }

    /** Runs one step that copies the index and the heads of pruned entries, which searches and comparisons need. */
    CompletableFuture<Boolean> fillIndex(List<LedgerSource> sources) {
        return copyEntries(sources, directory::indexGaps, false);
    }

    /** Makes the next step fetch the transition proof that follows an era again. */
    void replaceEraAfter(ClusterConfig before) {
        long era = before.era().number() + 1;
        refetch.set(source -> source.era(era)
                .thenCompose(proof -> isOwnEra(LedgerReader.verifyEra(before, proof, scheme), source)
                        .thenApply(isOwn -> {
                            if (isOwn) {
                                directory.putEra(era, proof);
                            }
                            return isOwn;
                        })));
    }

    /**
     * Returns whether an era belongs to this copy's chain, because retired keys can sign a different one. The next stored
     * proof shows that. If it is corrupt too, the source's proofs must lead to the newest era.
     */
    private CompletableFuture<Boolean> isOwnEra(ClusterConfig offered, LedgerReader source) {
        Era newest = Objects.requireNonNull(config).era();
        return local.newestEra(offered, scheme, offered.era().number() + 1)
                .thenApply(next -> true)
                .exceptionallyCompose(failure -> source.newestEra(offered, scheme, newest.number())
                        .thenApply(reached -> reached.era().id().equals(newest.id())));
    }

    /** Makes the next step merge the heads that all sources have for the segment of an entry, and drop a corrupt one. */
    void replaceHeads(long entry, Optional<CheckpointCertificate> corrupt) {
        long from = LedgerLayout.segmentOf(entry) * LedgerLayout.SEGMENT_ENTRIES;
        LedgerHead tree = HeadFrames.tree(directory.head().orElseThrow());
        refetch.set(source -> local.provenRecords(from, Math.min(tree.size(), LedgerLayout.segmentEnd(from)), tree)
                .thenCompose(proven -> source.heads(LedgerLayout.segmentOf(from))
                        .thenCompose(offered -> verifiedHeads(offered, proven.before(), proven.records())))
                .thenApply(verified -> {
                    directory.replaceHeads(verified, corrupt);
                    return false;
                }));
    }

    /**
     * Copies the genesis for a replica that joined later. No signature covers the genesis, so it is accepted only if
     * {@code needed} sources, which should be f + 1, have the same one. Completes with true if the copy has a genesis.
     */
    public CompletableFuture<Boolean> copyGenesis(List<LedgerSource> sources, int needed) {
        return orElse(
                loadConfig().thenApply(Optional::isPresent),
                () -> LedgerReader.all(sources.stream()
                                .map(source -> configFile(reader(source), LedgerLayout.GENESIS))
                                .toList())
                        .thenApply(offered -> {
                            Optional<Bytes> agreed = offered.stream()
                                    .filter(json -> !json.isEmpty() && Collections.frequency(offered, json) >= needed)
                                    .findFirst();
                            agreed.ifPresent(directory::putGenesis);
                            return agreed.isPresent();
                        }));
    }

    private static CompletableFuture<Bytes> configFile(LedgerReader copy, String name) {
        return copy.file(name, CONFIG_BYTES_MAX).exceptionally(failure -> Bytes.EMPTY);
    }

    private CompletableFuture<Optional<ClusterConfig>> loadConfig() {
        if (config != null) {
            return CompletableFuture.completedFuture(config());
        }
        return configFile(local, LedgerLayout.NEWEST_ERA)
                .thenCombine(configFile(local, LedgerLayout.GENESIS), (newest, genesis) -> {
                    Bytes json = newest.isEmpty() ? genesis : newest;
                    String file = local + "/" + (newest.isEmpty() ? LedgerLayout.GENESIS : LedgerLayout.NEWEST_ERA);
                    config = json.isEmpty() ? null : ClusterConfig.parse(file, json.toByteArray(), scheme);
                    return config();
                });
    }

    /** Copies the next few transition proofs. It keeps the valid ones even if a later one is missing. */
    CompletableFuture<Boolean> copyEras(LedgerReader source, ClusterConfig known, long untilEra) {
        return source.nextEras(known, scheme, untilEra, (next, proof) -> {
                    if (!source.equals(local)) {
                        directory.putEra(next.era().number(), proof);
                    }
                    directory.putFile(LedgerLayout.NEWEST_ERA, Bytes.utf8(next.toJson()));
                    config = next;
                })
                .thenApply(reached -> true)
                .exceptionallyCompose(failure -> {
                    if (isLocalFailure(failure)) {
                        return CompletableFuture.failedFuture(failure);
                    }
                    return known.equals(config)
                            ? restoreOmittedSuccessions(source, known)
                                    .exceptionallyCompose(other ->
                                            CompletableFuture.failedFuture(isLocalFailure(other) ? other : failure))
                            : CompletableFuture.completedFuture(true);
                });
    }

    /**
     * An earlier source may have omitted an administrator's key change that only the next proof needs. This method
     * verifies the stored proofs again with the changes that accompany the next proof, and stores those changes if they
     * lead to it.
     */
    private CompletableFuture<Boolean> restoreOmittedSuccessions(LedgerReader source, ClusterConfig known) {
        long era = known.era().number();
        return source.era(era + 1)
                .thenCompose(offered -> genesis(local).thenCompose(first -> {
                    // Check the offered proof first, so that a faulty source cannot make every step verify all eras.
                    if (EraProofChain.verifyChain(known, offered, scheme)
                                    .provenConfig()
                                    .era()
                                    .number()
                            > era) {
                        return NO_PROGRESS;
                    }
                    LedgerReader.verifyEra(known.with(first.administrators()), offered, scheme);
                    // Only the first proof of each set of administrators uses key changes.
                    Map<Administrators, ProofResponse> firstProofs = new LinkedHashMap<>();
                    return local.withSuccessions(offered.adminKeyChanges())
                            .newestEra(
                                    first,
                                    scheme,
                                    era,
                                    (next, proof) -> firstProofs.putIfAbsent(next.administrators(), proof))
                            .thenApply(corrected -> {
                                ClusterConfig next = LedgerReader.verifyEra(corrected, offered, scheme);
                                firstProofs
                                        .values()
                                        .forEach(proof -> directory.putEra(
                                                proof.proofs()
                                                        .get(0)
                                                        .plan()
                                                        .plan()
                                                        .era(),
                                                proof));
                                directory.putEra(era + 1, offered);
                                directory.putFile(LedgerLayout.NEWEST_ERA, Bytes.utf8(next.toJson()));
                                config = next;
                                headsEra = null;
                                return true;
                            });
                }));
    }

    private CompletableFuture<Boolean> copyEntries(
            List<LedgerSource> sources, Function<Inventory, EntryRanges> missing, boolean withBodies) {
        Inventory known = directory.inventory();
        EntryRanges gaps = missing.apply(known);
        return gaps.isEmpty()
                ? NO_PROGRESS
                : localOrAny(sources, source -> copyEntries(source, known, gaps, withBodies));
    }

    private CompletableFuture<Boolean> copyEntries(
            LedgerReader source, Inventory known, EntryRanges gaps, boolean withBodies) {
        CompletableFuture<Long> pruned =
                withBodies && !source.equals(local) ? source.pruned() : CompletableFuture.completedFuture(0L);
        CompletableFuture<Bytes> ranges = source.file(LedgerLayout.RANGES, LedgerSource.READ_BYTES_MAX);
        return CompletableFuture.allOf(pruned, ranges).thenCompose(done -> {
            EntryRanges offered = source.equals(local)
                    ? known.stored()
                    : Inventory.decode(ranges.join())
                            .map(Inventory::stored)
                            .orElse(EntryRanges.NONE.with(0, Long.MAX_VALUE));
            CompletableFuture<Boolean> step = NO_PROGRESS;
            for (EntryRanges.Range gap : gaps.ranges()) {
                long start = offered.containing(gap.to() - 1)
                        .map(range -> Math.max(range.from(), Math.max(pruned.join(), gap.from())))
                        .orElse(gap.to());
                if (start < gap.to() && (withBodies || start < directory.pruned())) {
                    step = orElse(
                            tolerate(source, step),
                            () -> copyRange(source, start, directory.trustedTree(known, gap.to()), withBodies));
                }
            }
            return step;
        });
    }

    /** Copies one group of entries from {@code from} on, and proves it against the root at the end of the gap. */
    private CompletableFuture<Boolean> copyRange(
            LedgerReader source, long from, LedgerHead gapEnd, boolean withBodies) {
        long to = Math.min(gapEnd.size(), LedgerLayout.segmentEnd(from));
        CompletableFuture<List<CheckpointCertificate>> heads = source.equals(local)
                ? CompletableFuture.completedFuture(List.of())
                : source.heads(LedgerLayout.segmentOf(from));
        return source.provenRecords(from, to, gapEnd).thenCompose(proven -> {
            if (!withBodies) {
                return store(heads, proven.before(), proven.records(), List.of());
            }
            List<IndexRecord> group = LedgerReader.firstGroup(proven.records()).stream()
                    .takeWhile(record -> source.equals(local) || directory.isReadyFor(record))
                    .toList();
            if (group.isEmpty()) {
                return NO_PROGRESS;
            }
            return source.leadingBodies(group).thenCompose(bodies -> {
                List<IndexRecord> valid = group.subList(0, countValid(group.subList(0, bodies.size()), bodies));
                long bytes = bodies.stream()
                        .limit(valid.size())
                        .mapToLong(Bytes::size)
                        .sum();
                if (from + valid.size() < to && bytes < LedgerSource.READ_BYTES_MAX) {
                    // A source must not hold on to the copier by supplying only a few entries per step.
                    rotation.yieldTurn();
                }
                return store(heads, proven.before(), valid, bodies.subList(0, valid.size()));
            });
        });
    }

    private CompletableFuture<Boolean> store(
            CompletableFuture<List<CheckpointCertificate>> heads,
            LedgerFrontier before,
            List<IndexRecord> records,
            List<Bytes> bodies) {
        return heads.thenCompose(offered -> verifiedHeads(offered, before, records))
                .exceptionally(failure -> List.of())
                .thenApply(verified -> {
                    directory.addHeads(verified);
                    directory.store(before, records, bodies);
                    return true;
                });
    }

    /** Selects the valid heads that end with one of these entries. They serve only as evidence after a fork. */
    private CompletableFuture<List<CheckpointCertificate>> verifiedHeads(
            List<CheckpointCertificate> offered, LedgerFrontier before, List<IndexRecord> records) {
        Map<Long, LedgerFrontier> frontiers = new HashMap<>();
        LedgerFrontier frontier = before;
        for (IndexRecord record : records) {
            frontier = frontier.append(record.entry().leafHash());
            frontiers.put(frontier.size(), frontier);
        }
        List<CheckpointCertificate> verified = new ArrayList<>();
        CompletableFuture<ClusterConfig> era = null;
        for (CheckpointCertificate head : offered) {
            LedgerFrontier same = frontiers.get(HeadFrames.tree(head).size());
            if (same != null && same.head().equals(HeadFrames.tree(head))) {
                long number = HeadFrames.era(head);
                era = (era == null ? eraNotAfter(number) : era)
                        .thenCompose(earlier -> local.newestEra(earlier, scheme, number))
                        .thenApply(signers -> {
                            HeadFrames.verify(head, signers, scheme, LedgerLayout.HEAD, 0);
                            headsEra = signers;
                            verified.add(head);
                            return signers;
                        });
            }
        }
        return era == null ? CompletableFuture.completedFuture(verified) : era.handle((last, failure) -> verified);
    }

    /** Returns the configuration of an era whose transition proof is stored. */
    CompletableFuture<ClusterConfig> era(long number) {
        return eraNotAfter(number)
                .thenCompose(earlier -> local.newestEra(earlier, scheme, number))
                .thenApply(reached -> {
                    headsEra = reached.equals(config) ? headsEra : reached;
                    return reached;
                });
    }

    /** Returns the closest known configuration from which the transition proofs lead to an era. */
    private CompletableFuture<ClusterConfig> eraNotAfter(long era) {
        return Stream.of(config, headsEra)
                .filter(known -> known != null && known.era().number() <= era)
                .findFirst()
                .map(CompletableFuture::completedFuture)
                .orElseGet(() -> genesis(local));
    }

    CompletableFuture<ClusterConfig> genesis(LedgerReader own) {
        return own.file(LedgerLayout.GENESIS, CONFIG_BYTES_MAX)
                .thenApply(json -> ClusterConfig.parse(LedgerLayout.GENESIS, json.toByteArray(), scheme));
    }

    SignatureScheme scheme() {
        return scheme;
    }

    LongSupplier nanoClock() {
        return nanoClock;
    }

    /** Counts the leading bodies that match their entries, because the next one may be intact only elsewhere. */
    private static int countValid(List<IndexRecord> group, List<Bytes> bodies) {
        for (int i = 0; i < group.size(); i++) {
            try {
                LedgerBody.decode(group.get(i), bodies.get(i));
            } catch (LedgerException e) {
                if (i == 0) {
                    throw e;
                }
                return i;
            }
        }
        return group.size();
    }

    private CompletableFuture<Boolean> localOrAny(
            List<LedgerSource> sources, Function<LedgerReader, CompletableFuture<Boolean>> step) {
        return orElse(tolerate(local, step.apply(local)), () -> any(sources, step));
    }

    /** Tries each source once, until one makes progress. */
    private CompletableFuture<Boolean> any(
            List<LedgerSource> sources, Function<LedgerReader, CompletableFuture<Boolean>> step) {
        CompletableFuture<Boolean> result = NO_PROGRESS;
        for (LedgerSource source : rotation.order(sources)) {
            result = orElse(result, () -> {
                LedgerReader reader = reader(source);
                rotation.startAttempt();
                return tolerate(reader, step.apply(reader)).thenApply(progress -> {
                    rotation.endAttempt(source, progress);
                    return progress;
                });
            });
        }
        return result;
    }

    /** Turns the failure of a source into a step without progress. */
    private CompletableFuture<Boolean> tolerate(LedgerReader source, CompletableFuture<Boolean> step) {
        return step.exceptionallyCompose(failure -> {
            if (isLocalFailure(failure)) {
                return CompletableFuture.failedFuture(failure);
            }
            if (!source.equals(local)) {
                lastFailure = Optional.of(source + ": " + causeOf(failure).getMessage());
            }
            return NO_PROGRESS;
        });
    }

    private static boolean isLocalFailure(Throwable failure) {
        return causeOf(failure) instanceof StorageFailure || causeOf(failure) instanceof Error;
    }

    private static Throwable causeOf(Throwable failure) {
        return failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
    }

    private static CompletableFuture<Boolean> orElse(
            CompletableFuture<Boolean> first, Supplier<CompletableFuture<Boolean>> second) {
        return first.thenCompose(progress -> progress ? first : second.get());
    }

    /** Returns a reader that continues on the executor, and whose failures differ from those of local writes. */
    LedgerReader reader(LedgerSource source) {
        return new LedgerReader(new LedgerSource() {
            @Override
            public CompletableFuture<Bytes> read(String file, long offset, int length) {
                return source.read(file, offset, length)
                        .handleAsync(
                                (content, failure) -> {
                                    if (failure != null) {
                                        Throwable cause = causeOf(failure);
                                        throw new LedgerException(
                                                file, offset, -1, -1, Objects.toString(cause.getMessage(), "" + cause));
                                    }
                                    return content;
                                },
                                executor);
            }

            @Override
            public String toString() {
                return source.toString();
            }
        });
    }
}
