package io.pbft.simulator;

import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.governance.Proposal;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Predicts the verdict and the effects of each proposal. It calls none of the product's rules. */
final class CharterModel {
    /** The approval key and the operator key of an organization. */
    record Keys(PublicKey approval, PublicKey operator) {}

    final TreeMap<String, Keys> organizations = new TreeMap<>();

    /** The clients that are not revoked, by ID. */
    final TreeMap<Integer, ClientRecord> clients = new TreeMap<>();

    Digest charterId;
    int threshold;

    private final Digest clusterId;
    private final Map<String, PublicKey> agents = new HashMap<>();
    private final Set<Digest> accepted = new HashSet<>();
    final Set<PublicKey> usedKeys = new HashSet<>();
    private Optional<Proposal> waiting = Optional.empty();
    private final Set<String> expelled = new HashSet<>();
    private final GrantModel grants = new GrantModel(clients);
    int clientCount;

    CharterModel(ClusterConfig genesis) {
        clusterId = genesis.clusterId();
        charterId = genesis.charter().id();
        threshold = genesis.charter().threshold();
        organizations.putAll(keysOf(genesis.charter()));
        usedKeys.addAll(genesis.charter().keys());
    }

    private static Map<String, Keys> keysOf(Charter charter) {
        return charter.organizations().stream()
                .collect(
                        Collectors.toMap(Organization::name, each -> new Keys(each.approvalKey(), each.operatorKey())));
    }

    /** Returns whether the cluster must accept the proposal at the agreed time, and if so applies it. */
    boolean submit(Proposal.Approved approved, long timeMillis) {
        Proposal proposal = approved.proposal();
        boolean isValid = proposal.clusterId().equals(clusterId)
                && proposal.charterId().equals(charterId)
                && timeMillis <= proposal.expiresMillis()
                && !accepted.contains(proposal.digest())
                && isApproved(approved)
                && proposal.actions().stream().allMatch(this::isPossible);
        if (isValid) {
            accepted.add(proposal.digest());
            if (proposal.actions().stream().anyMatch(Action.AddReplica.class::isInstance)) {
                waiting = Optional.of(proposal);
            } else {
                apply(proposal);
            }
        }
        return isValid;
    }

    private boolean isApproved(Proposal.Approved approved) {
        List<String> signers = organizations.keySet().stream()
                .filter(name -> approved.approvals().stream()
                        .anyMatch(approval -> approval.signerKey()
                                .equals(organizations.get(name).approval())))
                .toList();
        List<Action> actions = approved.proposal().actions();
        if (actions.get(0) instanceof Action.UseGrant use) {
            return signers.size() == approved.approvals().size()
                    && (signers.size() >= threshold || signers.contains(use.organization()))
                    && grants.permits(use.organization(), actions.get(1));
        }
        boolean revokesOwnClients = approved.proposal().actions().stream()
                .allMatch(action -> action instanceof Action.RevokeClient revoke && signers.contains(revoke.owner()));
        return signers.size() == approved.approvals().size() && (signers.size() >= threshold || revokesOwnClients);
    }

    private boolean isPossible(Action action) {
        if (action instanceof Action.RevokeClient revoke) {
            return clients.containsKey(revoke.id())
                    && clients.get(revoke.id()).owner().equals(revoke.owner());
        } else if (action instanceof Action.RestoreIdentity restore) {
            return organizations.containsKey(restore.identity()) && expelled.contains(restore.identity());
        } else if (action instanceof Action.SetKeys set) {
            return !usedKeys.contains(set.approvalKey());
        }
        return !(action instanceof Action.AddClient add
                && usedKeys.contains(add.client().key()));
    }

    /** Applies the waiting proposal, because its learner has started. */
    void onLearnerStarted() {
        apply(waiting.orElseThrow());
    }

    /** Drops the waiting proposal if it has expired. */
    void onTime(long timeMillis) {
        waiting = waiting.filter(proposal -> timeMillis <= proposal.expiresMillis());
    }

    private void apply(Proposal proposal) {
        grants.apply(proposal, clientCount);
        proposal.actions().forEach(this::apply);
        if (proposal.kind() == Action.Kind.ERA) {
            charterId = proposal.digest();
            waiting = Optional.empty();
        }
        usedKeys.addAll(activeKeys());
        organizations.values().forEach(keys -> usedKeys.add(keys.approval()));
    }

    private void apply(Action action) {
        if (action instanceof Action.Admit admit) {
            organizations.put(admit.name(), new Keys(admit.approvalKey(), admit.operatorKey()));
        } else if (action instanceof Action.SetKeys set) {
            organizations.put(set.name(), new Keys(set.approvalKey(), set.operatorKey()));
        } else if (action instanceof Action.Expel expel) {
            organizations.remove(expel.name());
            agents.remove(expel.name());
            expelled.add(expel.name());
            clients.values().removeIf(client -> client.owner().equals(expel.name()));
        } else if (action instanceof Action.RestoreIdentity restore) {
            expelled.remove(restore.identity());
        } else if (action instanceof Action.SetThreshold set) {
            threshold = set.threshold();
        } else if (action instanceof Action.SetRecoveryAgent agent) {
            agents.put(Character.toString('a' + agent.replica()), agent.key());
        } else if (action instanceof Action.AddClient add) {
            clients.put(clientCount++, add.client());
        } else if (action instanceof Action.UpdateClient update) {
            clients.put(update.id(), update.after());
        } else if (action instanceof Action.RevokeClient revoke) {
            clients.remove(revoke.id());
        }
    }

    /** Returns the keys that may send requests: those of clients, operators, recovery agents and learners. */
    Set<PublicKey> activeKeys() {
        Set<PublicKey> keys = new HashSet<>(agents.values());
        clients.values().forEach(client -> keys.add(client.key()));
        organizations.values().forEach(each -> keys.add(each.operator()));
        for (Action action : waiting.map(Proposal::actions).orElse(List.of())) {
            if (action instanceof Action.AddReplica add) {
                keys.add(add.replica().publicKey());
            }
        }
        return keys;
    }

    /** Returns the client's owner and all organizations as a service must see them. No name is expelled twice. */
    String describeCaller(int client) {
        return serviceName(clients.get(client).owner()) + " of "
                + organizations.keySet().stream().map(this::serviceName).toList();
    }

    String serviceName(String name) {
        return expelled.contains(name) ? name + ".2" : name;
    }

    boolean matches(Charter charter) {
        return charter.id().equals(charterId)
                && charter.threshold() == threshold
                && keysOf(charter).equals(organizations);
    }
}
