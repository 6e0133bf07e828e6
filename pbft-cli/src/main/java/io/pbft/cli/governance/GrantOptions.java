package io.pbft.cli.governance;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.UnassignedKeyStore;
import io.pbft.client.admin.AdminClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Grant;
import io.pbft.protocol.governance.GrantStatus;
import io.pbft.protocol.governance.Proposal;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Lets a command add a client or rotate its key under the grant of the organization that runs it. */
public final class GrantOptions {
    /** Builds the addition or update that registers a key. */
    public interface ClientChange {
        Action build(AdminClient admin, Grant grant, PublicKey key);
    }

    @Spec(Spec.Target.MIXEE)
    private CommandSpec spec;

    @Option(
            names = "--signed-key",
            paramLabel = "FILE",
            description = "Register the key from 'pbft key generate --client-of' under your organization's grant, which"
                    + " needs only your own approval (default without --propose: generate the key in D).")
    private Optional<Path> signedKeyFile = Optional.empty();

    @Mixin
    private ApprovalKeyOptions approvalKey;

    /** Returns whether the command must call {@link #apply}. */
    public boolean isRequested(ProposeOptions proposal) {
        if (signedKeyFile.isEmpty() && !proposal.isOmittedUnderCharter()) {
            return false;
        }
        for (String option : List.of("--public-key", "--quota", "--observer", "--org")) {
            if (spec.commandLine().getParseResult().hasMatchedOption(option)) {
                throw needsVote(
                        "a grant does not allow " + option + " (it takes --signed-key, and has one shared quota)");
            }
        }
        return true;
    }

    private static CliException needsVote(String reason) {
        return CliException.usage(
                reason + ", so " + ProposeOptions.missingOption().getMessage());
    }

    /** Makes the change and prints the text for the client's ID, or writes a proposal for an approval key that is offline. */
    public int apply(ProposeOptions proposal, Function<Integer, String> text, ClientChange change) {
        Optional<SignedKey> supplied = signedKeyFile.map(SignedKey::read);
        if (!proposal.isOmittedUnderCharter()) {
            return proposal.write(admin -> actions(admin, ownGrant(admin, proposal), supplied.orElseThrow(), change));
        }
        Path operatorKey = proposal.own().directory().operatorKeyFile();
        if (Files.notExists(operatorKey)) {
            throw needsVote("a grant needs the operator key " + operatorKey + ", which does not exist");
        }
        try (AdminClient admin = proposal.own().connect()) {
            Grant grant = ownGrant(admin, proposal);
            Optional<List<Action>> actions = supplied.map(key -> actions(admin, grant, key, change));
            int id = actions.isPresent()
                    ? submit(admin, actions.get(), approve(admin, proposal, actions.get()))
                    : submitWithNewKey(admin, proposal, grant, change);
            if (proposal.isSet("--json")) {
                Json.print(
                        spec.commandLine().getOut(),
                        Json.object().put("id", id).put("changed", !proposal.isSet("--dry-run")));
            } else {
                spec.commandLine().getOut().println(text.apply(id));
            }
            return Exit.OK;
        } catch (IOException e) {
            throw CliException.usage("cannot store the client's key: " + Phrases.describeFileError(e), e);
        }
    }

    private static Grant ownGrant(AdminClient admin, ProposeOptions proposal) {
        String name = proposal.organization(admin, Optional.empty()).name();
        return admin.grants().stream()
                .map(GrantStatus::grant)
                .filter(grant -> grant.organization().equals(name))
                .findFirst()
                .orElseThrow(() -> needsVote(name + " has no grant (see 'pbft client grant')"));
    }

    private static List<Action> actions(AdminClient admin, Grant grant, SignedKey key, ClientChange change) {
        try {
            return List.of(
                    new Action.UseGrant(grant.organization(), key.proof()), change.build(admin, grant, key.key()));
        } catch (IllegalArgumentException e) {
            throw CliException.usage("cannot make this change: " + e.getMessage(), e);
        }
    }

    /** Stores the key before it is submitted, and retains it unless the cluster has certainly not registered it. */
    private int submitWithNewKey(AdminClient admin, ProposeOptions proposal, Grant grant, ClientChange change)
            throws IOException {
        ClusterDirectory directory = proposal.own().directory();
        UnassignedKeyStore keys = new UnassignedKeyStore(directory.path());
        Bytes privateKey = Ed25519.newPrivateKey(new SecureRandom());
        SignedKey signed = SignedKey.of(privateKey, admin.config().clusterId(), grant.organization());
        PublicKey key = signed.key();
        boolean mayBeRegistered = false;
        try {
            List<Action> actions = actions(admin, grant, signed, change);
            Path target = directory.clientDirectory(expectedId(admin, actions));
            boolean isRotation = actions.get(1) instanceof Action.UpdateClient;
            if (Files.exists(target) != isRotation) {
                throw CliException.usage("cannot store the new key, because " + target
                        + (isRotation ? " does not exist" : " already exists")
                        + ". Run 'pbft key generate --client-of' on the client's machine, and use --signed-key");
            }
            keys.storeForClient(privateKey, target);
            Optional<Proposal.Approved> approved = approve(admin, proposal, actions);
            mayBeRegistered = approved.isPresent();
            int id = submit(admin, actions, approved);
            if (mayBeRegistered) {
                keys.install(key, directory.clientDirectory(id));
            }
            return id;
        } finally {
            if (!mayBeRegistered) {
                Files.deleteIfExists(keys.file(key));
            } else if (keys.contains(key)) {
                spec.commandLine()
                        .getErr()
                        .println("The new key remains in " + keys.file(key)
                                + ". If 'pbft config' lists it, run: pbft key install client-J");
            }
        }
    }

    /** Checks the change, and signs it unless this is a dry run. */
    private Optional<Proposal.Approved> approve(AdminClient admin, ProposeOptions options, List<Action> actions) {
        Proposal proposal = options.propose(admin, connected -> actions);
        if (options.isSet("--dry-run")) {
            return Optional.empty();
        }
        Signable signable = ChangeReview.signable(admin.connection(), options.own(), proposal);
        return Optional.of(new Proposal.Approved(
                proposal,
                List.of(approvalKey.approve(
                        signable,
                        options.own(),
                        options.risks(),
                        spec.commandLine().getErr()))));
    }

    private static int submit(AdminClient admin, List<Action> actions, Optional<Proposal.Approved> approved) {
        return approved.flatMap(it -> admin.submit(it.proposal(), it.approvals()).addedClients().stream()
                        .findFirst())
                .orElseGet(() -> expectedId(admin, actions));
    }

    private static int expectedId(AdminClient admin, List<Action> actions) {
        return actions.get(1) instanceof Action.UpdateClient update
                ? update.id()
                : admin.clients().size();
    }
}
