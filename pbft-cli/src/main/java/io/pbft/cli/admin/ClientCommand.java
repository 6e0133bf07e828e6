package io.pbft.cli.admin;

import io.pbft.cli.cluster.PublicKeyConverter;
import io.pbft.cli.governance.ApprovalKeyOptions;
import io.pbft.cli.governance.Authority;
import io.pbft.cli.governance.GrantOptions;
import io.pbft.cli.governance.OwnerAuthority;
import io.pbft.cli.governance.ProposeOptions;
import io.pbft.cli.support.CommandGroup;
import io.pbft.cli.support.CommandResult;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.membership.Registration;
import io.pbft.support.CliException;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code pbft client}: adds and revokes clients while the cluster runs. */
@Command(
        name = "client",
        description = "Add or revoke clients of a running cluster, or set quotas and grants.",
        subcommands = {
            ClientCommand.Add.class,
            ClientGrantCommand.class,
            ClientQuotaCommand.class,
            ClientCommand.Revoke.class
        })
public final class ClientCommand extends CommandGroup {
    /** {@code pbft client add}. */
    @Command(
            name = "add",
            description = {
                "Register a new client and print its ID, J. The client is served immediately.",
                "With --public-key, copy D/cluster.json to the client's machine and run 'pbft key install' there."
                        + " Otherwise, the client needs D/cluster.json and the private key in D/client-J.",
                "Under a charter, a client within your organization's grant needs no --propose, and gets the grant's"
                        + " permissions by default."
            },
            footer = {
                "Examples:",
                "  pbft client add --dir D --name billing --public-key KEY",
                "  pbft client add --dir D --read-only --prefix public/ --prefix shared/",
                "  pbft client add --dir D --operation certs/Revoke"
            })
    static final class Add extends AdminCommand {
        @Mixin
        private GrantOptions grantOptions;

        @Option(
                names = "--name",
                paramLabel = "N",
                defaultValue = "",
                description = "A label for the client, shown by 'pbft config'.")
        private String name;

        @Mixin
        private RightsOptions restrictions;

        @Option(
                names = "--observer",
                description = "Allow the client to copy the ledger, which reveals every operation of every client. "
                        + "It gets no other rights.")
        private boolean observer;

        @Option(
                names = "--consortium",
                description = "Give the observer no owner, so that only the threshold of organizations can revoke it.")
        private boolean consortium;

        @Option(
                names = "--quota",
                paramLabel = "SIZE",
                description = "Limit how much the client may grow the state, for example 10GiB (default: none).")
        private String quota = "none";

        @Option(
                names = "--public-key",
                paramLabel = "KEY",
                converter = PublicKeyConverter.class,
                description = AdminOptions.PUBLIC_KEY_HELP)
        private Optional<PublicKey> publicKey = Optional.empty();

        @Option(names = "--org", paramLabel = "NAME", description = ProposeOptions.OWNER_HELP)
        private Optional<String> owner = Optional.empty();

        @Override
        Authority withoutVote() {
            return grantOptions.ownApproval(proposal);
        }

        @Override
        protected CommandResult run() {
            if (observer && !restrictions.orElse(Rights.ALL).equals(Rights.ALL)) {
                throw CliException.usage(
                        "--observer cannot be combined with --read-only, --prefix or --operation, because an observer "
                                + "reads the whole ledger and writes nothing");
            }
            if (consortium
                    && (!observer
                            || owner.isPresent()
                            || !authority().cluster().charter().exists())) {
                throw CliException.usage(
                        "--consortium needs --observer and --propose, and cannot be combined with --org");
            }
            if (Bytes.utf8(name).size() > Registration.NAME_BYTES_MAX) {
                throw CliException.usage("--name: expected at most " + Registration.NAME_BYTES_MAX + " bytes");
            }
            Rights requested = observer ? Rights.OBSERVER : restrictions.orElse(Rights.ALL);
            long quotaBytes = StateLimitCommand.parseSize("--quota", quota);
            List<Action> actions =
                    grantOptions.actions(authority(), () -> authority().newKey(publicKey), (key, defaults) -> {
                        Rights rights = defaults.equals(Rights.ALL) ? requested : restrictions.orElse(defaults);
                        String organization = consortium ? "" : authority().owner(owner);
                        return authority()
                                .withText(
                                        name,
                                        text -> new Action.AddClient(
                                                new ClientRecord(key, text, organization, rights), quotaBytes));
                    });
            return authority().submit(actions, results()::clientAdded);
        }
    }

    /** {@code pbft client revoke}. */
    @Command(
            name = "revoke",
            description = {
                "Revoke a client's access.",
                "Replicas close the client's connections and execute no further requests from it.",
                "Its timers are cancelled, and its ID is never reused.",
                "Under a charter, an organization revokes its own client with its approval key, and needs no --propose."
            })
    static final class Revoke extends AdminCommand {
        @Parameters(paramLabel = "J", description = "The client's ID.")
        private int id;

        @Mixin
        private ApprovalKeyOptions approvalKey;

        @Override
        Authority withoutVote() {
            return new OwnerAuthority(proposal, approvalKey);
        }

        @Override
        protected CommandResult run() {
            String owner = authority().client(id).owner();
            return authority()
                    .submit(
                            List.of(new Action.RevokeClient(id, owner)),
                            outcome -> results().clientRevoked(id, outcome));
        }
    }
}
