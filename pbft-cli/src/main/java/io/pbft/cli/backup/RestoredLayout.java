package io.pbft.cli.backup;

import io.pbft.cli.cluster.ClusterDirectory.AdminLayout;
import io.pbft.cli.cluster.ClusterDirectory.Layout;
import io.pbft.cli.cluster.LayoutOptions;
import io.pbft.cli.cluster.ParameterOptions;
import io.pbft.cli.cluster.PublicKeyConverter;
import io.pbft.client.admin.internal.review.StallRisks;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.Registration;
import io.pbft.replica.core.admin.OldCluster;
import io.pbft.support.CliException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Gives a restored cluster the settings of the old one, unless an option overrides them. */
final class RestoredLayout {
    @Mixin
    private LayoutOptions options;

    @Mixin
    private ParameterOptions overrides;

    @Option(
            names = "--admin-key",
            paramLabel = "KEY",
            converter = PublicKeyConverter.class,
            description = "The public key that 'pbft key generate' printed for an administrator. Repeat it for each"
                    + " of them. By default, a private key for each old administrator is generated in D.")
    private List<PublicKey> adminKeys = List.of();

    @Option(
            names = "--admin-signatures",
            paramLabel = "N",
            description = "The number of administrators that must sign a change (default: as in the old cluster).")
    private Optional<Integer> signatures = Optional.empty();

    /** The layout of the new cluster, and the risks of the options that led to it. */
    record Plan(Layout layout, List<String> risks) {}

    /** Reports invalid options before the backup is loaded. */
    void check() {
        options.check();
    }

    /** @param trusted the configuration that the user has passed */
    Plan plan(OldCluster old, ClusterConfig trusted, int oldClients) {
        Layout chosen = options.layout(old.lastConfig().replicas().size());
        requireNewKeys(chosen.replicaKeys(), old, trusted);
        // Operators can edit the timeouts in cluster.json without a reconfiguration.
        ProtocolParameters inherited =
                trusted.era().number() == old.lastConfig().era()
                        ? trusted.parameters()
                        : old.lastConfig().parameters();
        Layout layout = new Layout(
                chosen.replicaAddresses(),
                chosen.replicaKeys(),
                Math.max(chosen.clientCount(), oldClients),
                admins(old),
                ClusterIds.initialServices(trusted.clusterId()),
                parameters(
                        inherited,
                        chosen.parameters().hasLedger() || trusted.parameters().hasLedger()));
        List<String> risks = new ArrayList<>(StallRisks.of(layout.parameters()));
        risks.removeAll(StallRisks.of(inherited));
        risks.addAll(layout.risks());
        return new Plan(layout, risks);
    }

    /** @param ledger whether the option enables the ledger, or the old cluster has enabled it since the backup */
    private ProtocolParameters parameters(ProtocolParameters inherited, boolean ledger) {
        try {
            return overrides.applyTo(ledger ? inherited.toBuilder().ledger(1).build() : inherited);
        } catch (IllegalArgumentException e) {
            throw CliException.usage("--parameter: " + e.getMessage(), e);
        }
    }

    /** A single administrator replaces a charter. */
    private AdminLayout admins(OldCluster old) {
        boolean chartered = old.lastConfig().charter().exists();
        int needed = signatures.orElse(chartered ? 1 : Math.max(1, old.requiredSignatures()));
        CliException.checkRange("--admin-signatures", needed, 1, Administrators.MAX);
        if (adminKeys.isEmpty()) {
            long before = old.registrations().stream()
                    .filter(Registration::isAdministrator)
                    .count();
            return new AdminLayout(needed, Math.max(needed, chartered ? 1 : (int) before), List.of());
        }
        if (adminKeys.size() < needed || adminKeys.size() > Administrators.MAX) {
            throw CliException.usage("--admin-key: expected " + needed + " to " + Administrators.MAX + " keys, found "
                    + adminKeys.size() + ". To require fewer signatures for a change, use --admin-signatures");
        }
        return new AdminLayout(needed, adminKeys.size(), adminKeys);
    }

    /** A restore often follows a compromise, so no key of the old cluster may work in the new one. */
    private void requireNewKeys(List<PublicKey> replicaKeys, OldCluster old, ClusterConfig trusted) {
        Set<Bytes> used = old.usedKeys();
        // The configuration may have keys that are newer than the backup.
        Stream.concat(EraConfig.of(trusted).keys().stream(), trusted.administrators().keys().stream())
                .forEach(key -> used.add(key.encoded()));
        for (PublicKey key :
                Stream.concat(replicaKeys.stream(), adminKeys.stream()).toList()) {
            if (used.contains(key.encoded())) {
                throw CliException.usage("cannot use the key " + key + ", because the old cluster has used it."
                        + " Generate a new one with 'pbft key generate'");
            }
        }
    }
}
