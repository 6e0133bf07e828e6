package io.pbft.cli.admin;

import io.pbft.cli.cluster.PublicKeyConverter;
import io.pbft.cli.governance.ProposeOptions;
import io.pbft.cli.support.CommandGroup;
import io.pbft.cli.support.CommandResult;
import io.pbft.client.admin.internal.Outcome;
import io.pbft.client.admin.internal.PendingPlan;
import io.pbft.client.admin.internal.Reconfiguration;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.wire.Addresses;
import io.pbft.support.CliException;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code pbft member}: changes the membership of a running cluster. */
@Command(
        name = "member",
        description = "Add, replace, move or remove replicas of a running cluster.",
        subcommands = {
            MemberCommand.Add.class,
            MemberCommand.Replace.class,
            MemberCommand.Move.class,
            MemberCommand.Remove.class,
            MemberCommand.Cancel.class,
            MemberWaitCommand.class
        })
public final class MemberCommand extends CommandGroup {
    /** {@code pbft member add}. */
    @Command(
            name = "add",
            description = {
                "Add a replica and print its ID, K. It becomes a member once it has copied the state.",
                "With --public-key, start it from D/packs/replica-K.pack. Otherwise, its key is in D/replica-K."
            },
            footer = {"Example:", "  pbft member add --dir D --host 10.0.0.5 --port 7000 --public-key KEY"})
    static final class Add extends AdminCommand {
        @Option(
                names = "--host",
                paramLabel = "H",
                required = true,
                description = "The new replica's host name or IP address.")
        private String host;

        @Option(names = "--port", paramLabel = "P", required = true, description = "The new replica's port.")
        private int port;

        @Option(
                names = "--public-key",
                paramLabel = "KEY",
                converter = PublicKeyConverter.class,
                description = AdminOptions.PUBLIC_KEY_HELP)
        private Optional<PublicKey> publicKey = Optional.empty();

        @Option(names = "--org", paramLabel = "NAME", description = ProposeOptions.OWNER_HELP)
        private Optional<String> owner = Optional.empty();

        @Override
        protected CommandResult run() {
            Action.AddReplica addition = authority().addition(owner, host, port, publicKey);
            int newId = addition.replica().id();
            return authority()
                    .submit(List.of(addition), outcome -> results().member(newId, String.valueOf(newId), outcome));
        }
    }

    /** {@code pbft member replace}. */
    @Command(
            name = "replace",
            description = {
                "Replace a replica with a new one in a single step, and print the new ID.",
                "Use this after a machine or disk is lost, or if a key may be compromised.",
                "The old replica remains a member until the new one has copied the state."
            },
            footer = {
                "Examples:",
                "  pbft member replace --dir D 2 --host 10.0.0.9   another machine",
                "  pbft member replace --dir D 2                   same address; stop 2 first"
            })
    static final class Replace extends AdminCommand {
        @Parameters(paramLabel = "I", description = "The ID of the departing replica.")
        private int id;

        @Option(
                names = "--org",
                paramLabel = "NAME",
                description =
                        "With --propose, the organization that will run the new replica (default: the owner of I).")
        private Optional<String> owner = Optional.empty();

        @Option(names = "--host", paramLabel = "H", description = "The new replica's host (default: the host of I).")
        private Optional<String> host = Optional.empty();

        @Option(names = "--port", paramLabel = "P", description = "The new replica's port (default: the port of I).")
        private Optional<Integer> port = Optional.empty();

        @Option(
                names = "--public-key",
                paramLabel = "KEY",
                converter = PublicKeyConverter.class,
                description = AdminOptions.PUBLIC_KEY_HELP)
        private Optional<PublicKey> publicKey = Optional.empty();

        @Override
        protected CommandResult run() {
            ReplicaInfo old = authority().replica(id);
            Action.AddReplica addition = authority()
                    .addition(
                            owner.or(() ->
                                    authority().cluster().charter().ownerOf(id).map(Organization::name)),
                            host.orElse(old.host()),
                            port.orElse(old.port()),
                            publicKey);
            int newId = addition.replica().id();
            return authority()
                    .submit(
                            List.of(new Action.RemoveReplica(id), addition),
                            outcome -> results().member(newId, String.valueOf(newId), outcome));
        }
    }

    /** {@code pbft member move}. */
    @Command(
            name = "move",
            description = {
                "Change the agreed address of a member, which keeps its key and data.",
                "A running replica then listens there. To move it to another machine, stop it first."
            },
            footer = {"Example:", "  pbft member move --dir D 2 --host 10.0.0.9"})
    static final class Move extends AdminCommand {
        @Parameters(paramLabel = "I", description = "The ID of the replica.")
        private int id;

        @Option(names = "--host", paramLabel = "H", description = "The new host (default: the present one).")
        private Optional<String> host = Optional.empty();

        @Option(names = "--port", paramLabel = "P", description = "The new port (default: the present one).")
        private Optional<Integer> port = Optional.empty();

        @Override
        protected CommandResult run() {
            if (host.isEmpty() && port.isEmpty()) {
                throw CliException.usage("specify the new address with --host, --port or both");
            }
            ReplicaInfo old = authority().replica(id);
            String newHost = host.orElse(old.host());
            int newPort = port.orElse(old.port());
            Action move = authority().withText(newHost, text -> new Action.MoveReplica(id, text, newPort));
            String done = "replica " + id + " now has the address " + Addresses.format(newHost, newPort);
            return authority().submit(List.of(move), outcome -> results().member(id, done, outcome));
        }
    }

    /** {@code pbft member remove}. */
    @Command(
            name = "remove",
            description = {
                "Remove a member, or withdraw a replica that has not joined yet. Stop its process afterwards."
            },
            footer = {"Example:", "  pbft member remove --dir D 4"})
    static final class Remove extends AdminCommand {
        @Parameters(paramLabel = "I", description = "The ID of the departing replica.")
        private int id;

        @Override
        protected CommandResult run() {
            Action removal = new Action.RemoveReplica(authority().replica(id).id());
            Reconfiguration before = authority().presentEra();
            return authority()
                    .submit(List.of(removal), outcome -> results().member(id, describe(before, outcome), outcome));
        }

        private String describe(Reconfiguration before, Outcome outcome) {
            if (before.currentConfig().replica(id).isPresent()) {
                return "replica " + id + " is no longer a member; stop it";
            }
            return "replica " + id + " will not join; stop it"
                    + before.pendingPlan().stream()
                            .flatMap(pending -> pending.leavingReplicas().stream())
                            .filter(member -> outcome.replicas().stream().anyMatch(stays -> stays.id() == member.id()))
                            .map(member -> ". Replica " + member.id() + " stays a member")
                            .collect(Collectors.joining());
        }
    }

    /** {@code pbft member cancel}. */
    @Command(
            name = "cancel",
            description = "Cancel all pending additions and replacements. The current members stay.",
            footer = {"Example:", "  pbft member cancel --dir D"})
    static final class Cancel extends AdminCommand {
        @Override
        protected CommandResult run() {
            Reconfiguration before = authority().presentEra();
            // Any change that starts an era replaces the pending change, and this action has no other effect.
            Action unchanged =
                    new Action.SetThreshold(before.currentConfig().charter().threshold());
            return authority()
                    .submit(
                            List.of(unchanged),
                            outcome ->
                                    results().cancellation(before.pendingPlan().map(PendingPlan::describe), outcome));
        }
    }
}
