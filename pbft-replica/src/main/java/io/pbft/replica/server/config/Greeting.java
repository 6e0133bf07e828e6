package io.pbft.replica.server.config;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.GenesisRegistry;
import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The configuration summary that replicas exchange when they connect, to detect differing {@code cluster.json} files.
 * It consists of {@code name=value} lines in UTF-8. Unknown names are ignored, so that later versions can add more.
 *
 * <pre>
 * replica.2=10.0.0.3:7000        the configured address of replica 2
 * parameters.window=256
 * terms=after=0 clients=3 ...    the current execution parameters; see {@link ExecutionParametersFile}
 * era=2                          the current era; omitted in era 0
 * founders=5f0c...               a digest of the initial clients and administrators;
 *                                sent only in era 0, because later members do not know them
 * prepared=5f0c...               the same digest if the registry was activated online; see {@link RegistryMigration}
 * service=bank 1 2               the service and the versions in this build; see {@link ServiceIdentity}
 * jars=bank 5f0c... 1 2          the services that were loaded from jars; see {@link ServiceBuild}
 * pinned=bank,shop               the services that have pinned jars, and so no longer need those in "jars"
 * reads=monotonic                tells clients that no read returns an earlier state than this process has reached
 * certifies=reads                tells clients that this replica answers certified reads
 * </pre>
 */
public final class Greeting {
    private static final int DIGEST_CHARS = 16;
    private static final String EXECUTION_PARAMETERS_KEY = "terms";
    private static final String GENESIS_REGISTRY_KEY = "founders";
    private static final String PREPARED_REGISTRY_KEY = "prepared";
    private static final String ERA_KEY = "era";
    private static final String SERVICE_KEY = "service";
    private static final String JARS_KEY = "jars";
    private static final String PINNED_KEY = "pinned";

    /** Sent only if the ledger is enabled. */
    private static final String LEDGER_KEY = "parameters.ledger";

    /** The prefix that distinguishes a service difference from a configuration difference. */
    private static final String SERVICE_DIFFERENCE_PREFIX = "it runs ";

    private final Map<String, String> values;

    private Greeting(Map<String, String> values) {
        this.values = values;
    }

    /** Creates the greeting of this replica. */
    public static Greeting of(ClusterConfig cluster, ExecutionParameters now, GenesisRegistry founders) {
        Map<String, String> values = new TreeMap<>();
        for (ReplicaInfo replica : cluster.replicas()) {
            // Replicas of every version compare this text, so an IPv6 address has no brackets here.
            values.put("replica." + replica.id(), replica.host() + ":" + replica.port());
        }
        for (RecordComponent parameter : ProtocolParameters.class.getRecordComponents()) {
            values.put("parameters." + parameter.getName(), parameterValue(cluster.parameters(), parameter));
        }
        values.remove(LEDGER_KEY, "0");
        values.put("reads", "monotonic");
        values.put("certifies", "reads");
        values.remove("parameters.preferredPrimary", Integer.toString(ProtocolParameters.NO_PREFERRED_PRIMARY));
        values.put(EXECUTION_PARAMETERS_KEY, ExecutionParametersFile.formatLine(now));
        if (cluster.era().number() > 0) {
            values.put(ERA_KEY, Long.toString(cluster.era().number()));
        } else {
            values.put(
                    founders.activeAfterSeq() == GenesisRegistry.NOT_ACTIVATED
                            ? PREPARED_REGISTRY_KEY
                            : GENESIS_REGISTRY_KEY,
                    digest(founders));
        }
        return new Greeting(values);
    }

    /** Returns a copy that also names the service. */
    Greeting withService(ServiceIdentity service) {
        Map<String, String> more = new TreeMap<>(values);
        if (!service.name().isEmpty()) {
            more.put(SERVICE_KEY, service.text());
        }
        return new Greeting(more);
    }

    /** Returns a copy that also names the service jars. */
    Greeting withJars(List<ServiceBuild> builds) {
        Map<String, String> more = new TreeMap<>(values);
        if (!builds.isEmpty()) {
            more.put(JARS_KEY, ServiceBuild.format(builds));
        }
        return new Greeting(more);
    }

    Greeting withPinnedServices(Set<String> names) {
        Map<String, String> more = new TreeMap<>(values);
        if (!names.isEmpty()) {
            more.put(PINNED_KEY, String.join(",", new TreeSet<>(names)));
        }
        return new Greeting(more);
    }

    Set<String> pinnedServices() {
        return Set.copyOf(List.of(values.getOrDefault(PINNED_KEY, "").split(",", -1)));
    }

    /** Returns the jars of the services that neither greeting reports as pinned. */
    private Optional<Set<ServiceBuild>> jarsInUse(Greeting other) {
        return jars().map(all ->
                Set.copyOf(ServiceBuild.except(ServiceBuild.except(all, pinnedServices()), other.pinnedServices())));
    }

    /** Returns the service jars, or empty if their list is malformed. */
    Optional<List<ServiceBuild>> jars() {
        return ServiceBuild.parse(values.getOrDefault(JARS_KEY, ""));
    }

    private static String digest(GenesisRegistry founders) {
        WireWriter out = new WireWriter();
        out.u32(founders.requiredApprovals());
        out.i64(founders.activeAfterSeq());
        founders.registrations().forEach(item -> item.put(out));
        return Digest.of(out.toBytes()).toHex().substring(0, DIGEST_CHARS);
    }

    private static String parameterValue(ProtocolParameters parameters, RecordComponent parameter) {
        try {
            return String.valueOf(parameter.getAccessor().invoke(parameters));
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("the accessors of a public record are public", e);
        }
    }

    public Bytes encode() {
        StringBuilder text = new StringBuilder();
        values.forEach(
                (name, value) -> text.append(name).append('=').append(value).append('\n'));
        return Bytes.utf8(text.toString());
    }

    /** Parses a peer's greeting and skips malformed lines. */
    static Greeting decode(Bytes greeting) {
        Map<String, String> values = new TreeMap<>();
        for (String line : greeting.toUtf8().split("\n")) {
            int end = line.indexOf('=');
            if (end > 0) {
                values.put(line.substring(0, end), line.substring(end + 1));
            }
        }
        return new Greeting(values);
    }

    /**
     * Explains why a replica with this configuration would diverge from one with {@code local}, and how to fix it.
     * Returns empty if there is no conflict or the greeting lacks the information.
     */
    Optional<String> conflictReason(Greeting local) {
        ServiceIdentity service = service();
        if (service.conflictsWith(local.service())) {
            return Optional.of(SERVICE_DIFFERENCE_PREFIX + service + ", this replica " + local.service()
                    + ": either two clusters share addresses and keys, or a machine runs the wrong"
                    + " program. Stop the misconfigured replicas");
        }
        Optional<ExecutionParameters> remoteValue = executionParameters();
        Optional<ExecutionParameters> localValue = local.executionParameters();
        if (remoteValue.isEmpty() || localValue.isEmpty() || !isInSameEra(local)) {
            return Optional.empty();
        }
        String prepared = values.get(PREPARED_REGISTRY_KEY);
        String preparedHere = local.values.get(PREPARED_REGISTRY_KEY);
        if (prepared != null && preparedHere != null && !prepared.equals(preparedHere)) {
            return conflictReason("the two replicas were prepared with different clients or administrators");
        }
        if (prepared != null || preparedHere != null) {
            // The state has the activation point, so a replica that has lost its disk need not know of the preparation.
            return isMigratedOffline() || local.isMigratedOffline()
                    ? conflictReason("one replica was migrated with pbft upgrade activate, and the other was not")
                    : Optional.empty();
        }
        String theirs = values.get(GENESIS_REGISTRY_KEY);
        String ours = local.values.get(GENESIS_REGISTRY_KEY);
        if (!Objects.equals(theirs, ours)) {
            return conflictReason("the two replicas have different initial clients or administrators");
        }
        // Parameters that apply from 0 match any starting point, because a replica that lost its disk reports 0.
        boolean sameStart = remoteValue.get().afterSeq() == localValue.get().afterSeq()
                || remoteValue.get().afterSeq() == 0
                || localValue.get().afterSeq() == 0;
        if (remoteValue.get().hasSameValues(localValue.get()) && sameStart) {
            return Optional.empty();
        }
        return conflictReason("operations are executed under " + ExecutionParametersFile.formatLine(remoteValue.get())
                + " there, and under "
                + ExecutionParametersFile.formatLine(localValue.get()) + " here");
    }

    private boolean isMigratedOffline() {
        return values.containsKey(GENESIS_REGISTRY_KEY)
                && executionParameters().filter(terms -> terms.afterSeq() > 0).isPresent();
    }

    /** Configurations of different eras are not comparable, because one replica has yet to reach an era boundary. */
    private boolean isInSameEra(Greeting local) {
        return Objects.equals(values.get(ERA_KEY), local.values.get(ERA_KEY));
    }

    private static Optional<String> conflictReason(String reason) {
        return Optional.of(reason + ". Stop the replicas on the misconfigured machine. From a correct"
                + " machine, copy cluster.json, and copy the files terms and cluster.first.json (if it"
                + " exists) into each data directory");
    }

    /** Returns whether all differences concern the service instead of {@code cluster.json}. */
    public static boolean areServiceDifferences(List<String> differences) {
        return !differences.isEmpty()
                && differences.stream().allMatch(each -> each.startsWith(SERVICE_DIFFERENCE_PREFIX));
    }

    private ServiceIdentity service() {
        try {
            return ServiceIdentity.parse(sanitize(values.getOrDefault(SERVICE_KEY, "")));
        } catch (NumberFormatException e) {
            return ServiceIdentity.UNNAMED;
        }
    }

    private Optional<ExecutionParameters> executionParameters() {
        try {
            return Optional.ofNullable(values.get(EXECUTION_PARAMETERS_KEY)).map(ExecutionParametersFile::parse);
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    /** Describes the differences between this peer's configuration and {@code local}, with the peer's values first. */
    List<String> differences(Greeting local) {
        List<String> differences = new ArrayList<>();
        if (!isInSameEra(local)) {
            return differences;
        }
        local.values.forEach((name, localValue) -> {
            String remoteValue = values.getOrDefault(name, name.equals(LEDGER_KEY) ? "0" : null);
            boolean isLeft = !name.equals(EXECUTION_PARAMETERS_KEY)
                    && !name.equals(GENESIS_REGISTRY_KEY)
                    && !name.equals(PREPARED_REGISTRY_KEY)
                    && !name.equals(JARS_KEY)
                    && !name.equals(PINNED_KEY)
                    && !name.equals(SERVICE_KEY);
            if (isLeft && remoteValue != null && !remoteValue.equals(localValue)) {
                differences.add(name + " is " + sanitize(remoteValue) + " there, " + localValue + " here");
            }
        });
        conflictReason(local).ifPresent(differences::add);
        if (!jarsInUse(local).equals(local.jarsInUse(this))) {
            differences.add(SERVICE_DIFFERENCE_PREFIX + "with "
                    + sanitize(ServiceBuild.describe(jars().orElse(List.of()))) + ", this replica with "
                    + ServiceBuild.describe(local.jars().orElse(List.of())));
        } else if (!service().equals(local.service()) && !service().conflictsWith(local.service())) {
            differences.add(SERVICE_DIFFERENCE_PREFIX + service() + ", this replica " + local.service());
        }
        return differences;
    }

    /** Sanitizes text from a peer before it reaches a log or a terminal. */
    private static String sanitize(String value) {
        String cut = value.length() <= 200 ? value : value.substring(0, 200) + "...";
        return cut.replaceAll("[^\\x20-\\x7e]", "?");
    }
}
