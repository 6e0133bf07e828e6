package io.pbft.client.admin.internal;

import io.pbft.client.admin.AdminException;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.GrantStatus;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import java.util.ArrayList;
import java.util.List;

/** Reads the grants, and explains why they rule out a proposal. */
public record GrantQueries(AdminConnection connection) {
    public List<GrantStatus> list() {
        List<GrantStatus> grants = new ArrayList<>();
        while (connection.call(AdminOperation.ReadChangeProof.ofGrant(grants.size()), AdminResult.class)
                instanceof AdminResult.GrantEntry entry) {
            grants.add(entry.status());
        }
        return List.copyOf(grants);
    }

    void requirePermitted(Proposal proposal) {
        List<GrantStatus> grants = proposal.kind() == Action.Kind.CLIENT ? list() : List.of();
        for (Action action : proposal.actions()) {
            if (action instanceof Action.UseGrant use) {
                find(grants, use.organization())
                        .obstacle(proposal.actions().get(1))
                        .ifPresent(reason -> {
                            throw rejection(use.organization() + " cannot make this change alone, because " + reason);
                        });
            } else if (action instanceof Action.WithdrawGrant withdraw) {
                find(grants, withdraw.organization());
            } else if (grants.stream().anyMatch(status -> status.forbids(action))) {
                throw rejection(
                        "the client was added under a grant, so it shares that quota and keeps its owner and access");
            }
        }
    }

    private static GrantStatus find(List<GrantStatus> grants, String organization) {
        return grants.stream()
                .filter(status -> status.grant().organization().equals(organization))
                .findFirst()
                .orElseThrow(() -> rejection(organization + " has no grant"));
    }

    private static AdminException rejection(String reason) {
        return new AdminException(
                AdminException.Reason.REJECTED,
                reason + ". Check the grants in the configuration, or propose a new one. Nothing was changed");
    }
}
