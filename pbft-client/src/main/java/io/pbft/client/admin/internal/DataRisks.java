package io.pbft.client.admin.internal;

import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.ReplicaSummary;
import io.pbft.protocol.membership.ServiceReport;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Finds the administrative changes that can lose data or access to it, for both the command and the library. Each risk
 * rests on the replicas' reports, which a faulty replica can falsify, so callers must let the user accept it.
 */
public final class DataRisks {
    private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(3);

    private final AdminConnection connection;

    public DataRisks(AdminConnection connection) {
        this.connection = connection;
    }

    /** Returns a risk if a new feature level starts to enforce permissions that a service may have ignored or interpreted. */
    public List<String> ofActivation(String service, int version) {
        if (!service.equals(FeatureLevel.SERVICE) || !Feature.GUARDED_SERVICES.isActiveAt(version)) {
            return List.of();
        }
        JarManager replicas = new JarManager(connection);
        long hosts =
                replicas.reports().stream().filter(ServiceReport::hasEmbedded).count();
        ClusterConfig cluster = connection.activeConfig(connection.eraStatus());
        if (Feature.GUARDED_SERVICES.isActiveAt(replicas.featureLevel())
                || hosts < cluster.quorum().weak()) {
            return List.of();
        }
        List<Integer> restricted = connection.readRegistry().clients().stream()
                .filter(client -> client.active()
                        && !client.rights().equals(Rights.ALL)
                        && !client.rights().equals(Rights.OBSERVER))
                .map(Registration::id)
                .toList();
        return restricted.isEmpty()
                ? List.of()
                : List.of("Feature level 7 enforces --read-only and --prefix in embedded services and unpinned jars, so"
                        + " operations of the restricted clients " + restricted
                        + " may start to fail. If a service interprets the permissions itself, first let it"
                        + " override StateMachine.checksPermissions on all replicas.");
    }

    /**
     * Returns a risk unless f + 1 remaining replicas report a complete ledger, because only then does a correct replica have
     * the entries. A complete ledger includes the position that f + 1 replicas report, which no faulty replica can inflate.
     *
     * @param notes receives a sentence for each remaining replica whose ledger is incomplete
     */
    public List<String> ofRemoval(ClusterConfig cluster, List<Integer> leaving, Consumer<String> notes) {
        return ofRemoval(cluster, leaving, connection::replicaSummaries, notes);
    }

    static List<String> ofRemoval(
            ClusterConfig cluster,
            List<Integer> leaving,
            Function<ClusterConfig, Map<Integer, ReplicaSummary>> probe,
            Consumer<String> notes) {
        String members = leaving.stream()
                .filter(id -> cluster.replica(id).isPresent())
                .map(id -> "replica " + id)
                .collect(Collectors.joining(" and "));
        if (!cluster.parameters().hasLedger() || members.isEmpty()) {
            return List.of();
        }
        int needed = cluster.quorum().weak();
        List<Integer> remaining = cluster.era().members().ids().stream()
                .filter(id -> !leaving.contains(id))
                .toList();
        PollingBackoff poll = new PollingBackoff("interrupted while checking the ledgers. Nothing was changed");
        Optional<Long> position = Optional.empty();
        List<String> deficits;
        do {
            Map<Integer, ReplicaSummary> reports = probe.apply(cluster);
            // While the position is unknown, too few replicas report a ledger for the check to pass.
            position = position.or(() -> reports.values().stream()
                    .flatMap(report -> report.ledger().stream())
                    .map(ReplicaSummary.Ledger::entries)
                    .sorted(Comparator.reverseOrder())
                    .skip(needed - 1)
                    .findFirst());
            deficits = deficits(remaining, reports, position.orElse(0L));
        } while (remaining.size() - deficits.size() < needed && poll.awaitNextAttempt(CATCH_UP_TIMEOUT));
        deficits.forEach(deficit -> notes.accept(deficit + ". Keep the data directory of " + members
                + " until you have verified a complete copy of the ledger elsewhere."));
        return remaining.size() - deficits.size() >= needed
                ? List.of()
                : List.of("Removing " + members + " could lose ledger entries, because fewer than " + needed
                        + " remaining replicas report a complete ledger. Wait until they have copied the entries, or"
                        + " check a copy elsewhere with 'pbft ledger verify'.");
    }

    private static List<String> deficits(List<Integer> ids, Map<Integer, ReplicaSummary> reports, long position) {
        return ids.stream()
                .flatMap(id -> deficit(reports.get(id), position).map(text -> "replica " + id + " " + text).stream())
                .toList();
    }

    private static Optional<String> deficit(@Nullable ReplicaSummary report, long position) {
        if (report == null || report.ledger().isEmpty()) {
            return Optional.of("does not report its ledger");
        }
        ReplicaSummary.Ledger ledger = report.ledger().get();
        if (ledger.missingEntries() > 0 || ledger.missingProofs() > 0) {
            return Optional.of("lacks " + ledger.missingEntries() + " of " + ledger.entries() + " ledger entries and "
                    + ledger.missingProofs() + " transition proofs");
        }
        if (ledger.prunedEntries() > 0) {
            return Optional.of("has pruned its ledger up to entry " + ledger.prunedEntries());
        }
        return ledger.entries() < position
                ? Optional.of("is behind, with " + ledger.entries() + " of " + position + " ledger entries")
                : Optional.empty();
    }
}
