package io.pbft.cli.governance;

import io.pbft.cli.support.RiskOptions;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.crypto.SshAgentSigner;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.support.CliException;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import picocli.CommandLine.Option;

/** Locates the approval key, which is in a file or in an ssh-agent. */
public final class ApprovalKeyOptions {
    @Option(
            names = "--agent",
            paramLabel = "SOCKET",
            description = "Sign with the approval key in the ssh-agent at this socket (default: sign with"
                    + " D/approval/key.pem).")
    private Optional<Path> agent = Optional.empty();

    boolean hasAgent() {
        return agent.isPresent();
    }

    /** Returns the agent's key, if it has only one. */
    PublicKey onlyAgentKey() {
        List<PublicKey> keys = callAgent(() -> SshAgentSigner.keys(agent.orElseThrow()));
        if (keys.size() != 1) {
            throw CliException.usage("--agent: expected one Ed25519 key in the agent, found " + keys.size()
                    + ". Add the key with ssh-add, or select one with --approval-key");
        }
        return keys.get(0);
    }

    /** Prints the review and signs. */
    Approval approve(Signable signable, OrganizationDirectory own, RiskOptions risks, PrintWriter err) {
        return approve(signable, own.approvalKeyFile(), risks, err);
    }

    Approval approve(Signable signable, Path keyFile, RiskOptions risks, PrintWriter err) {
        signable.reviewedPayload(risks, err);
        return sign(signable, keyFile);
    }

    /** Signs a document whose review the user has already confirmed. */
    Approval sign(Signable signable, Path keyFile) {
        signable.requireNoObstacle();
        byte[] payload = signable.payload().toByteArray();
        if (agent.isPresent()) {
            return callAgent(() -> signWithAgent(agent.get(), payload, signable));
        }
        if (!Files.exists(keyFile)) {
            throw CliException.usage("cannot sign, because " + keyFile
                    + " does not exist. Use --agent, or 'pbft proposal payload' for an external signer");
        }
        Signer signer = new Ed25519().signer(KeyFiles.readPrivate(keyFile));
        if (!signable.signers().contains(signer.publicKey())) {
            throw CliException.failed("cannot sign, because " + keyFile
                    + " is not a current approval key. After a rotation, use --agent or run 'pbft key install'");
        }
        return new Approval(signer.publicKey(), signer.sign(payload));
    }

    private static Approval signWithAgent(Path socket, byte[] payload, Signable signable) {
        List<PublicKey> keys = SshAgentSigner.keys(socket).stream()
                .filter(signable.signers()::contains)
                .toList();
        if (keys.size() != 1) {
            throw CliException.usage("--agent: expected one current approval key in the agent, found " + keys.size()
                    + ". List its keys with: ssh-add -L");
        }
        return new Approval(
                keys.get(0), SshAgentSigner.connect(socket, keys.get(0)).sign(payload));
    }

    private static <T> T callAgent(Supplier<T> call) {
        try {
            return call.get();
        } catch (UncheckedIOException e) {
            throw CliException.usage("--agent: " + e.getMessage(), e);
        }
    }
}
