package io.pbft.cli.admin;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.cluster.PublicKeyConverter;
import io.pbft.cli.governance.GrantOptions;
import io.pbft.cli.governance.ProposeOptions;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.admin.internal.RegistrySnapshot;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Registration;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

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
final class KeyRotateCommand implements Callable<Integer> {
    private static final Pattern NODE_NAME_PATTERN = Pattern.compile("(client|admin|replica)-([0-9]{1,5})");

    @Spec
    private CommandSpec spec;

    @Mixin
    private AdminOptions options;

    @Mixin
    private ProposeOptions proposal;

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

    @Override
    public Integer call() {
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
        String done = node + (options.dryRun() ? " would get a new key" : " has a new key");
        if (kind.equals("client") && grantOptions.isRequested(proposal)) {
            return grantOptions.apply(proposal, id -> done, (admin, grant, key) -> clientUpdate(admin, index, key));
        }
        if (spec.commandLine().getParseResult().hasMatchedOption("--signed-key")) {
            throw CliException.usage("--signed-key applies only to a client");
        }
        if (proposal.isRequested()) {
            if (kind.equals("replica") && publicKey.isPresent() && !force) {
                try (AdminSession session = options.connect()) {
                    new ReplicaKeyRotation(options.clusterDirectory(), session, index, err())
                            .requireReplicaHasKey(publicKey.get());
                }
            }
            return proposal.write(admin -> List.of(action(admin, kind, index)));
        }
        ObjectNode document = Json.object().put("id", index);
        if (kind.equals("replica")) {
            try (AdminSession session = options.connect()) {
                ReplicaKeyRotation rotation = new ReplicaKeyRotation(options.clusterDirectory(), session, index, err());
                document.put("configuration", rotation.rotate(publicKey, force, options.dryRun()));
            }
        } else {
            rotateClientOrAdmin(kind.equals("admin"), index, document);
        }
        if (options.json()) {
            Json.print(spec.commandLine().getOut(), document.put("changed", !options.dryRun()));
        } else {
            spec.commandLine().getOut().println(done);
        }
        return Exit.OK;
    }

    private Action action(AdminClient admin, String kind, int index) {
        if (kind.equals("admin")) {
            throw CliException.usage("a cluster with a charter has no administrators. Use 'pbft org rotate'");
        }
        PublicKey key = ProposeOptions.requireKey(publicKey);
        if (kind.equals("replica")) {
            return new Action.SetReplicaKey(index, key);
        }
        return clientUpdate(admin, index, key);
    }

    private Action clientUpdate(AdminClient admin, int index, PublicKey key) {
        ClientRecord before = ProposeOptions.client(admin, index).toRecord();
        // A client that predates the charter gets the proposer as its owner, but an observer stays independent.
        String owner = before.owner().isEmpty() && !before.rights().equals(Rights.OBSERVER)
                ? proposal.organization(admin, Optional.empty()).name()
                : before.owner();
        String name = before.name().replaceAll("[^A-Za-z0-9._-]", "_");
        return new Action.UpdateClient(index, before, new ClientRecord(key, name, owner, before.rights()));
    }

    private void rotateClientOrAdmin(boolean admin, int index, ObjectNode document) {
        Path directory = options.clusterDirectory().path().resolve(node);
        if (publicKey.isEmpty() && !Files.isDirectory(directory)) {
            throw CliException.usage("there is no directory " + directory + " for the new key. If " + node
                    + " is on another machine, run 'pbft key generate' there and pass the result with --public-key");
        }
        try (AdminSession session = options.connect()) {
            RegistrySnapshot now = session.readRegistry();
            Registration before = now.find(admin ? Administrators.FIRST_ID + index : index)
                    .filter(registration -> registration.active() && registration.isAdministrator() == admin)
                    .orElseThrow(() -> CliException.usage("cannot rotate the key, because " + node
                            + " does not exist or is revoked. See: pbft config --dir "
                            + options.clusterDirectory().path()));
            session.requireSignatures(now);
            if (publicKey.equals(Optional.of(before.key()))) {
                // A repeated command: the earlier attempt took effect.
                if (!options.dryRun()) {
                    session.updateClusterJson(now);
                }
                document.put("configuration", before.configuration());
                return;
            }
            publicKey.ifPresent(key -> session.requireUnusedKey(key, now));
            if (admin) {
                rotateAdministrator(session, now, before, document);
            } else {
                document.put("configuration", replaceKey(session, now, before));
            }
        }
    }

    private void rotateAdministrator(
            AdminSession session, RegistrySnapshot now, Registration before, ObjectNode document) {
        PendingPlanReview review = new PendingPlanReview(options.clusterDirectory(), keepPendingId, err());
        List<Path> otherKeys = options.keyFilesExcept(before.key());
        boolean signs = otherKeys.size() < options.keyFiles().size();
        review.beforeRotation(session.reconfiguration(err()), now, before.key(), options.dryRun());
        document.put("configuration", replaceKey(session, review.cancelled() ? session.readRegistry() : now, before));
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
        document.put("cancelledPending", review.cancelled());
    }

    /** Returns the number of the configuration that contains the node's key. */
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
        err().println("Copy " + options.clusterDirectory().configFile() + " to the machine of " + node
                + " and run 'pbft key install' there.");
        return result.number();
    }

    private Path keyFile() {
        return options.clusterDirectory().path().resolve(node).resolve("key.pem");
    }

    private PrintWriter err() {
        return spec.commandLine().getErr();
    }
}
