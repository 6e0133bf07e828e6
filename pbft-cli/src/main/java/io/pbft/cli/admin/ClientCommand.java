package io.pbft.cli.admin;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.PublicKeyConverter;
import io.pbft.cli.governance.ApprovalKeyOptions;
import io.pbft.cli.governance.GrantOptions;
import io.pbft.cli.governance.ProposeOptions;
import io.pbft.cli.support.CommandGroup;
import io.pbft.client.PbftException;
import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.internal.ClientChanges;
import io.pbft.client.admin.internal.SettingsChanges;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Grant;
import io.pbft.protocol.membership.Registration;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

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
    static final class Add implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private AdminOptions options;

        @Mixin
        private ProposeOptions proposal;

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
        public Integer call() {
            if (observer && !restrictions.orElse(Rights.ALL).equals(Rights.ALL)) {
                throw CliException.usage(
                        "--observer cannot be combined with --read-only, --prefix or --operation, because an observer "
                                + "reads the whole ledger and writes nothing");
            }
            if (consortium && (!observer || owner.isPresent() || !proposal.isRequested())) {
                throw CliException.usage(
                        "--consortium needs --observer and --propose, and cannot be combined with --org");
            }
            Rights rights = observer ? Rights.OBSERVER : restrictions.orElse(Rights.ALL);
            if (Bytes.utf8(name).size() > Registration.NAME_BYTES_MAX) {
                throw CliException.usage("--name: expected at most " + Registration.NAME_BYTES_MAX + " bytes");
            }
            long quotaBytes = StateLimitCommand.parseSize("--quota", quota);
            if (grantOptions.isRequested(proposal)) {
                return grantOptions.apply(proposal, String::valueOf, (admin, grant, key) -> addition(grant, key));
            }
            if (proposal.isRequested()) {
                return proposal.write(admin -> List.of(new Action.AddClient(
                        new ClientRecord(
                                ProposeOptions.requireKey(publicKey),
                                name,
                                consortium
                                        ? ""
                                        : proposal.organization(admin, owner).name(),
                                rights),
                        quotaBytes)));
            }
            try (AdminSession session = options.connect()) {
                ClientChanges changes = new ClientChanges(session);
                if (options.dryRun()) {
                    if (!rights.operations().isEmpty()) {
                        changes.requireOperationLimits();
                    }
                    int id = changes.checkedNextId(session.readRegistry());
                    requireNewKey(session, id);
                    print(id, 0);
                    return Exit.OK;
                }
                ClientChanges.Result added = changes.add(id -> newKey(session, id), this::discardKey, name, rights);
                if (quotaBytes > 0) {
                    setQuota(session, added.id(), quotaBytes);
                }
                session.updateClusterJson(session.readRegistry());
                print(added.id(), added.configurationNumber());
                return Exit.OK;
            }
        }

        private Action addition(Grant grant, PublicKey key) {
            Rights rights = restrictions.orElse(grant.rights());
            return new Action.AddClient(new ClientRecord(key, name, grant.organization(), rights), 0);
        }

        private void setQuota(AdminSession session, int id, long quotaBytes) {
            try {
                new SettingsChanges(session).setQuota(id, quotaBytes, false);
            } catch (AdminException | PbftException e) {
                throw CliException.failed("client " + id + " was added, but setting its quota failed: " + e.getMessage()
                        + ". Run: pbft client quota " + id + " " + quota);
            }
        }

        private void requireNewKey(AdminSession session, int id) {
            if (publicKey.isPresent()) {
                session.requireUnusedKey(publicKey.get(), session.readRegistry());
            } else if (Files.exists(options.clusterDirectory().clientDirectory(id))) {
                throw CliException.usage(
                        "cannot create " + options.clusterDirectory().clientDirectory(id) + " for the new client's key,"
                                + " because it already exists. If it is left from an interrupted attempt,"
                                + " move it away");
            }
        }

        private PublicKey newKey(AdminSession session, int id) {
            requireNewKey(session, id);
            Path clientDirectory = options.clusterDirectory().clientDirectory(id);
            try {
                return publicKey.isPresent()
                        ? publicKey.get()
                        : ClusterDirectory.createKeyDirectory(clientDirectory, new SecureRandom());
            } catch (IOException e) {
                throw CliException.usage(
                        "cannot create " + clientDirectory + " for the new client's key: " + e
                                + ". If it is left from an interrupted attempt, move it away",
                        e);
            }
        }

        private void discardKey(int id) {
            if (publicKey.isEmpty()) {
                deleteKeyDirectory(options.clusterDirectory().clientDirectory(id));
            }
        }

        private static void deleteKeyDirectory(Path createdPath) {
            try {
                Files.deleteIfExists(createdPath.resolve("key.pem"));
                Files.deleteIfExists(createdPath);
            } catch (IOException e) {
                throw CliException.usage("cannot remove " + createdPath + ", whose key is not registered: " + e, e);
            }
        }

        private void print(int id, long number) {
            if (options.json()) {
                ObjectNode document = Json.object();
                document.put("id", id);
                document.put("configuration", number);
                document.put("changed", number > 0);
                Json.print(spec.commandLine().getOut(), document);
            } else {
                spec.commandLine().getOut().println(id);
            }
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
    static final class Revoke implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private AdminOptions options;

        @Mixin
        private ProposeOptions proposal;

        @Parameters(paramLabel = "J", description = "The client's ID.")
        private int id;

        @Mixin
        private ApprovalKeyOptions approvalKey;

        @Override
        public Integer call() {
            if (proposal.isOmittedUnderCharter()) {
                return proposal.revokeOwnClient(id, approvalKey);
            }
            if (proposal.isRequested()) {
                return proposal.write(admin -> List.of(new Action.RevokeClient(
                        id, ProposeOptions.client(admin, id).owner())));
            }
            try (AdminSession session = options.connect()) {
                ClientChanges.Result result = new ClientChanges(session).revoke(id, options.dryRun());
                if (options.json()) {
                    ObjectNode document = Json.object();
                    document.put("id", id);
                    document.put("configuration", result.configurationNumber());
                    document.put("changed", result.changed());
                    Json.print(spec.commandLine().getOut(), document);
                } else {
                    spec.commandLine()
                            .getOut()
                            .println("client " + id + (options.dryRun() ? " would be revoked" : " is revoked"));
                }
                return Exit.OK;
            }
        }
    }
}
