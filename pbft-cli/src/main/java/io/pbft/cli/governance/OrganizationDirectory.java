package io.pbft.cli.governance;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.PublicPack;
import io.pbft.cli.cluster.ReplicaPack;
import io.pbft.cli.cluster.StatusCollector;
import io.pbft.cli.cluster.UnassignedKeyStore;
import io.pbft.client.ClientConfig;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.discovery.EraDiscovery;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.governance.Organization;
import io.pbft.replica.server.doctor.Diagnosis;
import io.pbft.replica.server.files.DurableFile;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.support.CliException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The cluster directory of one organization, which has these files in addition to the usual ones.
 *
 * <pre>
 * operator/key.pem  the operator key
 * approval/key.pem  the approval key, unless an ssh-agent or an external signer holds it
 * descriptor        the organization's public keys and addresses, against which it checks a genesis
 * last-config.json  the last output of pbft config, from which reviews take the present clients, quotas and settings
 * awaited.proposal  see {@link AwaitedProposal}
 * </pre>
 */
public record OrganizationDirectory(ClusterDirectory directory) {
    private static final Logger LOG = LoggerFactory.getLogger(OrganizationDirectory.class);
    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);

    Path approvalKeyFile() {
        return directory.approvalDirectory().resolve(ClientConfig.KEY_FILE);
    }

    Path descriptorFile() {
        return directory.path().resolve("descriptor");
    }

    private Path lastConfigFile() {
        return directory.path().resolve("last-config.json");
    }

    public Optional<Descriptor> findDescriptor() {
        return Files.exists(descriptorFile()) ? Optional.of(descriptor()) : Optional.empty();
    }

    Descriptor descriptor() {
        if (!Files.exists(descriptorFile())) {
            throw CliException.usage(directory.path() + " has no descriptor. Use the directory of 'pbft org create'");
        }
        return TextBlock.read(descriptorFile(), TextBlock.Kind.DESCRIPTOR, Descriptor.Signed::decode)
                .descriptor();
    }

    /** Returns the organization's name. A directory that replaces a lost one has an operator key, but no descriptor. */
    String name(Charter charter) {
        return Files.exists(descriptorFile()) || !Files.exists(directory.operatorKeyFile())
                ? descriptor().name()
                : organization(charter, Optional.empty()).name();
    }

    /**
     * Records the newest era that the replicas prove, which they do even without a quorum. They only respond to a current
     * key, so after a rotation the search continues with the new keys.
     */
    public ClusterConfig discover(List<Path> newKeyFiles) {
        ClusterConfig known = directory.readNewestConfig();
        ClusterConfig newest = Stream.concat(Stream.of(directory.operatorKeyFile()), newKeyFiles.stream())
                .map(file -> discover(known, file))
                .filter(found -> found.era().number() > known.era().number())
                .findFirst()
                .orElse(known);
        directory.saveIfLaterEra(newest);
        return newest;
    }

    private static ClusterConfig discover(ClusterConfig known, Path keyFile) {
        try {
            return EraDiscovery.newestConfig(known, Administrators.FIRST_ID, KeyFiles.readPrivate(keyFile));
        } catch (KeyFiles.KeyFileException e) {
            LOG.debug("Skipping a lost or corrupt key", e);
            return known;
        }
    }

    /** Connects with the operator key, and records the present era in {@code cluster.json}. */
    AdminClient connect() {
        return connect(directory.operatorKeyFile(), ClientConfig.DEADLINE);
    }

    /** Updates {@code cluster.json} if it predates the admission, rotation or adoption that registered an operator key. */
    public void updateUnlessListed(Path keyFile) {
        if (directory
                .readNewestConfig()
                .charter()
                .byOperatorKey(UnassignedKeyStore.publicKeyOf(keyFile))
                .isEmpty()) {
            connect(keyFile, ClientConfig.DEADLINE).close();
        }
    }

    AdminClient connect(Path keyFile, Duration timeout) {
        AdminClient admin =
                AdminClient.connectAsOperator(directory.readNewestConfig(), KeyFiles.readPrivate(keyFile), timeout);
        try {
            directory.saveIfLaterEra(admin.activeEra());
            return admin;
        } catch (RuntimeException e) {
            admin.close();
            throw e;
        }
    }

    List<ProbeResult> probe(ClusterConfig cluster) {
        return StatusCollector.probeOverNetwork(directory, cluster, PROBE_TIMEOUT);
    }

    /** Returns the organization with the given name, or by default the owner of the operator key in this directory. */
    Organization organization(Charter charter, Optional<String> name) {
        return name.map(charter::organization)
                .orElseGet(() -> charter.byOperatorKey(UnassignedKeyStore.publicKeyOf(directory.operatorKeyFile())))
                .orElseThrow(() -> CliException.usage("there is no organization "
                        + name.orElse("with this operator key") + ". The charter lists " + ReviewText.names(charter)));
    }

    /** Stores the output of {@code pbft config --json}. A failure is only logged, so that the directory may be read-only. */
    public void saveLastConfig(SavedConfig saved) {
        try {
            DurableFile.write(lastConfigFile(), saved.json().toString().getBytes(StandardCharsets.UTF_8));
        } catch (StorageFailure e) {
            LOG.warn("Reviews of proposals will show outdated clients and settings: {}", e.getMessage());
        }
    }

    SavedConfig lastConfig() {
        try {
            return new SavedConfig(new ObjectMapper().readTree(Files.readAllBytes(lastConfigFile())));
        } catch (IOException e) {
            LOG.debug("Reviews will show some present values as unknown", e);
            return new SavedConfig(MissingNode.getInstance());
        }
    }

    /**
     * Prepares a new replica if its key was generated in this directory. Otherwise writes the pack for the machine that has
     * the key. Returns the instruction for starting the replica.
     */
    String prepareReplica(ClusterConfig cluster, ReplicaInfo replica) {
        Path pack = directory.publicPackFile(replica.id());
        PublicPack.write(pack, cluster, replica);
        if (new UnassignedKeyStore(directory.path()).contains(replica.publicKey())) {
            if (Files.exists(directory.replicaDirectory(replica.id()))) {
                throw CliException.usage("cannot prepare replica " + replica.id() + ", because "
                        + directory.replicaDirectory(replica.id())
                        + " belongs to an earlier replica. Move it away and retry");
            }
            ReplicaPack.unpackIfAbsent(pack, directory);
        }
        String start = Files.exists(directory.replicaDirectory(replica.id()))
                ? "Start replica " + replica.id() + " with: pbft replica --dir " + directory.path() + " --id "
                        + replica.id()
                : "Copy " + pack + " to " + replica.host() + ", and run there: pbft replica --dir D --pack "
                        + pack.getFileName();
        return start + System.lineSeparator() + Diagnosis.SERVICE_HINT.strip();
    }
}
