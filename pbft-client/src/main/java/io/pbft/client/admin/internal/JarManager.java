package io.pbft.client.admin.internal;

import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.AdminException.Reason;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.JarChange;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.membership.ReplicaSummary;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.protocol.membership.ServiceReport.Entry;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.WorkLimits;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Reads the active services, and adds, upgrades and retires those with pinned jars. It reads the replicas' status, because
 * no administrative operation lists the services.
 */
public final class JarManager {
    private final AdminConnection connection;
    private final ClusterConfig activeConfig;
    private final Map<Integer, ReplicaSummary> summaries;

    public JarManager(AdminConnection connection) {
        this.connection = connection;
        this.activeConfig = connection.activeConfig(connection.eraStatus());
        this.summaries = connection.replicaSummaries(activeConfig);
    }

    /** Returns the services that f + 1 replicas report alike, so that at least one of them is correct. */
    public List<Entry> services() {
        return ServiceReport.confirmed(reports(), activeConfig.quorum().weak());
    }

    /** Returns the unverified report of each replica that has responded. */
    public List<ServiceReport> reports() {
        return summaries.values().stream().map(ReplicaSummary::serviceReport).toList();
    }

    public int featureLevel() {
        return find(FeatureLevel.SERVICE).map(Entry::version).orElse(FeatureLevel.BASE);
    }

    Optional<Entry> find(String service) {
        return services().stream().filter(entry -> entry.name().equals(service)).findFirst();
    }

    private Optional<JarRules> rules(Entry service) {
        return ServiceReport.confirmedRules(
                reports(), service, activeConfig.quorum().weak());
    }

    /** Returns the action that activates a jar with the work limits and the minimum price of its predecessor. */
    public Action.ChangeJar activation(JarVersion jar) {
        Optional<Entry> active = find(jar.service());
        if (active.isPresent() && active.get().version() + 1 != jar.version()) {
            throw new AdminException(
                    Reason.INVALID_REQUEST,
                    "cannot activate " + jar.describe() + ", because the service is at version "
                            + active.get().version() + ". The next jar must have version "
                            + (active.get().version() + 1)
                            + (jar.version() < active.get().version() ? ", even if it restores earlier handlers" : ""));
        }
        Action.ChangeJar change = change(jar, active);
        return active.flatMap(this::rules)
                .filter(rules -> !rules.limits().equals(WorkLimits.DEFAULT) || rules.minSteps() > 0)
                .map(rules -> new Action.ChangeJar(
                        jar, change.replaced(), Optional.of(rules.limits()), true, rules.minSteps()))
                .orElse(change);
    }

    /** Fails if the change has an option that the cluster's level lacks. */
    public static void requireSupported(Action.ChangeJar change, int level) {
        if (!change.confirmsOutcomes() && !Feature.JAR_LEVELS.isActiveAt(level)) {
            throw new AdminException(
                    Reason.INVALID_REQUEST,
                    "cannot activate " + change.next().describe() + " with --no-confirm-outcomes, because the cluster"
                            + " lacks feature level 5. Omit the option, since this level confirms no outcomes");
        }
        if (!change.confirmsOutcomes() && Feature.CONFIRMED_SERVICES.isActiveAt(level)) {
            throw new AdminException(
                    Reason.INVALID_REQUEST,
                    "cannot activate " + change.next().describe() + " with --no-confirm-outcomes, because every jar"
                            + " confirms its outcomes from feature level 7 on. Omit the option");
        }
        if (change.minSteps() > 0 && !Feature.MINIMUM_PRICE.isActiveAt(level)) {
            throw new AdminException(
                    Reason.INVALID_REQUEST,
                    "cannot activate " + change.next().describe() + " with --min-steps, because the cluster lacks"
                            + " feature level 6. Upgrade all replicas, and run"
                            + " 'pbft upgrade activate --service pbft-features=6' first");
        }
        if (change.limits().isPresent() && !Feature.WORK_LIMITS.isActiveAt(level)) {
            throw new AdminException(
                    Reason.INVALID_REQUEST,
                    "cannot activate " + change.next().describe()
                            + ", because it has its own work limits or uses API of"
                            + " release 0.6.0, and the cluster lacks feature level 4. Upgrade all replicas, and run"
                            + " 'pbft upgrade activate --service pbft-features=4' first");
        }
    }

    public Action.ChangeJar retirement(String service) {
        Optional<Entry> active = find(service)
                .filter(entry ->
                        List.of(ServiceReport.PINNED, ServiceReport.RELEASES).contains(entry.kind()));
        if (active.isEmpty()) {
            throw new AdminException(
                    Reason.INVALID_REQUEST,
                    "cannot retire " + service + ", because it is unknown, built in or already retired");
        }
        return change(JarVersion.retired(service, active.get().version()), active);
    }

    private static Action.ChangeJar change(JarVersion next, Optional<Entry> active) {
        return new Action.ChangeJar(
                next,
                active.flatMap(Entry::toJarVersion).map(JarVersion::digest).orElse(Digest.ZERO));
    }

    /** Applies a change whose signatures the caller has checked, or only checks the replicas in a dry run. */
    public void apply(Action.ChangeJar change, boolean dryRun) {
        requireSupported(change, featureLevel());
        requireReady(change.next());
        if (!dryRun) {
            connection.submitChange(new JarChange(change, AdminConnection.validUntilMillis()));
        }
    }

    /**
     * Fails if the change would stop any replica. Under a charter it may stop f, so that no organization gains a veto by
     * withholding the jar.
     */
    void requireReady(JarVersion next) {
        List<String> problems = activeConfig.replicas().stream()
                .flatMap(
                        replica -> problem(summaries.get(replica.id()), next)
                                .map(problem -> "replica " + replica.id() + " " + problem)
                                .stream())
                .toList();
        if (problems.size()
                > (activeConfig.charter().exists() ? activeConfig.quorum().faulty() : 0)) {
            throw new AdminException(
                    Reason.UNSAFE,
                    "cannot "
                            + (next.isRetired()
                                    ? "retire " + next.describe()
                                    : "activate " + Entry.of(next).describe()) + ": " + String.join("; ", problems)
                            + ". Correct that and retry. Nothing was changed");
        }
    }

    private Optional<String> problem(@Nullable ReplicaSummary summary, JarVersion next) {
        if (summary == null) {
            return Optional.of("did not respond");
        }
        ServiceReport report = summary.serviceReport();
        if (!report.hostsJars()) {
            return Optional.of("runs a state machine without Services.withJars");
        }
        if (!next.isRetired() && !report.jars().contains(Entry.of(next))) {
            return Optional.of("lacks the jar");
        }
        // From level 5 on, an activation may need the types in the jar that it replaces. A retirement needs no jar.
        List<Entry> missing = next.isRetired() ? List.of() : report.missingJars();
        if (Feature.JAR_LEVELS.isActiveAt(featureLevel())
                && missing.stream().anyMatch(jar -> jar.name().equals(next.service()))) {
            return Optional.of("lacks or cannot start the active jar (restore it, or retire the service first)");
        }
        // A replica that is already out of service leaves no margin for a replica without the jar.
        boolean working = summary.serving() && missing.isEmpty();
        return working || !activeConfig.charter().exists() ? Optional.empty() : Optional.of("is not serving requests");
    }
}
