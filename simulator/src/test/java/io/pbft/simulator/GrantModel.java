package io.pbft.simulator;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Grant;
import io.pbft.protocol.governance.Proposal;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The part of {@link CharterModel} that predicts grants. It calls none of the product's rules. */
final class GrantModel {
    private final Map<Integer, ClientRecord> activeClients;
    private final Map<String, Grant> grants = new HashMap<>();
    private final Map<String, Integer> changesLeft = new HashMap<>();
    private final Set<Integer> addedAlone = new HashSet<>();

    GrantModel(Map<Integer, ClientRecord> activeClients) {
        this.activeClients = activeClients;
    }

    boolean permits(String organization, Action change) {
        Grant grant = grants.get(organization);
        if (grant == null || changesLeft.get(organization) == 0) {
            return false;
        }
        List<Integer> own = clientsOf(organization);
        if (change instanceof Action.UpdateClient update) {
            return own.contains(update.id())
                    && covers(grant, update.after())
                    && update.after().rights().equals(update.before().rights());
        }
        Action.AddClient add = (Action.AddClient) change;
        return own.size() < grant.clientsMax() && add.quotaBytes() == 0 && covers(grant, add.client());
    }

    private static boolean covers(Grant grant, ClientRecord client) {
        boolean isPrivileged = client.rights().equals(Rights.OBSERVER)
                || prefixes(client.rights()).contains("pbft/guests");
        List<String> granted = grant.rights().operations();
        List<String> requested = client.rights().operations();
        return !isPrivileged
                && (granted.isEmpty() || (!requested.isEmpty() && granted.containsAll(requested)))
                && requested.stream().allMatch(name -> grant.services().contains(name.replaceFirst("/.*", "")))
                && client.owner().equals(grant.organization())
                && !(grant.rights().readOnly() && !client.rights().readOnly())
                && prefixes(client.rights()).stream()
                        .allMatch(prefix -> prefixes(grant.rights()).stream().anyMatch(prefix::startsWith));
    }

    private static List<String> prefixes(Rights rights) {
        return rights.prefixes().isEmpty()
                ? List.of("")
                : rights.prefixes().stream().map(Bytes::toUtf8).toList();
    }

    private List<Integer> clientsOf(String organization) {
        return addedAlone.stream()
                .filter(id -> activeClients.containsKey(id)
                        && activeClients.get(id).owner().equals(organization))
                .toList();
    }

    void apply(Proposal proposal, int nextClientId) {
        for (Action action : proposal.actions()) {
            if (action instanceof Action.UseGrant use) {
                changesLeft.merge(use.organization(), -1, Integer::sum);
                addedAlone.add(
                        proposal.actions().get(1) instanceof Action.UpdateClient update ? update.id() : nextClientId);
            } else if (action instanceof Action.SetGrant set) {
                Grant grant = set.grant();
                grants.put(grant.organization(), grant);
                changesLeft.put(grant.organization(), grant.changesMax());
                clientsOf(grant.organization()).stream()
                        .filter(id -> !covers(grant, activeClients.get(id)))
                        .forEach(activeClients::remove);
            } else if (action instanceof Action.WithdrawGrant withdraw) {
                grants.remove(withdraw.organization());
                clientsOf(withdraw.organization()).forEach(activeClients::remove);
            } else if (action instanceof Action.Expel expel) {
                grants.remove(expel.name());
            }
        }
    }
}
