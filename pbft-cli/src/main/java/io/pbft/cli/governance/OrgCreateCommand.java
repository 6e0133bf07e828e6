package io.pbft.cli.governance;

import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.PublicKeyConverter;
import io.pbft.cli.cluster.UnassignedKeyStore;
import io.pbft.cli.support.HostPort;
import io.pbft.cli.support.RiskOptions;
import io.pbft.client.ClientConfig;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.wire.Addresses;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft org create}. */
@Command(
        name = "create",
        description = {
            "Create an organization's keys in D, and print its descriptor for the other organizations.",
            "The descriptor contains only the name, addresses and public keys. With --approval-key"
                    + " and no --agent, it is unsigned until you run 'pbft proposal payload' and 'pbft"
                    + " proposal attach' on it."
        },
        footer = {
            "Examples:",
            "  pbft org create --dir D --name acme --replica a.example:7000 > acme.org",
            "  pbft org create --dir D --name acme --replica a.example:7000 \\",
            "      --public-key KEY --agent SOCKET > acme.org"
        })
final class OrgCreateCommand implements Callable<Integer> {
    private static final int DEFAULT_PORT = 7_000;

    @Spec
    private CommandSpec spec;

    @Mixin
    private ClusterDirOption dir;

    @Option(
            names = "--name",
            required = true,
            paramLabel = "NAME",
            description = "The organization's name, in lower-case letters, digits and hyphens.")
    private String name;

    @Option(
            names = "--replica",
            paramLabel = "HOST[:PORT]",
            description = "The address of a replica that the organization runs. Repeatable.")
    private List<String> addresses = List.of();

    @Option(
            names = "--public-key",
            paramLabel = "KEY",
            converter = PublicKeyConverter.class,
            description = "The public key that 'pbft key generate' printed on a replica's machine. Repeat it for"
                    + " each replica, in order. By default, the private keys are generated in D.")
    private List<PublicKey> replicaKeys = List.of();

    @Option(
            names = "--approval-key",
            paramLabel = "KEY",
            converter = PublicKeyConverter.class,
            description = "The public approval key, if an ssh-agent or an external signer holds it. By default, it"
                    + " is the only key of --agent, or is generated in D.")
    private Optional<PublicKey> approvalKey = Optional.empty();

    @Mixin
    private ApprovalKeyOptions signer;

    @Override
    public Integer call() {
        OrganizationDirectory own = new OrganizationDirectory(dir.clusterDirectory());
        if (Files.exists(own.descriptorFile())) {
            throw CliException.usage(own.directory().path()
                    + " already belongs to an organization, whose descriptor is " + own.descriptorFile());
        }
        if (!replicaKeys.isEmpty() && replicaKeys.size() != addresses.size()) {
            throw CliException.usage("--public-key: expected one key for each --replica, found " + replicaKeys.size());
        }
        Descriptor descriptor;
        try {
            descriptor = createKeys(own);
        } catch (IllegalArgumentException e) {
            throw CliException.usage(String.valueOf(e.getMessage()), e);
        } catch (IOException e) {
            throw CliException.usage(
                    "cannot create the keys in " + own.directory().path() + ": " + Phrases.describeFileError(e), e);
        }
        Signable signable = Signable.of(descriptor, Optional.empty());
        boolean external = approvalKey.isPresent() && !signer.hasAgent();
        // The review of a descriptor has no risks, so this command has no options for them.
        RiskOptions noRisks = new RiskOptions();
        TextBlock block = signable.result()
                .apply(
                        external
                                ? new Approval(
                                        descriptor.approvalKey(),
                                        Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE))
                                : signer.approve(
                                        signable,
                                        own,
                                        noRisks,
                                        spec.commandLine().getErr()));
        TextBlock.writeNew(own.descriptorFile(), block.format().getBytes(StandardCharsets.US_ASCII));
        if (external) {
            spec.commandLine()
                    .getErr()
                    .println("The descriptor is not signed yet. Continue with 'pbft proposal payload'.");
        }
        block.print(spec);
        return Exit.OK;
    }

    private Descriptor createKeys(OrganizationDirectory own) throws IOException {
        ClusterDirectory directory = own.directory();
        PublicKey placeholder = ClusterDirectory.placeholderKey();
        // Everything that can be invalid is checked before a key is written.
        Descriptor draft = new Descriptor(
                name,
                placeholder,
                placeholder,
                addresses.stream()
                        .map(text -> HostPort.parse("--replica", text.toLowerCase(Locale.ROOT), DEFAULT_PORT))
                        .map(address -> new Descriptor.Replica(address.getHostString(), address.getPort(), placeholder))
                        .toList());
        Optional<PublicKey> held =
                approvalKey.or(() -> signer.hasAgent() ? Optional.of(signer.onlyAgentKey()) : Optional.empty());
        new UnassignedKeyStore(directory.path()).adoptPassphrase();
        DurableFiles.createDirectories(directory.path());
        List<Descriptor.Replica> replicas = new ArrayList<>();
        for (Descriptor.Replica replica : draft.replicas()) {
            PublicKey key = replicaKeys.isEmpty()
                    ? replicaKey(directory, Addresses.format(replica.host(), replica.port()))
                    : replicaKeys.get(replicas.size());
            replicas.add(new Descriptor.Replica(replica.host(), replica.port(), key));
        }
        return new Descriptor(
                name,
                held.isPresent() ? held.get() : keyIn(directory.approvalDirectory()),
                keyIn(directory.operatorDirectory()),
                replicas);
    }

    /**
     * A replica that already runs keeps its key if its cluster is about to adopt a charter. In a cluster with a charter, the
     * listed replica belongs to a different organization, which may have been expelled since.
     */
    private static PublicKey replicaKey(ClusterDirectory directory, String address) throws IOException {
        Optional<ReplicaInfo> running =
                directory.hasConfig() && !directory.readNewestConfig().charter().exists()
                        ? OrgCommand.replicaAt(directory.readNewestConfig(), address)
                        : Optional.empty();
        return running.isPresent() ? running.get().publicKey() : new UnassignedKeyStore(directory.path()).generate();
    }

    /** Reuses the key of an interrupted attempt. */
    private static PublicKey keyIn(Path keyDirectory) throws IOException {
        return Files.exists(keyDirectory)
                ? UnassignedKeyStore.publicKeyOf(keyDirectory.resolve(ClientConfig.KEY_FILE))
                : ClusterDirectory.createKeyDirectory(keyDirectory, new SecureRandom());
    }
}
