package io.pbft.replica.recovery;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.repair.KeptState;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.replica.core.admin.RepairRules;
import io.pbft.replica.host.limits.ServiceCallTracker;
import io.pbft.replica.outcome.BatchOutcome;
import io.pbft.replica.recovery.ExecutedBatches.UnfinishedCall;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Combines the local disks, earlier repairs and the peers' reports to find the cause of a stopped cluster. Wrong evidence
 * can make a repair fail, but each replica checks the repair for loss against its own disk.
 */
public final class RepairEvidence {
    final List<ReplicaHistory> replicas;
    final List<ReportedStatus> reports;

    /** The local replica with the latest history. */
    final ReplicaHistory latest;

    final CheckpointCertificate stable;
    final TreeMap<Long, PreparedBatch> batches;
    final OutcomeHistory outcomes;

    /** The pending repairs. The next repair continues the first of them. */
    final List<RepairFile> earlier;

    /**
     * @param given a pending repair that the operator has named
     * @param received the repairs that the local replicas have received, of which only the pending ones count
     */
    public RepairEvidence(
            List<ReplicaHistory> replicas,
            Optional<RepairFile> given,
            List<RepairFile> received,
            List<ReportedStatus> reports) {
        this.replicas = replicas;
        this.reports = reports;
        this.latest = latestOf(replicas);
        this.earlier = Stream.concat(
                        given.stream(),
                        received.stream()
                                .sorted(Comparator.comparingLong(
                                        file -> -file.repair().resumeSeq())))
                .filter(file -> whyNotPending(file, latest).isEmpty())
                .toList();
        this.stable = Stream.concat(Stream.of(latest.stable()), earlier.stream().map(RepairFile::base))
                .max(Comparator.comparingLong(CheckpointCertificate::seq))
                .orElseThrow();
        List<PreparedBatch> prepared = new ArrayList<>();
        List<OutcomeHistory> sources = new ArrayList<>();
        for (ReplicaHistory replica : replicas) {
            prepared.addAll(replica.journal().batches());
            sources.add(replica.journal().outcomes());
        }
        for (RepairFile file : earlier) {
            prepared.addAll(file.batches().values());
            sources.add(new OutcomeHistory(
                    file.outcomes().certifiedRecords(), file.outcomes().certificates()));
        }
        MergedHistory merged = new MergedHistory(stable.seq(), prepared, sources);
        this.batches = merged.batches;
        this.outcomes = merged.outcomes();
    }

    public static Optional<String> whyNotPending(RepairFile file, ReplicaHistory replica) {
        return file.repair().resumeSeq() <= replica.stable().seq()
                ? Optional.of("the cluster has passed its end")
                : RepairRules.certificateProblem(file, replica.cluster().era(), replica.verifier());
    }

    public static ReplicaHistory latestOf(List<ReplicaHistory> replicas) {
        return Collections.max(
                replicas,
                Comparator.comparingLong((ReplicaHistory each) -> each.stable().seq())
                        .thenComparingLong(ReplicaHistory::lastRequestSeq));
    }

    /** Returns the last sequence number whose results a quorum is known to share. */
    long certifiedSeq() {
        return Math.max(stable.seq(), outcomes.lastCertifiedSeq());
    }

    /** Returns the sequence numbers of the batches after {@code seq}, except for null requests. */
    Stream<Long> requestsAfter(long seq) {
        return batches.tailMap(seq, false).values().stream()
                .filter(each -> !each.batch().isNull())
                .map(each -> each.certificate().seq());
    }

    /** Returns the last batch that is certified, or that a local replica has executed without needing a certificate. */
    long lastRevealedSeq() {
        long last = certifiedSeq();
        for (ReplicaHistory replica : replicas) {
            RepairAcceptance own = replica.acceptance();
            long heldSeq = own.firstHeldSeq(outcomes);
            boolean isConfirmed = heldSeq <= certifiedSeq() && !own.isOutvoted(outcomes);
            last = batches.headMap(isConfirmed ? Long.MAX_VALUE : heldSeq).values().stream()
                    .map(PreparedBatch::certificate)
                    .filter(batch -> replica.executed().contains(batch.seq(), batch.digest()))
                    .map(PreparedCertificate::seq)
                    .reduce(last, Math::max);
        }
        return last;
    }

    Stream<Long> unconfirmedSeqs() {
        return requestsAfter(lastRevealedSeq());
    }

    /** Returns whether an outcome after the stable checkpoint is certified, and only null requests follow it. */
    boolean isLastBatchCertified() {
        return certifiedSeq() > stable.seq()
                && requestsAfter(certifiedSeq()).findAny().isEmpty();
    }

    private boolean hasOutcome(long seq) {
        return outcomes.records().stream().anyMatch(each -> each.seq() == seq);
    }

    boolean ranUnchainedBatches() {
        long last = Math.max(lastRevealedSeq(), outcomes.lastComputedSeq());
        return requestsAfter(stable.seq()).anyMatch(seq -> seq <= last && !hasOutcome(seq));
    }

    /** Returns whether no reply after {@code seq} can have been sent without a certificate, and none is known. */
    boolean isHeldAfter(long seq) {
        return requestsAfter(seq)
                .limit(1)
                .allMatch(next -> next > lastRevealedSeq() && (hasOutcome(next) || latest.awaitsJarChangeAt(seq)));
    }

    /** Returns the call that a replica is stuck in, or else the last call during which a process has ended. */
    Optional<UnfinishedCall> unfinishedCall() {
        List<UnfinishedCall> reported =
                reports.stream().flatMap(status -> status.stuckCall().stream()).toList();
        Stream<UnfinishedCall> stuck = Stream.concat(
                replicas.stream()
                        .flatMap(each -> each.status().stream())
                        .flatMap(status -> status.stuckCall().stream()),
                reported.stream()
                        .filter(call -> Collections.frequency(reported, call)
                                >= latest.cluster().quorum().weak()));
        return last(stuck)
                .or(() -> last(replicas.stream()
                        .flatMap(each -> LongStream.rangeClosed(
                                        1, latest.cluster().parameters().window())
                                .boxed()
                                .flatMap(offset -> each.executed().unfinishedCall(stable.seq() + offset).stream()))));
    }

    private Optional<UnfinishedCall> last(Stream<UnfinishedCall> calls) {
        return calls.filter(call -> call.seq() > certifiedSeq()).max(Comparator.comparingLong(UnfinishedCall::seq));
    }

    /** One disk cannot show why the end of a repair is not stable, so its uncertified outcomes count as different. */
    boolean hasDiverged() {
        return replicas.stream().anyMatch(each -> !each.divergedPeers().isEmpty())
                || unconfirmedSeqs().anyMatch(this::outcomesDiffer)
                || earlier.stream()
                        .map(RepairFile::repair)
                        .filter(repair -> latest.signedRoot(repair.resumeSeq()).isPresent())
                        .anyMatch(repair ->
                                unconfirmedSeqs().anyMatch(seq -> hasOutcome(seq) && !repair.dropsOutcome(seq)));
    }

    private boolean outcomesDiffer(long seq) {
        return outcomes.records().stream()
                .filter(one -> one.seq() == seq)
                .anyMatch(one -> outcomes.records().stream()
                        .filter(other -> other.parent().equals(one.parent())
                                && other.batch().equals(one.batch()))
                        .anyMatch(other -> !other.digest().equals(one.digest())));
    }

    /** Returns whether a checkpoint within the log differs locally, or lacks a quorum although the peers vote. */
    boolean checkpointsDiffer() {
        return latest.signed().stream()
                .filter(vote -> batches.ceilingKey(vote.seq()) != null)
                .anyMatch(vote -> !latest.divergedPeers().isEmpty()
                        || replicas.stream()
                                .flatMap(each -> each.signedRoot(vote.seq()).stream())
                                .anyMatch(root -> !root.equals(vote.state())));
    }

    /** Without proof of a divergence, the first unconfirmed batch may be harmless, and only lack the votes of stopped peers. */
    Set<String> unconfirmedSuspects() {
        return Stream.concat(unconfirmedSeqs().filter(this::outcomesDiffer), unconfirmedSeqs())
                .limit(hasDiverged() ? 1 : Long.MAX_VALUE)
                .map(this::suspectsAt)
                .filter(names -> names.stream().anyMatch(latest::mayHavePinnedJar))
                .findFirst()
                .orElse(Set.of());
    }

    /** Returns the services whose keys differ between the local outcomes of a batch, or else the services that it calls. */
    Set<String> suspectsAt(long seq) {
        List<BatchOutcome> computed = outcomes.records().stream()
                .filter(each -> each.seq() == seq)
                .map(BatchOutcome::decode)
                .toList();
        List<Request> requests = Objects.requireNonNull(batches.get(seq)).batch().requests().stream()
                .map(Signed::statement)
                .toList();
        Set<String> called = servicesOf(requests.stream().flatMap(request -> request.operations().stream()));
        computed.forEach(outcome -> outcome.executed()
                .timers()
                .forEach(
                        timer -> called.add(FiredTimer.decode(timer.operation()).service())));
        List<Map<Bytes, Optional<Bytes>>> writes = new ArrayList<>();
        for (BatchOutcome outcome : computed) {
            Map<Bytes, Optional<Bytes>> all = new TreeMap<>();
            outcome.calls().forEach(call -> all.putAll(call.writes()));
            writes.add(all);
        }
        // The writes reveal the services in a bundle, but an administrator's writes may come from a migration.
        if (requests.stream().allMatch(request -> request.client() < Administrators.FIRST_ID)) {
            writes.forEach(each -> called.addAll(servicesOf(each.keySet().stream())));
        }
        Set<String> differing = differingServices(writes);
        called.removeIf(name -> !differing.isEmpty() && !differing.contains(name));
        return called;
    }

    /** Returns the services with a key that does not have the same value in all of these sets of changes. */
    static Set<String> differingServices(List<Map<Bytes, Optional<Bytes>>> changes) {
        return servicesOf(changes.stream().flatMap(each -> differingKeys(changes.get(0), each)));
    }

    public static Stream<Bytes> differingKeys(Map<Bytes, Optional<Bytes>> kept, Map<Bytes, Optional<Bytes>> own) {
        return Stream.concat(kept.keySet().stream(), own.keySet().stream())
                .distinct()
                .sorted()
                .filter(key -> !Objects.equals(kept.get(key), own.get(key)));
    }

    static Set<String> servicesOf(Stream<Bytes> keys) {
        return keys.map(ServiceCallTracker::serviceOf).collect(Collectors.toCollection(TreeSet::new));
    }

    /** Returns how the repair loses results that clients may have received. */
    Optional<String> loss(RepairFile file) {
        Optional<KeptState> kept = file.repair().kept();
        // A diverged cluster keeps executing, and a call that is stuck here may have returned in a different state.
        if (file.repair().dropsOutcome(outcomes.lastCertifiedSeq())
                || (kept.isPresent() && !isHeldAfter(file.repair().firstDroppedSeq() - 1))) {
            return Optional.of(RepairAcceptance.DROPS_EXECUTED_BATCHES);
        }
        return replicas.stream()
                .flatMap(each -> each.loss(file).stream())
                .findFirst()
                .or(() -> kept.flatMap(this::groupWithOtherState)
                        .map(group -> "the replicas " + group
                                + " share a different state, whose results may have been acknowledged"));
    }

    /** Returns f + 1 or more replicas that share a different state than the kept one, and so could acknowledge its results. */
    private Optional<List<Integer>> groupWithOtherState(KeptState kept) {
        Map<Integer, String> roots = new TreeMap<>();
        for (ReplicaHistory replica : replicas) {
            replica.signedRoot(kept.seq()).ifPresent(root -> {
                roots.put(replica.id(), root.toHex());
                reports.stream()
                        .filter(peer -> root.equals(kept.root())
                                && replica.divergedPeers().contains(peer.id()))
                        .forEach(peer -> roots.putIfAbsent(peer.id(), peer.stateRoot()));
            });
        }
        roots.values().removeAll(List.of(kept.root().toHex(), stable.state().toHex()));
        return roots.keySet().stream()
                .collect(Collectors.groupingBy(id -> roots.getOrDefault(id, "")))
                .values()
                .stream()
                .filter(group -> group.size() >= latest.cluster().quorum().weak())
                .findFirst();
    }

    /** Returns the members that do not respond, or that are rejoining for a different reason than a repair. */
    public List<Integer> absentMembers() {
        return latest.cluster().era().members().ids().stream()
                .filter(id -> reports.stream()
                        .noneMatch(peer -> peer.id() == id && (!peer.isRejoining() || peer.hasRepair())))
                .toList();
    }

    /** Returns whether a replica is known to wait for every member before it signs the repaired state. */
    public boolean needsEveryMember(Repair repair) {
        List<Checkpoint> signed =
                replicas.stream().flatMap(each -> each.signed().stream()).toList();
        return RepairRules.needsEveryMember(
                repair,
                outcomes,
                signed,
                latest.cluster().era(),
                latest.cluster().parameters());
    }

    /** Returns whether the local replicas only lag behind. Liars can complete the healthy quorum, so --at overrides that test. */
    boolean hasClusterPassed(Repair repair, boolean isChosenByOperator) {
        long stableLater = reports.stream()
                .filter(peer -> repair.dropsOutcome(peer.stableSeq()))
                .count();
        long healthy = reports.stream()
                .filter(peer -> peer.isHealthy() && peer.lastExecuted() >= repair.firstDroppedSeq())
                .count();
        boolean isGuess =
                !isChosenByOperator && earlier.isEmpty() && repair.kept().isEmpty() && !hasDiverged();
        return stableLater >= latest.cluster().quorum().weak()
                || (isGuess && healthy >= latest.cluster().quorum().quorum());
    }
}
