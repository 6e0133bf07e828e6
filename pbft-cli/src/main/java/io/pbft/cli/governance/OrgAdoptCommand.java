package io.pbft.cli.governance;

import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.support.RiskOptions;
import io.pbft.client.ClientConfig;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.admin.internal.review.Review;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.wire.Addresses;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft org adopt}. */
@Command(
        name = "adopt",
        description = {
            "Hand a running cluster over from its administrators to several organizations. This cannot be undone.",
            "Each replica's address must be in one descriptor. Without --confirm, the command only"
                    + " describes the charter."
        },
        footer = {"Example:", "  pbft org adopt --dir D --threshold 3 acme.org birch.org cedar.org delta.org"})
final class OrgAdoptCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private ClusterDirOption dir;

    @Option(names = "--threshold", required = true, paramLabel = "N", description = OrgCommand.THRESHOLD_HELP)
    private int threshold;

    @Option(
            names = "--admin",
            paramLabel = "FILE",
            description = "An administrator's private key file. Repeatable (default: D/admin-0/key.pem).")
    private List<Path> adminKeyFiles = List.of();

    @Option(names = "--confirm", description = "Adopt the charter.")
    private boolean confirmed;

    @Mixin
    private RiskOptions risks;

    @Parameters(
            arity = "1..*",
            paramLabel = "DESCRIPTOR",
            description = "The output of each organization's 'pbft org create'.")
    private List<Path> files;

    @Override
    public Integer call() {
        ClusterDirectory directory = dir.clusterDirectory();
        // Unlike a genesis, this charter gets no review from the organizations, so no file may bring extra votes.
        List<Descriptor> descriptors = files.stream()
                .map(Documents::descriptor)
                .sorted(Comparator.comparing(Descriptor::name))
                .toList();
        if (directory.readNewestConfig().charter().exists()) {
            throw CliException.usage("the cluster already has a charter. Change it with the other 'pbft org' commands");
        }
        List<Path> keyFiles = adminKeyFiles.isEmpty()
                ? List.of(directory.adminDirectory(0).resolve(ClientConfig.KEY_FILE))
                : adminKeyFiles;
        PrintWriter out = spec.commandLine().getOut();
        try (AdminClient admin = AdminClient.connect(
                directory.readNewestConfig(),
                keyFiles.stream().map(KeyFiles::readPrivate).toList())) {
            ClusterConfig cluster = admin.config();
            Charter charter = charter(cluster, descriptors);
            ReviewText review = describe(cluster, charter);
            review.print(out);
            if (!confirmed) {
                throw CliException.failed(
                        "nothing was changed. Check the charter above, then repeat the command with --confirm");
            }
            risks.confirmReviewed(review.risks());
            directory.replaceConfig(cluster);
            admin.adoptCharter(threshold, charter.organizations());
        }
        out.println("The charter is adopted. Each organization needs " + directory.configFile()
                + " or its replica's directory, and should compare the charter in 'pbft config' with the one above.");
        return Exit.OK;
    }

    /** Replicas are matched by their addresses, because proactive recovery may have replaced their keys. */
    private Charter charter(ClusterConfig cluster, List<Descriptor> descriptors) {
        List<Organization> organizations = new ArrayList<>();
        try {
            for (Descriptor descriptor : descriptors) {
                List<Integer> replicas = descriptor.replicas().stream()
                        .map(replica -> Addresses.format(replica.host(), replica.port()))
                        .map(address -> OrgCommand.replicaAt(cluster, address)
                                .orElseThrow(() -> new IllegalArgumentException(
                                        descriptor.name() + " lists " + address + ", but no member has that address"))
                                .id())
                        .toList();
                organizations.add(new Organization(
                        organizations.size(),
                        descriptor.name(),
                        descriptor.approvalKey(),
                        descriptor.operatorKey(),
                        replicas));
            }
            Charter charter = Charter.adopted(cluster.clusterId(), threshold, organizations);
            charter.check(cluster.replicas(), cluster.era().recovery());
            return charter;
        } catch (IllegalArgumentException e) {
            throw CliException.usage("cannot adopt this charter: " + e.getMessage(), e);
        }
    }

    private static ReviewText describe(ClusterConfig cluster, Charter charter) {
        EraConfig adopted = new EraConfig(
                cluster.era().number() + 1,
                cluster.replicas(),
                cluster.parameters(),
                cluster.era().recovery(),
                charter);
        ReviewText text = new ReviewText();
        text.line("Charter " + charter.id().toHex());
        text.organizations(adopted, Optional.empty());
        text.outcome(adopted);
        text.add(Review.ofAdoption(cluster, adopted));
        return text;
    }
}
