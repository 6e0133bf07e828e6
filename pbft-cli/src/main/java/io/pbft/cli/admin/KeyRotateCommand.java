package io.pbft.cli.admin;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.KeyReplacement;
import io.pbft.cli.cluster.PublicKeyConverter;
import io.pbft.cli.governance.Authority;
import io.pbft.cli.governance.GrantOptions;
import io.pbft.cli.support.CommandResult;
import io.pbft.client.admin.internal.Outcome;
import io.pbft.client.admin.internal.RegistrySnapshot;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Registration;
import io.pbft.support.CliException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code pbft key rotate}. */
@Command(
        name = "rotate",
        description = {
            "Replace the key of a client, an administrator or a replica.",
            "Requests signed with the old key are rejected from then on. Restart a client with its new key; a replica"
                    + " switches by itself.",
            "Rotating an administrator's key cancels a pending membership change that the old key signed."
        },
        footer = {
            "Examples:",
            "  pbft key rotate --dir D admin-0",
            "  pbft key rotate --dir D client-3 --public-key KEY",
            "  pbft key rotate --dir D replica-2 --public-key KEY",
            "  pbft key rotate --dir D replica-2      if the replica runs from D"
        })
final class KeyRotateCommand extends AdminCommand {
    private static final Pattern NODE_NAME_PATTERN = Pattern.compile("(client|admin|replica)-([0-9]{1,5})");

    @Mixin
    private GrantOptions grantOptions;

    @Parameters(paramLabel = "NODE", description = "client-J, admin-J or replica-I.")
    private String node;

    @Option(
            names = "--public-key",
            paramLabel = "KEY",
            converter = PublicKeyConverter.class,
            description = AdminOptions.PUBLIC_KEY_HELP)
    private Optional<PublicKey> publicKey = Optional.empty();

    @Option(
            names = "--keep-pending",
            paramLabel = "ID",
            description = "Sign the pending membership change with the administrator's new key instead of cancelling"
                    + " it. Review it first with 'pbft config', which prints its ID.")
    private Optional<String> keepPendingId = Optional.empty();

    @Option(
            names = "--force",
            description = "Rotate a replica's key even if the replica does not confirm that it has the new private"
                    + " key. Without that key, the replica stops.")
    private boolean force;

    /** A client's next key that this command has prepared, and must install after the change. */
    private Optional<KeyReplacement> preparedKey = Optional.empty();

    @Override
    Authority withoutVote() {
        return node.startsWith("client-") ? grantOptions.ownApproval(proposal) : super.withoutVote();
    }

    @Override
    protected CommandResult run() {
        Matcher name = NODE_NAME_PATTERN.matcher(node);
        if (!name.matches()) {
            throw CliException.usage("expected client-J, admin-J or replica-I, found \"" + node + "\"");
        }
        String kind = name.group(1);
        int index = Integer.parseInt(name.group(2));
        if (keepPendingId.isPresent() && (!kind.equals("admin") || publicKey.isPresent())) {
            throw CliException.usage("--keep-pending applies only to an administrator whose new key is generated here");
        }
        if (force && !kind.equals("replica")) {
            throw CliException.usage("--force applies only to a replica");
        }
        if (spec.commandLine().getParseResult().hasMatchedOption("--signed-key") && !kind.equals("client")) {
            throw CliException.usage("--signed-key applies only to a client");
        }
        return switch (kind) {
            case "client" -> rotateClient(index);
            case "replica" -> rotateReplica(index);
            default -> rotateAdministrator(index);
        };
    }

    private CommandResult rotateReplica(int id) {
        NextReplicaKey next = new NextReplicaKey(options.clusterDirectory(), authority(), id, force);
        PublicKey key = authority().nextKey(publicKey, () -> next.prepare(options.dryRun()));
        boolean isRepeated = next.isActive(key);
        if (force || isRepeated || (publicKey.isEmpty() && options.dryRun())) {
            proposal.risks().ignoreReplicas();
        } else {
            next.requireReported(key, publicKey.isEmpty());
        }
        return authority()
                .submit(
                        List.of(new Action.SetReplicaKey(id, key)),
                        outcome -> results().keyRotated(node, id, outcome));
    }

    private CommandResult rotateClient(int id) {
        Registration client = authority().client(id);
        List<Action> actions = grantOptions.actions(
                authority(),
                () -> authority().nextKey(publicKey, () -> prepareClientKey(client)),
                (key, _) -> clientUpdate(id, ClientRecord.of(client), key));
        return authority().submit(actions, outcome -> {
            preparedKey.ifPresent(KeyReplacement::complete);
            if (publicKey.isPresent() && outcome.changed()) {
                printInstallation();
            }
            return results().keyRotated(node, id, outcome);
        });
    }

    private PublicKey prepareClientKey(Registration client) {
        requireDirectory();
        // The submission rejects a revoked client, which must not get a key file.
        if (options.dryRun() || !client.active()) {
            return ClusterDirectory.placeholderKey();
        }
        KeyReplacement replacement = KeyReplacement.of(keyFile());
        replacement.requireNoNewClientPassphrase();
        preparedKey = Optional.of(replacement);
        return replacement.prepare();
    }

    private Action clientUpdate(int id, ClientRecord before, PublicKey key) {
        // A client that predates the charter gets the proposer as its owner, but an observer stays independent.
        String owner = before.owner().isEmpty() && !before.rights().equals(Rights.OBSERVER)
                ? authority().owner(Optional.empty())
                : before.owner();
        String name = before.name().replaceAll("[^A-Za-z0-9._-]", "_");
        return new Action.UpdateClient(id, before, new ClientRecord(key, name, owner, before.rights()));
    }

    private void requireDirectory() {
        Path directory = options.clusterDirectory().path().resolve(node);
        if (publicKey.isEmpty() && !Files.isDirectory(directory)) {
            throw CliException.usage("there is no directory " + directory + " for the new key. If " + node
                    + " is on another machine, run 'pbft key generate' there and pass the result with --public-key");
        }
    }

    /** No action describes this change, because a cluster with a charter has no administrators. */
    private CommandResult rotateAdministrator(int index) {
        if (proposal.hasCharter() || !(authority().connection() instanceof AdminSession session)) {
            throw CliException.usage("a cluster with a charter has no administrators. Use 'pbft org rotate'");
        }
        requireDirectory();
        RegistrySnapshot now = session.readRegistry();
        Registration before = now.find(Administrators.FIRST_ID + index)
                .filter(registration -> registration.active() && registration.isAdministrator())
                .orElseThrow(() -> CliException.usage("cannot rotate the key, because " + node
                        + " does not exist or is revoked. See: pbft config --dir "
                        + options.clusterDirectory().path()));
        session.requireSignatures(now);
        if (publicKey.equals(Optional.of(before.key()))) {
            // An earlier attempt has taken effect.
            if (!options.dryRun()) {
                session.updateClusterJson(now);
            }
            return results().keyRotated(node, index, Outcome.of(false, before.configuration()));
        }
        publicKey.ifPresent(key -> session.requireUnusedKey(key, now));
        PendingPlanReview review = new PendingPlanReview(options.clusterDirectory(), keepPendingId, err());
        List<Path> otherKeys = options.keyFilesExcept(before.key());
        boolean signs = otherKeys.size() < options.keyFiles().size();
        review.beforeRotation(session.reconfiguration(err()), now, before.key(), options.dryRun());
        long number = replaceKey(session, review.cancelled() ? session.readRegistry() : now, before);
        if (!options.dryRun()) {
            if (!signs) {
                review.afterRotation(otherKeys);
            } else if (publicKey.isEmpty()) {
                review.afterRotation(
                        Stream.concat(Stream.of(keyFile()), otherKeys.stream()).toList());
            } else {
                review.afterRemoteRotation();
            }
            err().println("If the old key may have been stolen, check the replicas, clients and pending change that"
                    + " 'pbft config' lists. Completed changes are not undone.");
        }
        CommandResult result = results().keyRotated(node, index, Outcome.of(!options.dryRun(), number));
        result.json().put("cancelledPending", review.cancelled());
        return result;
    }

    /** Returns the number of the configuration that contains the administrator's key. */
    private long replaceKey(AdminSession session, RegistrySnapshot now, Registration before) {
        if (options.dryRun()) {
            return before.configuration();
        }
        if (publicKey.isEmpty()) {
            return new KeyRotation(keyFile(), options::connect).rotate(session, now, before);
        }
        Registration next = new Registration(
                before.id(), publicKey.get(), before.name(), before.rights(), true, before.configuration());
        AdminResult.ChangeResult result = session.submitRegistration(next);
        if (result.verdict() != AdminResult.Verdict.DONE) {
            throw session.rejectionException(result.verdict(), now);
        }
        boolean isRetired = session.hasRotatedOwnKey();
        session.updateClusterJson(isRetired ? now.withRegistration(result.number(), next) : session.readRegistry());
        if (isRetired && !now.directlyPrecedes(result.number())) {
            err().println("Note: cluster.json may lack a concurrent change, which the retired key cannot read."
                    + " Before a replica gets that file, the holder of the new key must repeat this command.");
        }
        printInstallation();
        return result.number();
    }

    private void printInstallation() {
        err().println("Copy " + options.clusterDirectory().configFile() + " to the machine of " + node
                + " and run 'pbft key install' there.");
    }

    private Path keyFile() {
        return options.clusterDirectory().path().resolve(node).resolve("key.pem");
    }

    private PrintWriter err() {
        return spec.commandLine().getErr();
    }
}
