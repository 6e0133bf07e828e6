package io.pbft.cli.governance;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.probe.MarginWarning;
import io.pbft.cli.support.CommandGroup;
import io.pbft.cli.support.RiskOptions;
import io.pbft.client.ClientConfig;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.admin.ProposalResult;
import io.pbft.crypto.Signature;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft proposal}. */
@Command(
        name = "proposal",
        description = "Review, approve and submit changes to a cluster that several organizations govern.",
        subcommands = {
            ProposalCommand.Show.class,
            ProposalCommand.Approve.class,
            ProposalCommand.Payload.class,
            ProposalCommand.Attach.class,
            ProposalCommand.Submit.class,
            ProposalStatusCommand.class
        })
public final class ProposalCommand extends CommandGroup {
    /** An offline command that reads one file and checks it against the reviewer's directory. */
    abstract static class ReviewingCommand implements Callable<Integer> {
        @Spec
        CommandSpec spec;

        @Mixin
        private ClusterDirOption dir;

        @Parameters(index = "0", paramLabel = "FILE", description = "The proposal, repair, genesis or descriptor.")
        Path file;

        @Option(
                names = "--jar",
                paramLabel = "JAR",
                description = "Check that FILE names this jar, and report risky code without running it.")
        List<Path> jars = List.of();

        @Mixin
        SuccessorOptions successor;

        OrganizationDirectory own() {
            return new OrganizationDirectory(dir.clusterDirectory());
        }

        boolean isReviewedElsewhere() {
            return false;
        }

        Signable read() {
            boolean isRepair = RepairReview.isRepair(file);
            if (!isRepair && !successor.isPresent()) {
                return Signable.decode(file, TextBlock.read(file), own(), jars);
            }
            ChangeReview.requireNoJar(jars);
            return isRepair
                    ? RepairReview.signable(file, dir.clusterDirectory(), isReviewedElsewhere())
                    : successor.read(file, own());
        }
    }

    /** A command that signs, and can ensure that the file was not exchanged after its review. */
    abstract static class SigningCommand extends ReviewingCommand {
        @Option(
                names = "--digest",
                paramLabel = "HEX",
                description = "Fail unless the proposal or genesis has this digest, from the first line of its review.")
        private Optional<String> digest = Optional.empty();

        @Mixin
        RiskOptions risks;

        @Override
        boolean isReviewedElsewhere() {
            return digest.isPresent();
        }

        Signable readReviewed() {
            // A proposer could search for two proposals with the same abbreviated digest.
            if (digest.isPresent() && !digest.get().matches("\\p{XDigit}{64}")) {
                throw CliException.usage("--digest: expected all 64 hexadecimal digits from 'pbft proposal show'");
            }
            Signable signable = read();
            if (digest.isPresent() && !signable.review().hasDigest(digest.get())) {
                throw CliException.failed("cannot sign " + file + ", because it is not the proposal or genesis with"
                        + " that digest. Review it again with 'pbft proposal show'");
            }
            return signable;
        }
    }

    @Command(
            name = "show",
            description = {
                "Describe the content that an approval of the file would sign, or the signers of approvals.",
                "Works offline, with the present values from D. To bring D up to date, run 'pbft"
                        + " config'. Text around the file's block is not signed, and is ignored."
            },
            footer = {"Example:", "  pbft proposal show --dir D change.proposal"})
    static final class Show extends ReviewingCommand {
        @Parameters(
                index = "1..*",
                paramLabel = "APPROVAL",
                description =
                        "Files with approvals of FILE to verify. An approval in place of FILE is shown unverified.")
        private @Nullable List<Path> approvalFiles;

        @Option(
                names = "--trial",
                paramLabel = "REPORT",
                description = "List the indexes and faults from your own run of 'pbft service try --json'.")
        private Optional<Path> trial = Optional.empty();

        @Override
        public Integer call() {
            PrintWriter out = spec.commandLine().getOut();
            if (approvalFiles == null && !successor.isPresent() && !RepairReview.isRepair(file)) {
                // A pipe can be read only once.
                List<TextBlock> blocks = TextBlock.readAll(file);
                if (blocks.get(0).kind() == TextBlock.Kind.APPROVAL) {
                    ApprovalReview.printUnverified(file, blocks, own(), out);
                } else {
                    Signable.decode(file, TextBlock.only(file, blocks), own(), jars)
                            .review()
                            .addTrial(trial)
                            .print(out);
                }
                return Exit.OK;
            }
            Signable signable = read();
            signable.review().addTrial(trial).print(out);
            if (approvalFiles != null) {
                ApprovalReview.printVerified(approvalFiles, file, signable, out);
            }
            return Exit.OK;
        }
    }

    @Command(
            name = "approve",
            description = {
                "Sign a proposal or repair with the approval key, and print the approval.",
                "Works offline, and repeats the description on standard error. Read it first with 'pbft"
                        + " proposal show', because an approval cannot be withdrawn."
            },
            footer = {"Example:", "  pbft proposal approve --dir D change.proposal > acme.approval"})
    static class Approve extends SigningCommand {
        @Mixin
        private ApprovalKeyOptions key;

        @Option(
                names = "--admin",
                paramLabel = "FILE",
                description = "Sign a repair of a cluster without a charter with this administrator's key (default:"
                        + " D/admin-0/key.pem).")
        private Optional<Path> adminKey = Optional.empty();

        @Override
        public Integer call() {
            Signable signable = readReviewed();
            boolean isAdministered = !signable.charter().exists() && RepairReview.isRepair(file);
            Path keyFile = isAdministered
                    ? adminKey.orElse(own().directory().adminDirectory(0).resolve(ClientConfig.KEY_FILE))
                    : own().approvalKeyFile();
            Approval approval =
                    key.approve(signable, keyFile, risks, spec.commandLine().getErr());
            signable.result().apply(approval).print(spec);
            return Exit.OK;
        }
    }

    @Command(
            name = "payload",
            description = {
                "Write the bytes that an external signer, such as a hardware module, must sign with plain Ed25519.",
                "Works offline, and prints the description. Continue with 'pbft proposal attach'."
            },
            footer = {"Example:", "  pbft proposal payload --dir D change.proposal change.payload"})
    static final class Payload extends SigningCommand {
        @Parameters(index = "1", paramLabel = "PAYLOAD", description = "The new file for the bytes.")
        private Path payloadFile;

        @Override
        public Integer call() {
            Signable signable = readReviewed();
            byte[] payload = signable.reviewedPayload(risks, spec.commandLine().getOut());
            TextBlock.writeNew(payloadFile, payload);
            return Exit.OK;
        }
    }

    @Command(
            name = "attach",
            description = "Verify an external signer's signature, and print the approval or the signed descriptor.",
            footer = {"Example:", "  pbft proposal attach --dir D change change.sig > acme.approval"})
    static final class Attach extends SigningCommand {
        @Parameters(
                index = "1",
                paramLabel = "SIGNATURE",
                description = "The file with the signature, raw or in Base64.")
        private Path signatureFile;

        @Override
        public Integer call() {
            Signature signature = Documents.signature(signatureFile);
            Signable signable = readReviewed();
            signable.reviewedPayload(risks, spec.commandLine().getErr());
            signable.result().apply(signable.approvalWith(signature)).print(spec);
            return Exit.OK;
        }
    }

    @Command(
            name = "submit",
            description = {
                "Submit a proposal with its approvals. Any organization may do this.",
                "Waits until the change is active, unless it adds replicas. Prints the IDs of new clients."
            },
            footer = {"Example:", "  pbft proposal submit --dir D change.proposal *.approval"})
    static final class Submit implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private ClusterDirOption dir;

        @Parameters(index = "0", paramLabel = "PROPOSAL", description = "The proposal.")
        private Path file;

        @Parameters(
                index = "1..*",
                arity = "1..*",
                paramLabel = "APPROVAL",
                description = "Files with one or more approvals each.")
        private List<Path> approvalFiles;

        @Option(names = "--json", description = "Print one JSON document.")
        private boolean json;

        @Mixin
        private RiskOptions risks;

        @Override
        public Integer call() {
            if (RepairReview.isRepair(file)) {
                throw CliException.usage("cannot submit " + file + ", because it is a repair. Each operator hands"
                        + " it to their replica with 'pbft repair apply'");
            }
            Proposal proposal = TextBlock.read(file, TextBlock.Kind.PROPOSAL, Proposal::decode);
            List<Approval> approvals = Documents.approvals(approvalFiles, file, proposal.signingPayload());
            OrganizationDirectory own = new OrganizationDirectory(dir.clusterDirectory());
            try (AdminClient admin = own.connect()) {
                ClusterConfig cluster = admin.activeEra();
                ChangeReview.confirmSubmission(admin.connection(), proposal, risks);
                if (proposal.kind() == Action.Kind.ERA) {
                    MarginWarning.print(
                            cluster, own.probe(cluster), spec.commandLine().getErr());
                }
                Optional<Proposal> cancelled = AwaitedProposal.cancelledBy(admin, proposal);
                // The client would repeat the same review.
                ProposalResult result = admin.acceptingRisks().submit(proposal, approvals);
                if (proposal.kind() == Action.Kind.ERA) {
                    new AwaitedProposal(dir.clusterDirectory())
                            .set(result.pending() ? Optional.of(proposal) : cancelled);
                }
                if (!result.pending()) {
                    dir.clusterDirectory().saveIfLaterEra(admin.activeEra());
                }
                print(result);
            }
            return Exit.OK;
        }

        private void print(ProposalResult result) {
            PrintWriter out = spec.commandLine().getOut();
            if (json) {
                ObjectNode document = Json.object().put("pending", result.pending());
                result.addedClients().forEach(document.putArray("addedClients")::add);
                Json.print(out, document);
            } else {
                out.println(
                        result.pending()
                                ? "The proposal is accepted. If it adds replicas, their owners run 'pbft org"
                                        + " join' and start them. If it replaces your operator key, run 'pbft"
                                        + " key install"
                                        + " operator'."
                                : "The proposal has taken effect.");
                result.addedClients().forEach(id -> out.println("The new client is client-" + id + "."));
            }
        }
    }
}
