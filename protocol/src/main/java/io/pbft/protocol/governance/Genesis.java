package io.pbft.protocol.governance;

import io.pbft.crypto.Digest;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.Era;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Predecessor;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.Approvals;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.InitialServices;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.service.JarVersion;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.jetbrains.annotations.ApiStatus;

/**
 * Founds a cluster with a charter. The <i>genesis</i> is the configuration of era 0. Its charter ID is a digest of the
 * organizations, threshold, replicas, parameters, services and jars, and its cluster ID contains 192 bits of that digest.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class Genesis {
    private static final byte[] SIGNING_DOMAIN = "pbft.genesis.v1".getBytes(StandardCharsets.US_ASCII);

    private Genesis() {}

    /**
     * Builds the genesis, which does not depend on the order of the founders.
     *
     * @throws IllegalArgumentException if the founders do not form a valid cluster
     */
    public static ClusterConfig build(List<Descriptor> founders, int threshold, ProtocolParameters parameters) {
        return build(founders, threshold, parameters, List.of());
    }

    /** Builds a genesis whose services are active from the start, each with one of the given jars. */
    public static ClusterConfig build(
            List<Descriptor> founders, int threshold, ProtocolParameters parameters, List<JarVersion> jars) {
        return build(founders, threshold, parameters, jars, InitialServices.KEY_VALUE);
    }

    /** Builds a genesis that also chooses the built-in services, and whether replicas may run embedded ones. */
    public static ClusterConfig build(
            List<Descriptor> founders,
            int threshold,
            ProtocolParameters parameters,
            List<JarVersion> jars,
            InitialServices services) {
        Fields.requireRange("number of organizations", founders.size(), 1, Administrators.MAX);
        List<Organization> organizations = new ArrayList<>();
        List<ReplicaInfo> replicas = new ArrayList<>();
        for (Descriptor founder :
                founders.stream().sorted(Comparator.comparing(Descriptor::name)).toList()) {
            int first = replicas.size();
            founder.replicas().forEach(replica -> replicas.add(replica.withId(replicas.size())));
            organizations.add(new Organization(
                    organizations.size(),
                    founder.name(),
                    founder.approvalKey(),
                    founder.operatorKey(),
                    IntStream.range(first, replicas.size()).boxed().toList()));
        }
        Fields.requireRange("number of replicas", replicas.size(), Limits.REPLICAS_MIN, Limits.REPLICAS_MAX);
        Digest members = fingerprint(new Charter(Digest.ZERO, threshold, organizations), replicas, parameters);
        Digest fingerprint = includeServices(includeJars(members, jars), services);
        Digest clusterId = ClusterIds.ofGenesis(fingerprint, services);
        Era era = Era.first(clusterId, replicas.size())
                .withCharter(new Charter(fingerprint, threshold, organizations))
                .withGenesisJars(jars);
        try {
            return new ClusterConfig(clusterId, replicas, List.of(), parameters, Administrators.NONE, era);
        } catch (ConfigException e) {
            throw new IllegalArgumentException(e.getMessage(), e);
        }
    }

    /** Internal. Returns the genesis in which the same founders continue the state of an earlier cluster. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static ClusterConfig succeed(
            ClusterConfig founders, ProtocolParameters parameters, Predecessor predecessor) {
        Charter charter = founders.charter();
        Digest fingerprint = includePredecessor(fingerprint(charter, founders.replicas(), parameters), predecessor);
        // The successor's initial state contains the predecessor's services, which take precedence over those of the
        // ID.
        Digest clusterId = ClusterIds.ofGenesis(fingerprint, InitialServices.KEY_VALUE);
        Era era = Era.first(clusterId, founders.replicas().size())
                .withCharter(new Charter(fingerprint, charter.threshold(), charter.organizations()))
                .withPredecessor(predecessor);
        return new ClusterConfig(clusterId, founders.replicas(), List.of(), parameters, Administrators.NONE, era);
    }

    private static Digest includePredecessor(Digest fingerprint, Predecessor predecessor) {
        return Fields.digest("pbft.fingerprint.predecessor.v1", out -> {
            out.digest(fingerprint);
            predecessor.put(out);
        });
    }

    /**
     * Internal. Returns the names of the organizations that continue in a successor, which requires the same name and
     * approval key. Every founder signs the genesis, so these organizations approve the successor.
     */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static List<String> continuing(Charter old, Charter founders) {
        return old.organizations().stream()
                .filter(member -> founders.organization(member.name())
                        .filter(founder -> founder.approvalKey().equals(member.approvalKey()))
                        .isPresent())
                .map(Organization::name)
                .toList();
    }

    /** Internal. Returns a digest of everything in a configuration that only a proposal may change, except recovery. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static Digest fingerprint(Charter charter, List<ReplicaInfo> replicas, ProtocolParameters parameters) {
        return Fields.digest("pbft.fingerprint.v1", out -> {
            new Charter(Digest.ZERO, charter.threshold(), charter.organizations()).put(out);
            Plan.putReplicas(out, replicas);
            Plan.putParameters(out, parameters);
        });
    }

    /** A genesis with the default services keeps the fingerprint that release 0.9.0 gave it. */
    private static Digest includeServices(Digest fingerprint, InitialServices services) {
        if (services.equals(InitialServices.KEY_VALUE)) {
            return fingerprint;
        }
        return Fields.digest("pbft.fingerprint.services.v1", out -> {
            out.digest(fingerprint);
            out.u8(services.toMask());
        });
    }

    /** A genesis without jars keeps the fingerprint that release 0.4.0 gave it. */
    private static Digest includeJars(Digest fingerprint, List<JarVersion> jars) {
        Fields.requireRange("number of services", jars.size(), 0, JarVersion.SERVICES_MAX);
        Charter.requireDistinct("service name", jars.stream().map(JarVersion::service));
        if (jars.isEmpty()) {
            return fingerprint;
        }
        return Fields.digest("pbft.fingerprint.jars.v1", out -> {
            out.digest(fingerprint);
            JarVersion.putAll(
                    out,
                    jars.stream()
                            .sorted(Comparator.comparing(JarVersion::service))
                            .toList());
        });
    }

    /**
     * Internal. Checks that a configuration of era 0 is the one that its cluster ID names.
     *
     * @throws IllegalArgumentException otherwise
     */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static void check(Digest clusterId, Era era, List<ReplicaInfo> replicas, ProtocolParameters parameters) {
        Charter charter = era.charter();
        replicas.forEach(replica -> Fields.requireAddress(replica.host(), replica.port()));
        Digest own = includeServices(
                includeJars(fingerprint(charter, replicas, parameters), era.genesisJars()),
                ClusterIds.chosenByGenesis(clusterId).orElse(InitialServices.KEY_VALUE));
        Digest expected =
                era.predecessor().map(old -> includePredecessor(own, old)).orElse(own);
        if (!charter.id().equals(expected) || !ClusterIds.isOfGenesis(clusterId, charter.id())) {
            throw new IllegalArgumentException(
                    "the organizations, replicas, parameters or services differ from the genesis that the cluster"
                            + " ID names. Restore the original file. Only a proposal can change them");
        }
    }

    /** Internal. Checks a configuration of era 0 that names no jars. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static void check(
            Digest clusterId, Charter charter, List<ReplicaInfo> replicas, ProtocolParameters parameters) {
        check(clusterId, Era.first(clusterId, replicas.size()).withCharter(charter), replicas, parameters);
    }

    /** Returns whether the genesis contains exactly this descriptor, which a founder must check before it approves. */
    public static boolean contains(ClusterConfig genesis, Descriptor founder) {
        return genesis.charter()
                .organization(founder.name())
                .map(found -> new Descriptor(
                        found.name(),
                        found.approvalKey(),
                        found.operatorKey(),
                        found.replicas().stream()
                                .map(id -> genesis.replica(id).orElseThrow())
                                .map(replica ->
                                        new Descriptor.Replica(replica.host(), replica.port(), replica.publicKey()))
                                .toList()))
                .equals(Optional.of(founder));
    }

    /**
     * Returns the bytes that each founder signs with its approval key.
     *
     * @throws IllegalArgumentException if the configuration is not a genesis
     */
    public static byte[] signingPayload(ClusterConfig genesis) {
        if (genesis.era().number() > 0
                || !genesis.charter().exists()
                || !genesis.clients().isEmpty()) {
            throw new IllegalArgumentException("a genesis is a configuration of era 0 with a charter and no clients");
        }
        return Approvals.signingPayload(
                SIGNING_DOMAIN, genesis.clusterId(), genesis.charter().id());
    }

    /** Returns the names of the founders whose valid signature is not among the approvals. */
    public static List<String> missingApprovals(
            ClusterConfig genesis, List<Approval> approvals, SignatureScheme scheme) {
        byte[] payload = signingPayload(genesis);
        return genesis.charter().organizations().stream()
                .filter(founder -> approvals.stream()
                        .noneMatch(approval -> scheme.verify(founder.approvalKey(), payload, approval.signature())))
                .map(Organization::name)
                .toList();
    }
}
