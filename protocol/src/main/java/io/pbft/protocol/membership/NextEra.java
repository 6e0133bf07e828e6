package io.pbft.protocol.membership;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Limits;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.governance.Proposal;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Applies the actions of one proposal to a copy of an {@link EraConfig}. Not thread-safe. */
final class NextEra {
    private final EraConfig before;
    private final long timeMillis;
    private final TreeMap<String, Organization> organizations = new TreeMap<>();
    private final TreeMap<Integer, ReplicaInfo> replicas = new TreeMap<>();
    private final TreeMap<Integer, String> owners = new TreeMap<>();
    private final TreeMap<Integer, RecoveryPolicy.Agent> agents = new TreeMap<>();
    private final int[] parameters;
    private int threshold;
    private int periodSeconds;
    private int keyLifetimeSeconds;

    NextEra(EraConfig before, long timeMillis) {
        this.before = before;
        this.timeMillis = timeMillis;
        for (Organization organization : before.charter().organizations()) {
            organizations.put(organization.name(), organization);
            organization.replicas().forEach(replica -> owners.put(replica, organization.name()));
        }
        before.replicas().forEach(replica -> replicas.put(replica.id(), replica));
        before.recovery().agents().forEach(agent -> agents.put(agent.replica(), agent));
        this.parameters = ParameterValues.toArray(before.parameters());
        this.threshold = before.charter().threshold();
        this.periodSeconds = before.recovery().periodSeconds();
        this.keyLifetimeSeconds = before.recovery().keyLifetimeSeconds();
    }

    void apply(Action action) {
        switch (action) {
            case Action.Admit admit -> admit(admit);
            case Action.Expel(String name) -> {
                replicasOf(organization(name).name()).forEach(this::removeReplica);
                organizations.remove(name);
            }
            case Action.SetThreshold set -> threshold = set.threshold();
            case Action.SetKeys(String name, PublicKey approvalKey, PublicKey operatorKey) ->
                organizations.put(
                        name, new Organization(organization(name).id(), name, approvalKey, operatorKey, List.of()));
            case Action.AddReplica add -> addReplica(add);
            case Action.RemoveReplica(int id) -> removeReplica(replica(id).id());
            case Action.MoveReplica(int id, String host, int port) ->
                replicas.put(id, new ReplicaInfo(id, host, port, replica(id).publicKey()));
            case Action.SetReplicaKey(int id, PublicKey key) -> {
                ReplicaInfo old = replica(id);
                replicas.put(id, new ReplicaInfo(id, old.host(), old.port(), key));
            }
            case Action.SetParameter(String name, int value) -> {
                int index = ParameterValues.names().indexOf(name);
                require(index >= 0, "there is no parameter " + name);
                parameters[index] = value;
            }
            case Action.SetRecovery set -> {
                periodSeconds = set.periodSeconds();
                keyLifetimeSeconds = set.keyLifetimeSeconds();
                agents.keySet().removeIf(replica -> set.periodSeconds() == 0);
            }
            case Action.SetRecoveryAgent(int id, PublicKey key) ->
                agents.put(replica(id).id(), new RecoveryPolicy.Agent(id, key, timeMillis));
            case Action.RemoveRecoveryAgent(int id) ->
                require(agents.remove(id) != null, "replica " + id + " has no recovery agent");
            case Action.Client _, Action.Service _ ->
                throw new IllegalArgumentException("a change to clients or services does not start an era");
        }
    }

    /** The name must be free in this era too, so that an expulsion is always visible as a missing name. */
    private void admit(Action.Admit admit) {
        String name = admit.name();
        require(
                !organizations.containsKey(name)
                        && before.charter().organization(name).isEmpty(),
                "the organization " + name + " already exists");
        Set<Integer> used = Stream.concat(organizations.values().stream(), before.charter().organizations().stream())
                .map(Organization::id)
                .collect(Collectors.toSet());
        int id = 0;
        while (used.contains(id)) {
            id++;
        }
        organizations.put(name, new Organization(id, name, admit.approvalKey(), admit.operatorKey(), List.of()));
    }

    private void addReplica(Action.AddReplica add) {
        int id = add.replica().id();
        // A replica that took over an ID of this era would become a member without copying the state first.
        require(
                !replicas.containsKey(id) && before.charter().ownerOf(id).isEmpty(),
                "replica " + id + " already exists");
        owners.put(id, organization(add.owner()).name());
        replicas.put(id, add.replica());
    }

    private void removeReplica(int id) {
        replicas.remove(id);
        owners.remove(id);
        agents.remove(id);
    }

    private List<Integer> replicasOf(String owner) {
        return owners.keySet().stream()
                .filter(id -> owner.equals(owners.get(id)))
                .toList();
    }

    private Organization organization(String name) {
        return Optional.ofNullable(organizations.get(name))
                .orElseThrow(() -> new IllegalArgumentException("there is no organization " + name));
    }

    private ReplicaInfo replica(int id) {
        return Optional.ofNullable(replicas.get(id))
                .orElseThrow(() -> new IllegalArgumentException("there is no replica " + id));
    }

    Plan toPlan(Proposal.Approved approved) {
        require(
                replicas.size() >= Limits.REPLICAS_MIN,
                "only " + replicas.size() + " replicas would remain, but a cluster needs " + Limits.REPLICAS_MIN
                        + ". Add a replacement in the same proposal");
        require(
                periodSeconds == 0 || !agents.isEmpty() || before.recovery().isEnabled(),
                "proactive recovery needs at least one agent");
        ProtocolParameters nextParameters = ParameterValues.fromArray(parameters);
        require(nextParameters.hasLedger() || !before.parameters().hasLedger(), "the ledger cannot be disabled");
        int preferred = nextParameters.preferredPrimary();
        require(
                preferred == before.parameters().preferredPrimary()
                        || !nextParameters.hasPreferredPrimary()
                        || replicas.containsKey(preferred),
                "there is no replica " + preferred + " to prefer as the primary");
        List<ReplicaInfo> unchanged =
                replicas.values().stream().filter(before.replicas()::contains).toList();
        int quorum = new Quorum(replicas.size()).quorum();
        require(
                unchanged.size() >= quorum,
                "only " + unchanged.size() + " replicas would keep their key and address, but a quorum of " + quorum
                        + " must. Change fewer replicas at a time");
        List<Organization> next = organizations.values().stream()
                .map(each -> new Organization(
                        each.id(), each.name(), each.approvalKey(), each.operatorKey(), replicasOf(each.name())))
                .toList();
        return new Plan(
                before.era() + 1,
                List.copyOf(replicas.values()),
                nextParameters,
                unchanged.get(0).id(),
                timeMillis,
                agents.isEmpty()
                        ? RecoveryPolicy.NONE
                        : new RecoveryPolicy(periodSeconds, keyLifetimeSeconds, List.copyOf(agents.values())),
                new Charter(approved.proposal().digest(), threshold, next),
                Optional.of(approved));
    }

    private static void require(boolean condition, String problem) {
        if (!condition) {
            throw new IllegalArgumentException(problem);
        }
    }
}
