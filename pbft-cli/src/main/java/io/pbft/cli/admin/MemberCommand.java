package io.pbft.cli.admin;

import io.pbft.cli.cluster.PublicKeyConverter;
import io.pbft.cli.governance.ProposeOptions;
import io.pbft.cli.support.CommandGroup;
import io.pbft.client.admin.internal.PendingPlan;
import io.pbft.client.admin.internal.Reconfiguration;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Organization;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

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
    static final class Add implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private AdminOptions options;

        @Mixin
        private ProposeOptions proposal;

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
        public Integer call() {
            if (proposal.isRequested()) {
                return proposal.write(admin -> List.of(proposal.addition(admin, owner, host, port, publicKey)));
            }
            try (AdminSession session = options.connect()) {
                MemberChange members = new MemberChange(options, spec, session);
                members.printMessage(
                        String.valueOf(members.addReplica(Optional.empty(), host, port, publicKey, proposal.risks())));
            }
            return Exit.OK;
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
    static final class Replace implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private AdminOptions options;

        @Mixin
        private ProposeOptions proposal;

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
        public Integer call() {
            if (proposal.isRequested()) {
                return proposal.write(admin -> {
                    ReplicaInfo old = ProposeOptions.replica(admin, id);
                    return List.of(
                            new Action.RemoveReplica(id),
                            proposal.addition(
                                    admin,
                                    owner.or(() -> admin.charter().ownerOf(id).map(Organization::name)),
                                    host.orElse(old.host()),
                                    port.orElse(old.port()),
                                    publicKey));
                });
            }
            try (AdminSession session = options.connect()) {
                MemberChange members = new MemberChange(options, spec, session);
                ReplicaInfo leaving = members.requireReplica(id);
                members.confirmLedgerGaps(id, proposal.risks());
                int newId = members.addReplica(
                        Optional.of(leaving),
                        host.orElse(leaving.host()),
                        port.orElse(leaving.port()),
                        publicKey,
                        proposal.risks());
                members.printMessage(String.valueOf(newId));
            }
            return Exit.OK;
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
    static final class Move implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private AdminOptions options;

        @Mixin
        private ProposeOptions proposal;

        @Parameters(paramLabel = "I", description = "The ID of the replica.")
        private int id;

        @Option(names = "--host", paramLabel = "H", description = "The new host (default: the present one).")
        private Optional<String> host = Optional.empty();

        @Option(names = "--port", paramLabel = "P", description = "The new port (default: the present one).")
        private Optional<Integer> port = Optional.empty();

        @Override
        public Integer call() {
            if (host.isEmpty() && port.isEmpty()) {
                throw CliException.usage("specify the new address with --host, --port or both");
            }
            if (proposal.isRequested()) {
                return proposal.write(admin -> {
                    ReplicaInfo old = ProposeOptions.replica(admin, id);
                    return List.of(new Action.MoveReplica(id, host.orElse(old.host()), port.orElse(old.port())));
                });
            }
            try (AdminSession session = options.connect()) {
                MemberChange members = new MemberChange(options, spec, session);
                ReplicaInfo member = members.requireReplica(id);
                members.move(id, host.orElse(member.host()), port.orElse(member.port()), proposal.risks());
            }
            return Exit.OK;
        }
    }

    /** {@code pbft member remove}. */
    @Command(
            name = "remove",
            description = {
                "Remove a member, or withdraw a replica that has not joined yet. Stop its process afterwards."
            },
            footer = {"Example:", "  pbft member remove --dir D 4"})
    static final class Remove implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private AdminOptions options;

        @Mixin
        private ProposeOptions proposal;

        @Parameters(paramLabel = "I", description = "The ID of the departing replica.")
        private int id;

        @Override
        public Integer call() {
            if (proposal.isRequested()) {
                return proposal.write(admin -> List.of(new Action.RemoveReplica(id)));
            }
            try (AdminSession session = options.connect()) {
                MemberChange members = new MemberChange(options, spec, session);
                members.removeReplica(members.requireReplica(id), proposal.risks());
            }
            return Exit.OK;
        }
    }

    /** {@code pbft member cancel}. */
    @Command(
            name = "cancel",
            description = "Cancel all pending additions and replacements. The current members stay.",
            footer = {"Example:", "  pbft member cancel --dir D"})
    static final class Cancel implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private AdminOptions options;

        @Mixin
        private ProposeOptions proposal;

        @Override
        public Integer call() {
            if (proposal.isRequested()) {
                // Any proposal that starts an era replaces the waiting proposal.
                return proposal.write(
                        admin -> List.of(new Action.SetThreshold(admin.charter().threshold())));
            }
            try (AdminSession session = options.connect()) {
                Reconfiguration change =
                        session.reconfiguration(spec.commandLine().getErr());
                if (change.isPlanCommitted()) {
                    throw CliException.failed("cannot cancel the reconfiguration, because it is already committed. Wait"
                            + " for it with 'pbft member wait', then undo it with the other 'pbft member' commands");
                }
                Optional<PendingPlan> pending = change.pendingPlan();
                if (pending.isPresent()) {
                    session.requireSignatures(session.readRegistry());
                }
                long number = pending.isEmpty() || options.dryRun() ? 0 : change.cancelPending();
                PrintWriter out = spec.commandLine().getOut();
                if (options.json()) {
                    Json.print(out, Json.object().put("configuration", number).put("changed", number > 0));
                } else {
                    out.println(pending.map(plan -> (number > 0 ? "Cancelled: " : "Would cancel: ") + plan.describe())
                            .orElse("No membership change is pending."));
                }
            }
            return Exit.OK;
        }
    }
}
