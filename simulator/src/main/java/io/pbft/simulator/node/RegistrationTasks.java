package io.pbft.simulator.node;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.Registration;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.world.RandomDecisionKind;
import io.pbft.simulator.world.SplitMix64;
import java.util.List;
import java.util.Optional;

/** Adds, changes and revokes clients, and rotates the keys of administrators. Not thread-safe. */
final class RegistrationTasks {
    private final World world;
    private final AdministratorNode admin;
    private final AdministratorKeys keys;
    private final List<ClientNode> clients;
    private final Optional<OperatorProposals> proposals;

    RegistrationTasks(
            World world,
            AdministratorNode admin,
            AdministratorKeys keys,
            List<ClientNode> clients,
            Optional<OperatorProposals> proposals) {
        this.world = world;
        this.admin = admin;
        this.keys = keys;
        this.clients = clients;
        this.proposals = proposals;
    }

    void poll(AdminTask task) {
        admin.submit(new AdminOperation.ListRegistrations(subjectId(task)));
    }

    void onRegistryPage(AdminTask task, AdminResult.RegistrationPage page) {
        Optional<Registration> now = page.registrations().stream()
                .filter(registration -> registration.id() == subjectId(task))
                .findFirst();
        Optional<Registration> wanted = desiredRegistration(task, now);
        if (wanted.isEmpty() || wanted.equals(now)) {
            admin.completeTask();
        } else if (proposals.isPresent()) {
            admin.submit(proposals.get().changeClient(now, wanted.get()));
        } else {
            Change change = new Change(wanted.get(), EraPlanBuilder.expiryMillis(world));
            List<Signer> signers =
                    keys.chooseSigners(page.requiredApprovals(), wanted.get().id(), admin.currentTicket());
            admin.submit(new AdminOperation.ChangeRegistration(change.approve(world.clusterId(), signers)));
        }
    }

    /** Returns the registry ID of the task's subject. */
    private static int subjectId(AdminTask task) {
        return task.kind() == NodeFault.Kind.ROTATE_ADMINISTRATOR
                ? Administrators.FIRST_ID + task.targetId()
                : task.targetId();
    }

    /** Returns the registration that should replace {@code now}, or empty if there is nothing to change. */
    private Optional<Registration> desiredRegistration(AdminTask task, Optional<Registration> now) {
        if (task.kind() == NodeFault.Kind.ADD_CLIENT) {
            PublicKey key = clients.get(task.targetId()).key().publicKey();
            Rights rights = world.options().parties().rightsOf(task.targetId());
            return now.or(() -> Optional.of(new Registration(task.targetId(), key, "", rights, true, 0)));
        }
        if (now.isEmpty() || !now.get().active()) {
            return now;
        }
        Registration before = now.get();
        return switch (task.kind()) {
            case REVOKE_CLIENT -> Optional.of(updatedRegistration(before, before.key(), before.rights(), false));
            case CHANGE_RIGHTS -> Optional.of(updatedRegistration(before, before.key(), randomPermissions(task), true));
            case ROTATE_CLIENT, ROTATE_ADMINISTRATOR -> {
                NodeKey next = task.nextKey().orElseGet(() -> task.generateNextKey(world, NodeId.client(before.id())));
                yield Optional.of(updatedRegistration(before, next.publicKey(), before.rights(), true));
            }
            default -> throw new IllegalStateException(task.kind() + " is not for administrators");
        };
    }

    private static Registration updatedRegistration(Registration before, PublicKey key, Rights rights, boolean active) {
        return new Registration(
                before.id(), key, before.name(), rights, active, before.configuration(), before.owner());
    }

    private Rights randomPermissions(AdminTask task) {
        long chance = world.keyedRandom()
                .randomBits(RandomDecisionKind.KEY, SplitMix64.mix(4, task.targetId()), admin.finishedTaskCount());
        return new Rights((chance & 1) == 0, List.of(Bytes.utf8("k" + ((chance >>> 1) & 3))));
    }

    /** Switches to the new key of a completed rotation, and leaks the old key. */
    void onCompleted(AdminTask task) {
        if (task.kind() == NodeFault.Kind.ROTATE_CLIENT) {
            ClientNode client = clients.get(task.targetId());
            task.nextKey().ifPresent(key -> world.leakKey(client.node(), client.restart(key)));
        } else if (task.kind() == NodeFault.Kind.ROTATE_ADMINISTRATOR) {
            task.nextKey().ifPresent(key -> keys.replace(task.targetId(), key));
        }
    }
}
