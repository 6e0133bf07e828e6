package io.pbft.simulator.node;

import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.Registration;
import io.pbft.simulator.Parties;
import java.util.List;
import java.util.Optional;

/** Expresses the tasks of an {@link AdministratorNode} as approved proposals, in a run with organizations. */
final class OperatorProposals {
    private final World world;
    private final List<ClientNode> clients;
    private long nonce;

    OperatorProposals(World world, List<ClientNode> clients) {
        this.world = world;
        this.clients = clients;
    }

    /** Proposes a registration. A new initial client is added together with the initial clients that follow it. */
    AdminOperation changeClient(Optional<Registration> before, Registration after) {
        if (before.isPresent()) {
            return propose(List.of(
                    after.active()
                            ? new Action.UpdateClient(after.id(), ClientRecord.of(before.get()), ClientRecord.of(after))
                            : new Action.RevokeClient(after.id(), after.owner())));
        }
        Parties parties = world.options().parties();
        return propose(
                clients
                        .subList(
                                after.id(),
                                Math.max(after.id() + 1, world.options().initialClientCount()))
                        .stream()
                        .limit(Proposal.ACTIONS_MAX)
                        .map(client -> new ClientRecord(
                                client.key().publicKey(),
                                "",
                                parties.ownerOf(client.index()),
                                parties.rightsOf(client.index())))
                        .<Action>map(client -> new Action.AddClient(client, 0))
                        .toList());
    }

    AdminOperation propose(List<Action> actions) {
        Charter charter = world.firstConfig().charter();
        long expiry = EraPlanBuilder.expiryMillis(world);
        Proposal proposal = new Proposal(world.clusterId(), charter.id(), ++nonce, expiry, actions);
        return new AdminOperation.SubmitProposal(
                new Proposal.Approved(proposal, world.consortium().approve(proposal, charter)));
    }
}
