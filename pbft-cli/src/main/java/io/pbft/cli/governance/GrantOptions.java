package io.pbft.cli.governance;

import io.pbft.client.admin.internal.GrantQueries;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Grant;
import io.pbft.protocol.governance.GrantStatus;
import io.pbft.support.CliException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Lets a command add a client or rotate its key under the grant of the organization that runs it. */
public final class GrantOptions {
    /** Builds the addition or update that registers a key. */
    public interface ClientChange {
        /** @param defaults the permissions of a new client for which the user has set no restrictions */
        Action build(PublicKey key, Rights defaults);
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

    /** Returns the authority that needs only the approval of the organization that runs the command. */
    public Authority ownApproval(ProposeOptions options) {
        rejectOtherOptions();
        Path operatorKey = options.own().directory().operatorKeyFile();
        if (Files.notExists(operatorKey)) {
            throw needsVote("a grant needs the operator key " + operatorKey + ", which does not exist");
        }
        return new OwnerAuthority(options, approvalKey);
    }

    /** Returns the actions that register a client's key. They use the grant if the key is signed or no vote will follow. */
    public List<Action> actions(Authority authority, Supplier<PublicKey> unsignedKey, ClientChange change) {
        if (signedKeyFile.isEmpty() && !(authority instanceof OwnerAuthority)) {
            return List.of(change.build(unsignedKey.get(), Rights.ALL));
        }
        rejectOtherOptions();
        Optional<SignedKey> supplied = signedKeyFile.map(SignedKey::read);
        if (!authority.cluster().charter().exists()) {
            throw CliException.usage("--signed-key applies only in a cluster with a charter. Use --public-key");
        }
        String name = authority.owner(Optional.empty());
        Grant grant = new GrantQueries(authority.connection())
                .list().stream()
                        .map(GrantStatus::grant)
                        .filter(each -> each.organization().equals(name))
                        .findFirst()
                        .orElseThrow(() -> needsVote(name + " has no grant (see 'pbft client grant')"));
        SignedKey key = supplied.orElseGet(() -> ((OwnerAuthority) authority).generateKey(name));
        return List.of(new Action.UseGrant(name, key.proof()), change.build(key.key(), grant.rights()));
    }

    private void rejectOtherOptions() {
        for (String option : List.of("--public-key", "--quota", "--observer", "--org")) {
            if (spec.commandLine().getParseResult().hasMatchedOption(option)) {
                throw needsVote(
                        "a grant does not allow " + option + " (it takes --signed-key, and has one shared quota)");
            }
        }
    }

    private static CliException needsVote(String reason) {
        return CliException.usage(
                reason + ", so " + ProposeOptions.missingOption().getMessage());
    }
}
