package io.pbft.client.admin.internal.review;

import io.pbft.crypto.Digest;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Identities;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.membership.ServiceReport;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * The state of a cluster before a change. An empty part is unknown, except that {@code waiting}
 * is also empty if no proposal waits.
 *
 * @param cluster the active era
 * @param ledgerBudgets the bytes per day by organization, with the default under an empty name
 * @param services the services that f + 1 replicas report alike, by name
 * @param waiting the accepted proposal that waits for new replicas
 */
public record ClusterSnapshot(
        ClusterConfig cluster,
        Optional<List<Client>> clients,
        Optional<List<ClientQuota>> quotas,
        Optional<List<Grant>> grants,
        Optional<Map<String, Long>> ledgerBudgets,
        Optional<Identities> identities,
        Optional<ClusterSettings> settings,
        Optional<Map<String, Service>> services,
        Optional<Waiting> waiting,
        Optional<ReplicaReports> replicas) {

    /** A registered client, which is not active if it was revoked. */
    public record Client(int id, String name, String owner, Rights rights, boolean active) {}

    /** An organization's grant, with the IDs of the active clients that were added under it. */
    public record Grant(String organization, List<String> services, Rights rights, List<Integer> clients) {}

    /** The latest version of a service. It has rules only if it is or was a pinned jar with work limits. */
    public record Service(int version, boolean isPinned, Optional<JarRules> rules) {}

    /** @param summary the digest together with the changes to the members */
    public record Waiting(String digestHex, String summary) {
        public static Waiting of(Proposal proposal) {
            String hex = proposal.digest().toHex();
            return new Waiting(
                    hex,
                    proposal.actions().stream()
                            .map(Waiting::summary)
                            .distinct()
                            .collect(Collectors.joining(", ", hex + " (", ")")));
        }

        private static String summary(Action action) {
            return switch (action) {
                case Action.Expel expel -> "expel " + expel.name();
                case Action.Admit admit -> "admit " + admit.name();
                case Action.AddReplica add -> "add replica " + add.replica().id();
                case Action.RemoveReplica remove -> "remove replica " + remove.id();
                case Action _ -> "other changes";
            };
        }

        /** Describes the effect on it of a different proposal that starts an era. */
        public String cancellation() {
            return "This proposal cancels the accepted, waiting proposal " + summary + ".";
        }
    }

    /** Returns a snapshot that contains only the era. */
    public static ClusterSnapshot of(ClusterConfig cluster) {
        return new ClusterSnapshot(
                cluster,
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty());
    }

    /** Returns the services that f + 1 replicas report alike, so that at least one of the reports is correct. */
    public static Map<String, Service> confirmedServices(List<ServiceReport> reports, Quorum quorum) {
        Map<String, Service> services = new TreeMap<>();
        for (ServiceReport.Entry entry : ServiceReport.confirmed(reports, quorum.weak())) {
            Optional<JarRules> rules = ServiceReport.confirmedRules(reports, entry, quorum.weak());
            services.put(entry.name(), new Service(entry.version(), entry.kind().equals(ServiceReport.PINNED), rules));
        }
        return services;
    }

    public ClusterSnapshot withReplicas(Optional<ReplicaReports> reports) {
        return new ClusterSnapshot(
                cluster, clients, quotas, grants, ledgerBudgets, identities, settings, services, waiting, reports);
    }

    ClusterSnapshot withoutWaiting(Digest proposal) {
        Optional<Waiting> other = waiting.filter(found -> !found.digestHex().equals(proposal.toHex()));
        return new ClusterSnapshot(
                cluster, clients, quotas, grants, ledgerBudgets, identities, settings, services, other, replicas);
    }

    public Optional<Client> client(int id) {
        return find(clients, client -> client.id() == id);
    }

    public Optional<ClientQuota> quota(int client) {
        return find(quotas, quota -> quota.client() == client);
    }

    Optional<Grant> grant(String organization) {
        return find(grants, grant -> grant.organization().equals(organization));
    }

    private static <T> Optional<T> find(Optional<List<T>> part, Predicate<T> wanted) {
        return part.flatMap(all -> all.stream().filter(wanted).findFirst());
    }

    Optional<Service> service(String name) {
        return services.map(all -> all.get(name));
    }

    /** Returns the active feature level, or the level at which the cluster started if the active one is unknown. */
    public int featureLevel() {
        return service(FeatureLevel.SERVICE)
                .map(Service::version)
                .orElseGet(() -> FeatureLevel.initial(cluster.clusterId()));
    }

    /** Returns the names of the clients under an organization's grant whose permissions do not satisfy {@code stays}. */
    public List<String> revokedClients(String organization, Predicate<Rights> stays) {
        return grant(organization).map(Grant::clients).orElse(List.of()).stream()
                .filter(id -> client(id).map(Client::rights).filter(stays).isEmpty())
                .map(id -> "client-" + id)
                .toList();
    }
}
