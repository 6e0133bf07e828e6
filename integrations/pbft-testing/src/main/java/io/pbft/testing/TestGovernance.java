package io.pbft.testing;

import io.pbft.client.ClientConfig;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.admin.ProposalResult;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.InitialServices;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.simulator.Consortium;
import io.pbft.simulator.Parties;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Function;

/** Acts for all organizations of a {@link TestCluster} with a charter. Not thread-safe. */
final class TestGovernance {
    private final Path directory;
    private final Consortium consortium =
            new Consortium(new Ed25519(), () -> Ed25519.newPrivateKey(new SecureRandom()));
    private ClusterConfig config;

    /** Replaces the configuration of a new cluster directory with a genesis that has the same replicas. */
    TestGovernance(Path directory, ClusterConfig administered, List<String> founders, List<JarVersion> jars)
            throws IOException {
        this.directory = directory;
        List<Descriptor.Replica> replicas = administered.replicas().stream()
                .map(replica -> new Descriptor.Replica(replica.host(), replica.port(), replica.publicKey()))
                .toList();
        config = consortium.found(
                founders,
                replicas,
                administered.parameters(),
                jars,
                new InitialServices(Set.of(BuiltInService.GUEST), true));
        config.write(directory.resolve("cluster.json"));
        administered
                .replicas()
                .forEach(replica -> ReplicaFolder.of(directory, replica.id()).keepFirstCluster(config));
    }

    ClusterConfig config() {
        return config;
    }

    /** Registers the clients whose keys the directory already contains. */
    void registerClients(List<ClusterConfig.ClientInfo> clients, Parties parties) {
        for (int from = 0; from < clients.size(); from += Proposal.ACTIONS_MAX) {
            List<Action> actions = clients.stream()
                    .skip(from)
                    .limit(Proposal.ACTIONS_MAX)
                    .map(client ->
                            addClient(client.publicKey(), parties.ownerOf(client.id()), parties.rightsOf(client.id())))
                    .toList();
            enact(actions);
        }
    }

    private static Action addClient(PublicKey key, String owner, Rights rights) {
        return new Action.AddClient(new ClientRecord(key, "", owner, rights), 0);
    }

    void admit(String organization) {
        enact(List.of(new Action.Admit(organization, consortium.newKey(), consortium.newKey())));
    }

    /** Registers a client with a new key, and stores that key like those of the initial clients. */
    int addClient(String owner, Rights rights) {
        PublicKey key = consortium.newKey();
        int id = enact(List.of(addClient(key, owner, rights))).addedClients().get(0);
        try {
            Path folder = Files.createDirectory(directory.resolve("client-" + id));
            KeyFiles.writePrivate(folder.resolve(ClientConfig.KEY_FILE), consortium.privateKey(key));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return id;
    }

    ProposalResult enact(List<Action> actions) {
        return enact(actions, admin -> actions);
    }

    void activate(Function<AdminClient, Action> activation) {
        enact(List.of(), admin -> List.of(activation.apply(admin)));
    }

    /** The submitter must not be expelled by {@code known}, because it could then not wait for the next era. */
    private ProposalResult enact(List<Action> known, Function<AdminClient, List<Action>> actions) {
        Organization submitter = config.charter().organizations().stream()
                .filter(organization -> !known.contains(new Action.Expel(organization.name())))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("a proposal cannot expel every organization"));
        try (AdminClient admin = AdminClient.connectAsOperator(
                config, consortium.privateKey(submitter.operatorKey()), ClientConfig.DEADLINE)) {
            Proposal proposal = admin.propose(actions.apply(admin), Duration.ofDays(1));
            // A test may take any risk on purpose, because its data is disposable.
            ProposalResult result =
                    admin.acceptingRisks().submit(proposal, consortium.approve(proposal, admin.charter()));
            config = admin.config();
            return result;
        }
    }
}
