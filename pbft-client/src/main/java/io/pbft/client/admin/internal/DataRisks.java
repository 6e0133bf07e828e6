package io.pbft.client.admin.internal;

import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.ReplicaSummary;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.protocol.membership.ServiceReport.Entry;
import io.pbft.protocol.service.rules.JarBehavior;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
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

    /** Returns the risks of some actions. It queries the cluster only for the actions that can have one. */
    public List<String> of(List<Action> actions) {
        List<String> risks = new ArrayList<>();
        for (Action action : actions) {
            if (action instanceof Action.ChangeJar change) {
                risks.addAll(ofActivation(new JarManager(connection), change));
            } else if (action instanceof Action.ActivateService activate) {
                risks.addAll(ofActivation(activate.service(), activate.toVersion()));
            }
        }
        if (actions.stream()
                .anyMatch(action -> action instanceof Action.RemoveReplica || action instanceof Action.Expel)) {
            ClusterConfig cluster = connection.activeConfig(connection.eraStatus());
            risks.addAll(ofRemoval(cluster, leaving(cluster, actions), note -> {}));
        }
        return risks;
    }

    /** Returns the risks of the versions and feature levels that a proposal activates. */
    public List<String> ofActivations(Proposal proposal) {
        return proposal.actions().get(0) instanceof Action.ActivateService activate
                ? ofActivation(activate.service(), activate.toVersion())
                : List.of();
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

    /** Returns the IDs of the replicas that a proposal removes. */
    public static List<Integer> leaving(ClusterConfig cluster, List<Action> actions) {
        List<Integer> leaving = new ArrayList<>();
        for (Action action : actions) {
            if (action instanceof Action.RemoveReplica removal) {
                leaving.add(removal.id());
            } else if (action instanceof Action.Expel expulsion) {
                cluster.charter().organization(expulsion.name()).ifPresent(owner -> leaving.addAll(owner.replicas()));
            }
        }
        return leaving;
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

    /** Returns the risks of a change to a jar, according to the reports that {@code jars} has collected. */
    public static List<String> ofActivation(JarManager jars, Action.ChangeJar change) {
        Optional<Entry> active = jars.find(change.next().service());
        Optional<JarRules> rules = active.flatMap(jars::rules);
        return ofActivation(
                change,
                rules.filter(JarRules::isOptedOut).isPresent(),
                active.isEmpty()
                        ? OptionalInt.empty()
                        : OptionalInt.of(rules.map(JarRules::level).orElse(0)),
                jars.featureLevel());
    }

    /** @param replacedLevel the feature level of the replaced version, 0 if it has none, or empty for a new service */
    public static List<String> ofActivation(
            Action.ChangeJar change, boolean wasOptedOut, OptionalInt replacedLevel, int clusterLevel) {
        List<String> risks = new ArrayList<>();
        if (!change.confirmsOutcomes() && !wasOptedOut) {
            risks.add("The activation turns the confirmation of outcomes off, so a jar that is not"
                    + " deterministic can lose acknowledged writes.");
        }
        if (!change.next().isRetired()
                && replacedLevel.isPresent()
                && !JarBehavior.FIXED_ENVIRONMENT.appliesAt(replacedLevel.getAsInt())
                && JarBehavior.FIXED_ENVIRONMENT.appliesAt(clusterLevel)) {
            risks.add("This is the service's first version at feature level 6, so it switches to the"
                    + " root locale, UTC, UTF-8, StrictMath and insertion order in hash tables. Its indexes are"
                    + " unavailable until they are rebuilt, and a row whose key changes becomes unreadable."
                    + " Run 'pbft service try' on a new backup.");
        }
        return risks;
    }
}
