package io.pbft.cli.governance;

import io.pbft.cli.cluster.UnassignedKeyStore;
import io.pbft.cli.support.CommandResult;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.admin.internal.AdminConnection;
import io.pbft.client.admin.internal.Outcome;
import io.pbft.client.admin.internal.Proposals;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.support.CliException;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.IntSupplier;

/**
 * Submits a proposal with the approval of the organization that runs the command. That approval suffices to revoke one of its
 * clients, and to add a client or rotate its key under its grant.
 */
public final class OwnerAuthority extends Authority {
    private final ApprovalKeyOptions approvalKey;
    private final AdminClient admin;
    private Optional<Bytes> generatedKey = Optional.empty();

    public OwnerAuthority(ProposeOptions options, ApprovalKeyOptions approvalKey) {
        super(options);
        this.approvalKey = approvalKey;
        this.admin = options.own().connect();
    }

    @Override
    public AdminConnection connection() {
        return admin.connection();
    }

    /** Generates a client's key. Only {@link #commit} stores it, so a refused change leaves no file. */
    SignedKey generateKey(String organization) {
        generatedKey = Optional.of(Ed25519.newPrivateKey(new SecureRandom()));
        return SignedKey.of(generatedKey.get(), cluster().clusterId(), organization);
    }

    @Override
    protected Optional<Proposal> toProposal(List<Action> actions) {
        if (actions.getLast() instanceof Action.RevokeClient revoke
                && !revoke.owner().equals(owner(Optional.empty()))) {
            throw ProposeOptions.missingOption();
        }
        return Optional.of(admin.propose(actions, options.validity()));
    }

    @Override
    protected CommandResult commit(
            List<Action> actions, Optional<Proposal> reviewed, Function<Outcome, CommandResult> report) {
        Action change = actions.getLast();
        int expectedId = change instanceof Action.UpdateClient update
                ? update.id()
                : admin.clients().size();
        if (generatedKey.isPresent()) {
            requireDirectory(expectedId, change instanceof Action.UpdateClient);
        }
        if (options.isSet("--dry-run")
                || (change instanceof Action.RevokeClient revoke
                        && !client(revoke.id()).active())) {
            return report.apply(Outcome.of(false).withClient(expectedId));
        }
        Proposal proposal = reviewed.orElseThrow();
        Signable signable = Signable.of(proposal, cluster(), options.own(), List.of());
        Approval approval = approvalKey.sign(signable, options.own().approvalKeyFile());
        IntSupplier submission = () -> new Proposals(connection())
                .submit(proposal, List.of(approval)).addedClients().stream()
                        .findFirst()
                        .orElse(expectedId);
        int id = generatedKey
                .map(key -> submitWithKey(key, expectedId, submission))
                .orElseGet(submission::getAsInt);
        return report.apply(Outcome.of(true).withClient(id));
    }

    private void requireDirectory(int id, boolean isRotation) {
        Path target = options.own().directory().clientDirectory(id);
        if (Files.exists(target) != isRotation) {
            throw CliException.usage("cannot store the new key, because " + target
                    + (isRotation ? " does not exist" : " already exists")
                    + ". Run 'pbft key generate --client-of' on the client's machine, and use --signed-key");
        }
    }

    /** Stores the key before the submission, and retains it after a failure, because the cluster may have registered it. */
    private int submitWithKey(Bytes privateKey, int expectedId, IntSupplier submission) {
        UnassignedKeyStore keys =
                new UnassignedKeyStore(options.own().directory().path());
        PublicKey key = new Ed25519().signer(privateKey).publicKey();
        try {
            keys.storeForClient(privateKey, options.own().directory().clientDirectory(expectedId));
            int id = submission.getAsInt();
            keys.install(key, options.own().directory().clientDirectory(id));
            return id;
        } catch (IOException e) {
            throw CliException.usage("cannot store the client's key: " + Phrases.describeFileError(e), e);
        } finally {
            if (keys.contains(key)) {
                options.err()
                        .println("The new key remains in " + keys.file(key)
                                + ". If 'pbft config' lists it, run: pbft key install client-J");
            }
        }
    }

    @Override
    public void close() {
        admin.close();
    }
}
