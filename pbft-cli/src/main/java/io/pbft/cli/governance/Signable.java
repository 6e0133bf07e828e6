package io.pbft.cli.governance;

import io.pbft.cli.support.RiskOptions;
import io.pbft.client.admin.internal.review.AsciiText;
import io.pbft.client.admin.internal.review.ClusterSnapshot;
import io.pbft.client.admin.internal.review.Review;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.ParameterValues;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.wire.Addresses;
import io.pbft.support.CliException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * A descriptor, genesis or proposal, in the form in which a person reviews it and an approval key signs it.
 *
 * @param payload the bytes to sign. They and the review are derived from the same decoded value
 * @param charter names the owners of approval keys
 * @param signers the keys whose signatures count
 * @param obstacle the reason why it must not be signed now, if there is one
 * @param result creates the file that carries a signature
 */
record Signable(
        ReviewText review,
        Bytes payload,
        Charter charter,
        List<PublicKey> signers,
        Optional<String> obstacle,
        Function<Approval, TextBlock> result) {

    /** Decodes a block of any of the three kinds, and checks it against the reviewer's directory and copies of its jars. */
    static Signable decode(Path file, TextBlock block, OrganizationDirectory own, List<Path> jars) {
        return switch (block.kind()) {
            case DESCRIPTOR -> {
                ChangeReview.requireNoJar(jars);
                Descriptor descriptor = block.decode(file, TextBlock.Kind.DESCRIPTOR, Descriptor.Signed::decode)
                        .descriptor();
                boolean isOwn = own.findDescriptor().equals(Optional.of(descriptor));
                yield of(descriptor, isOwn ? Optional.empty() : Optional.of("it differs from " + own.descriptorFile()));
            }
            case GENESIS -> of(Documents.genesis(file, block), own, jars);
            case PROPOSAL, APPROVAL ->
                of(
                        block.decode(file, TextBlock.Kind.PROPOSAL, Proposal::decode),
                        own.directory().readNewestConfig(),
                        own,
                        jars);
        };
    }

    static Signable of(Descriptor descriptor, Optional<String> obstacle) {
        ReviewText text = new ReviewText();
        text.line("Descriptor of " + descriptor.name());
        text.value("approval key", descriptor.approvalKey());
        text.value("operator key", descriptor.operatorKey());
        descriptor
                .replicas()
                .forEach(replica -> text.value(
                        "replica", Addresses.format(replica.host(), replica.port()) + " with key " + replica.key()));

        return new Signable(
                text,
                Bytes.wrap(descriptor.signingPayload()),
                Charter.NONE,
                List.of(descriptor.approvalKey()),
                obstacle,
                approval -> new TextBlock(
                        TextBlock.Kind.DESCRIPTOR, new Descriptor.Signed(descriptor, approval.signature()).encode()));
    }

    static Signable of(ClusterConfig genesis, OrganizationDirectory own, List<Path> jars) {
        Optional<String> unverified =
                genesis.era().predecessor().map(old -> "its initial state is unverified. " + SuccessorOptions.ADVICE);
        ReviewText review = describe(genesis, jars);
        unverified.ifPresent(reason -> review.risk("This review is incomplete, because " + reason + "."));
        return of(genesis, own, review, unverified);
    }

    static Signable of(ClusterConfig genesis, OrganizationDirectory own, ReviewText review, Optional<String> obstacle) {
        Optional<Descriptor> founder = own.findDescriptor();
        byte[] payload = Genesis.signingPayload(genesis);
        return new Signable(
                review,
                Bytes.wrap(payload),
                genesis.charter(),
                founder.map(Descriptor::approvalKey).stream().toList(),
                founder.filter(descriptor -> Genesis.contains(genesis, descriptor))
                                .isPresent()
                        ? obstacle
                        : Optional.of(
                                "it lacks the descriptor in " + own.directory().path()
                                        + ", or has different keys or addresses for your organization"),
                approval -> Documents.approval(payload, approval));
    }

    static ReviewText describe(ClusterConfig genesis, List<Path> jars) {
        ReviewText text = new ReviewText();
        text.title("Genesis with fingerprint", genesis.charter().id());
        genesis.era().predecessor().ifPresent(old -> {
            text.line("Successor of " + old.describe());
            text.value("built at", Instant.ofEpochMilli(old.foundedMillis()));
        });
        text.organizations(EraConfig.of(genesis), Optional.empty());
        int[] values = ParameterValues.toArray(genesis.parameters());
        int[] defaults = ParameterValues.toArray(ProtocolParameters.NEW_CLUSTER);
        for (int i = 0; i < values.length; i++) {
            if (values[i] != defaults[i]) {
                text.line("Parameter " + ParameterValues.names().get(i) + " is " + values[i]
                        + " instead of the default " + defaults[i]);
            }
        }
        if (genesis.era().predecessor().isEmpty()) {
            text.line("Run the services "
                    + ClusterIds.initialServices(genesis.clusterId()).toOption());
        }
        for (JarVersion jar : genesis.era().genesisJars()) {
            text.line("Start with " + jar.describe());
            text.jar(jar);
        }
        text.outcome(EraConfig.of(genesis));
        text.add(Review.ofGenesis(
                genesis,
                ChangeReview.scan(jars, genesis.era().genesisJars(), FeatureLevel.initial(genesis.clusterId()))));
        return text;
    }

    /** Reviews a proposal offline. */
    static Signable of(Proposal proposal, ClusterConfig cluster, OrganizationDirectory own, List<Path> jars) {
        SavedConfig saved = own.lastConfig();
        return of(proposal, saved.snapshot(cluster), saved.basis(), own, jars);
    }

    /** @param basis the origin of the snapshot */
    static Signable of(
            Proposal proposal, ClusterSnapshot snapshot, String basis, OrganizationDirectory own, List<Path> jars) {
        ClusterConfig cluster = snapshot.cluster();
        Path directory = own.directory().path();
        if (!proposal.clusterId().equals(cluster.clusterId())) {
            throw CliException.failed(
                    "cannot review the proposal, because it is for a different cluster than " + directory);
        }
        if (proposal.digest().equals(cluster.charter().id())) {
            throw CliException.failed("cannot review the proposal, because it was already executed");
        }
        if (!proposal.charterId().equals(cluster.charter().id())
                || !cluster.charter().exists()) {
            throw CliException.failed("cannot review the proposal, because it names a different charter than "
                    + directory + ". Update the directory with: pbft config --dir " + directory
                    + ". If this error remains, check with 'pbft proposal status' whether it was already executed");
        }
        ReviewText review;
        try {
            review = ProposalReview.of(proposal, snapshot, basis, jars);
        } catch (IllegalArgumentException e) {
            throw CliException.failed(
                    "the proposal cannot be applied: " + AsciiText.escape(String.valueOf(e.getMessage())));
        }
        Optional<String> reusedKey = own.lastConfig().reusedKeyProblem(proposal, cluster);
        reusedKey.ifPresent(problem ->
                review.risk("Unless it was already executed, the proposal will fail, because " + problem + "."));
        byte[] payload = proposal.signingPayload();
        List<PublicKey> signers = cluster.charter().organizations().stream()
                .map(Organization::approvalKey)
                .toList();
        return new Signable(
                review,
                Bytes.wrap(payload),
                cluster.charter(),
                signers,
                obstacle(proposal).or(() -> reusedKey),
                approval -> Documents.approval(payload, approval));
    }

    private static Optional<String> obstacle(Proposal proposal) {
        long leftMillis = proposal.expiresMillis() - System.currentTimeMillis();
        if (leftMillis < 0) {
            return Optional.of("it has expired according to this machine's clock");
        }
        // The proposer's clock may be slightly ahead.
        if (leftMillis > Proposal.VALIDITY_MAX.plusHours(1).toMillis()) {
            return Optional.of("it remains valid for more than " + Proposal.VALIDITY_MAX.toDays()
                    + " days, and an approval cannot be withdrawn");
        }
        return proposal.hasValidKeys(new Ed25519()) ? Optional.empty() : Optional.of("it contains an invalid key");
    }

    /** Prints the review, and returns the payload if it may be signed and its risks are accepted. */
    byte[] reviewedPayload(RiskOptions risks, PrintWriter err) {
        review.print(err);
        requireNoObstacle();
        risks.confirmReviewed(review.risks());
        return payload.toByteArray();
    }

    void requireNoObstacle() {
        obstacle.ifPresent(reason -> {
            throw CliException.failed("cannot sign this file, because " + reason);
        });
    }

    /** Finds the approval key that made the signature. */
    Approval approvalWith(Signature signature) {
        return signers.stream()
                .filter(key -> new Ed25519().verify(key, payload.toByteArray(), signature))
                .findFirst()
                .map(key -> new Approval(key, signature))
                .orElseThrow(() -> CliException.failed(
                        "the signature is not from a current approval key, or is for a different file."
                                + " Check which key signed it"));
    }
}
