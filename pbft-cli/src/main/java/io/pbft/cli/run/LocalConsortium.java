package io.pbft.cli.run;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.UnassignedKeyStore;
import io.pbft.cli.service.ServiceOptions;
import io.pbft.client.ClientConfig;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.admin.RegisteredClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.service.JarVersion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A development cluster with a charter, in which each organization has a subdirectory of {@code path}. */
record LocalConsortium(Path path) {
    /** Returns the file whose creation completes the founding. */
    Path marker() {
        return path.resolve(".development-cluster");
    }

    Path genesisFile() {
        return path.resolve("genesis.json");
    }

    Path jars() {
        return path.resolve("jars");
    }

    ClusterDirectory directoryOf(String organization) {
        return new ClusterDirectory(path.resolve(organization));
    }

    /** Returns the directory of a founder's client key until the cluster has assigned an ID to the client. */
    Path unregisteredClient(String organization) {
        return path.resolve(organization).resolve("new-client");
    }

    /** Returns the most up-to-date subdirectory that has a file, because an expelled member's replica ID can be reused. */
    Optional<ClusterDirectory> find(String file) {
        return Stream.ofNullable(path.toFile().list())
                .flatMap(Stream::of)
                .map(this::directoryOf)
                .filter(each -> Files.exists(each.path().resolve(file)) && each.hasConfig())
                .filter(each ->
                        each.readNewestConfig().clusterId().equals(genesis().clusterId()))
                .max(Comparator.comparingLong(
                        each -> each.readNewestConfig().era().number()));
    }

    ClusterConfig genesis() {
        return ClusterConfig.read(genesisFile(), new Ed25519());
    }

    ClusterConfig newestConfig() {
        return find("descriptor").map(ClusterDirectory::readNewestConfig).orElseGet(this::genesis);
    }

    static List<String> names(ClusterConfig cluster) {
        return cluster.charter().organizations().stream()
                .map(Organization::name)
                .toList();
    }

    /** Registers the founders' clients by a vote, unless an earlier start has done so. */
    void registerClients(ClusterConfig cluster) throws IOException {
        Map<PublicKey, String> owners = new LinkedHashMap<>();
        for (String name : names(cluster)) {
            Path key = unregisteredClient(name).resolve(ClientConfig.KEY_FILE);
            if (Files.exists(key)) {
                owners.put(UnassignedKeyStore.publicKeyOf(key), name);
            }
        }
        if (owners.isEmpty()) {
            return;
        }
        Bytes operatorKey =
                KeyFiles.readPrivate(directoryOf(names(cluster).get(0)).operatorKeyFile());
        try (AdminClient admin = AdminClient.connectAsOperator(cluster, operatorKey, ClientConfig.DEADLINE)) {
            if (admin.clients().stream().noneMatch(client -> owners.containsKey(client.key()))) {
                addClients(admin, owners);
            }
            for (RegisteredClient client : admin.clients()) {
                String name = owners.get(client.key());
                if (name != null) {
                    DurableFiles.rename(
                            unregisteredClient(name), directoryOf(name).clientDirectory(client.id()));
                }
            }
        }
    }

    private void addClients(AdminClient admin, Map<PublicKey, String> owners) {
        List<Action> actions = new ArrayList<>();
        owners.forEach((key, name) ->
                actions.add(new Action.AddClient(new ClientRecord(key, "development", name, Rights.ALL), 0)));
        Proposal proposal = admin.propose(actions, Duration.ofDays(1));
        List<Approval> approvals = names(admin.config()).stream()
                .map(name -> directoryOf(name).approvalDirectory().resolve(ClientConfig.KEY_FILE))
                .map(file -> new Ed25519().signer(KeyFiles.readPrivate(file)))
                .map(signer -> new Approval(signer.publicKey(), signer.sign(proposal.signingPayload())))
                .toList();
        admin.submit(proposal, approvals);
    }

    /** Returns the commands for calling a service and for activating its next version. */
    String instructions(ClusterConfig cluster) {
        String root = ServiceOptions.quote(path);
        List<String> names = names(cluster);
        String service = genesis().era().genesisJars().stream()
                .map(JarVersion::service)
                .findFirst()
                .orElse("NAME");
        String calls = names.stream()
                .filter(name -> !directoryOf(name).localClientIds().isEmpty())
                .map(name -> "  pbft call --dir " + root + "/" + name + " --service " + service + " JSON\n")
                .collect(Collectors.joining());
        return """
                Use them only for development, because %1$s has the keys of all organizations.
                To call a service as each organization:
                %2$sTo activate the next version, NEXT.jar:
                  cp NEXT.jar %1$s/jars
                  pbft service activate --dir %1$s/%3$s NEXT.jar --propose NEXT.proposal
                  for org in %4$s; do pbft config --dir %1$s/$org; done > /dev/null
                  for org in %4$s; do pbft proposal approve --dir %1$s/$org NEXT.proposal; done \
                > NEXT.approvals
                  pbft proposal submit --dir %1$s/%3$s NEXT.proposal NEXT.approvals\
                """.formatted(root, calls, names.get(0), String.join(" ", names));
    }
}
