package io.pbft.replica.server.config;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ClientInfo;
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

/**
 * The configuration summary that replicas exchange when they connect, to detect differing {@code cluster.json} files.
 * It consists of {@code name=value} lines in UTF-8. Unknown names are ignored, so that later versions can add more.
 *
 * <pre>
 * replica.2=10.0.0.3:7000        the configured address of replica 2
 * parameters.window=256
 * terms=after=0 clients=3 ...    the current execution parameters; see {@link ExecutionParametersFile}
 * era=2                          the current era; omitted in era 0
 * founders=5f0c...               a digest of the initial clients and administrators, if the replicated state
 *                                defines them; sent only in era 0, because later members do not know them
 * prepared=5f0c...               the same digest for a version 1 cluster that is prepared for activation
 * service=bank 1 2               the service and the versions in this build; see {@link ServiceIdentity}
 * jars=bank 5f0c... 1 2          the services that were loaded from jars; see {@link ServiceBuild}
 * clients=3                      the number of known clients
 * clients.digests=5f0c...,...    digests of the first 3 clients, the first 2, and so on, up to {@value #DIGESTS_MAX}
 * </pre>
 */
public final class Greeting {
    private static final int DIGESTS_MAX = 64;
    private static final int DIGEST_CHARS = 16;
    private static final String EXECUTION_PARAMETERS = "terms";
    private static final String GENESIS_REGISTRY = "founders";
    private static final String PREPARED = "prepared";
    private static final String ERA = "era";
    private static final String SERVICE = "service";
    private static final String JARS = "jars";

    /** The prefix that distinguishes a service difference from a configuration difference. */
    private static final String SERVICE_DIFFERENCE_PREFIX = "it runs ";

    private final Map<String, String> values;

    /** Element i is the digest of the first i clients. Empty in a peer's greeting. */
    private final List<String> clientDigests;

    private Greeting(Map<String, String> values, List<String> clientDigests) {
        this.values = values;
        this.clientDigests = clientDigests;
    }

    /** Creates the greeting of this replica. */
    public static Greeting of(ClusterConfig cluster, ExecutionParameters now) {
        return of(cluster, now, GenesisRegistry.NONE);
    }

    static Greeting of(ClusterConfig cluster, ExecutionParameters now, GenesisRegistry founders) {
        Map<String, String> values = new TreeMap<>();
        for (ReplicaInfo replica : cluster.replicas()) {
            // Replicas of every version compare this text, so an IPv6 address has no brackets here.
            values.put("replica." + replica.id(), replica.host() + ":" + replica.port());
        }
        for (RecordComponent parameter : ProtocolParameters.class.getRecordComponents()) {
            values.put("parameters." + parameter.getName(), value(cluster.parameters(), parameter));
        }
        values.put(EXECUTION_PARAMETERS, ExecutionParametersFile.formatLine(now));
        if (cluster.era().number() > 0) {
            values.put(ERA, Long.toString(cluster.era().number()));
        } else if (founders.hasAdministrators()) {
            values.put(
                    founders.activeAfterSeq() == GenesisRegistry.NOT_ACTIVATED ? PREPARED : GENESIS_REGISTRY,
                    digest(founders));
        }
        if (cluster.administrators().exist()) {
            // The replicated state defines the clients, so the list in the file is irrelevant.
            return new Greeting(values, List.of());
        }
        List<String> digests = clientDigests(cluster.clients());
        int clients = cluster.clients().size();
        List<String> last = new ArrayList<>();
        for (int size = clients; size >= 0 && last.size() < DIGESTS_MAX; size--) {
            last.add(digests.get(size));
        }
        values.put("clients", Integer.toString(clients));
        values.put("clients.digests", String.join(",", last));
        return new Greeting(values, digests);
    }

    /** Returns a copy that also names the service. */
    Greeting with(ServiceIdentity service) {
        Map<String, String> more = new TreeMap<>(values);
        if (!service.name().isEmpty()) {
            more.put(SERVICE, service.text());
        }
        return new Greeting(more, clientDigests);
    }

    /** Returns a copy that also names the service jars. */
    Greeting withJars(List<ServiceBuild> builds) {
        Map<String, String> more = new TreeMap<>(values);
        if (!builds.isEmpty()) {
            more.put(JARS, ServiceBuild.format(builds));
        }
        return new Greeting(more, clientDigests);
    }

    /** Returns the service jars, or empty if their list is malformed. */
    Optional<List<ServiceBuild>> jars() {
        return ServiceBuild.parse(values.getOrDefault(JARS, ""));
    }

    private static String digest(GenesisRegistry founders) {
        WireWriter out = new WireWriter();
        out.u32(founders.requiredApprovals());
        out.i64(founders.activeAfterSeq());
        founders.registrations().forEach(one -> one.put(out));
        return Digest.of(out.toBytes()).toHex().substring(0, DIGEST_CHARS);
    }

    private static String value(ProtocolParameters parameters, RecordComponent parameter) {
        try {
            return String.valueOf(parameter.getAccessor().invoke(parameters));
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("the accessors of a public record are public", e);
        }
    }

    private static List<String> clientDigests(List<ClientInfo> clients) {
        List<String> digests = new ArrayList<>(clients.size() + 1);
        Digest digest = Digest.ZERO;
        digests.add(digest.toHex().substring(0, DIGEST_CHARS));
        for (ClientInfo client : clients) {
            digest = Digest.of(digest.toBytes().concat(client.publicKey().encoded()));
            digests.add(digest.toHex().substring(0, DIGEST_CHARS));
        }
        return digests;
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
        return new Greeting(values, List.of());
    }

    /** Returns whether the greeting lists clients. */
    boolean listsClients() {
        return values.containsKey("clients") && values.containsKey("clients.digests");
    }

    /** Returns the number of leading clients that have the same keys as in {@code own}, or -1 if keys differ. */
    private int matchingClientCount(Greeting own) {
        int theirs = clientCount();
        int common = Math.min(theirs, own.clientCount());
        String[] digests = values.getOrDefault("clients.digests", "").split(",");
        int place = theirs - common;
        boolean same = place < digests.length && digests[place].equals(own.clientDigests.get(common));
        return same ? common : -1;
    }

    /** Returns whether both greetings have the same clients. */
    boolean hasSameClients(Greeting own) {
        return clientCount() == own.clientCount() && matchingClientCount(own) == clientCount();
    }

    private int clientCount() {
        try {
            return Math.max(0, Integer.parseInt(values.getOrDefault("clients", "0")));
        } catch (NumberFormatException e) {
            return 0;
        }
    }

    /**
     * Explains why a replica with this configuration would diverge from one with {@code own}, and how to fix it.
     * Returns empty if there is no conflict or the greeting lacks the information.
     */
    Optional<String> conflict(Greeting own) {
        ServiceIdentity service = service();
        if (service.conflictsWith(own.service())) {
            return Optional.of(SERVICE_DIFFERENCE_PREFIX + service + ", this replica " + own.service()
                    + ": either two clusters share addresses and keys, or a machine runs the wrong"
                    + " program. Stop the misconfigured replicas");
        }
        Optional<ExecutionParameters> there = executionParameters();
        Optional<ExecutionParameters> here = own.executionParameters();
        if (there.isEmpty() || here.isEmpty() || !isInSameEra(own)) {
            return Optional.empty();
        }
        String prepared = values.get(PREPARED);
        String preparedHere = own.values.get(PREPARED);
        if (prepared != null && preparedHere != null && !prepared.equals(preparedHere)) {
            return conflict("the two replicas were prepared with different clients or administrators");
        }
        if (prepared != null || preparedHere != null) {
            // A prepared replica behaves like any other until activation, and then follows the replicated state.
            return Optional.empty();
        }
        String theirs = values.get(GENESIS_REGISTRY);
        String ours = own.values.get(GENESIS_REGISTRY);
        if ((theirs == null) != (ours == null)) {
            return conflict((theirs == null ? "here" : "there") + " the cluster has administrators, "
                    + (theirs == null ? "there" : "here") + " it has none: pbft upgrade activate was not run on all"
                    + " machines");
        }
        if (theirs != null && !theirs.equals(ours)) {
            return conflict("the two replicas have different initial clients or administrators");
        }
        // Parameters that apply from 0 match any starting point, because a replica that lost its disk reports 0.
        boolean sameStart = there.get().afterSeq() == here.get().afterSeq()
                || there.get().afterSeq() == 0
                || here.get().afterSeq() == 0;
        if (there.get().hasSameValues(here.get()) && sameStart) {
            return Optional.empty();
        }
        return conflict("operations are executed under " + ExecutionParametersFile.formatLine(there.get())
                + " there, and under "
                + ExecutionParametersFile.formatLine(here.get()) + " here"
                + (sameStart && there.get().clients() != here.get().clients()
                        ? ""
                        : ": pbft params set was not run on all machines"));
    }

    /**
     * Returns whether the only difference is the number of clients that share the result cache. This happens if {@code
     * cluster.json} changed while replicas were first started with this version. It matters only if the cache is full.
     */
    boolean differsOnlyInClientCount(Greeting own) {
        return !values.containsKey(GENESIS_REGISTRY)
                && !own.values.containsKey(GENESIS_REGISTRY)
                && withoutClients(values).equals(withoutClients(own.values));
    }

    private static String withoutClients(Map<String, String> values) {
        return values.getOrDefault(EXECUTION_PARAMETERS, "").replaceFirst(" clients=[0-9]+", "");
    }

    /** Configurations of different eras are not comparable, because one replica has yet to reach an era boundary. */
    private boolean isInSameEra(Greeting own) {
        return Objects.equals(values.get(ERA), own.values.get(ERA));
    }

    private static Optional<String> conflict(String reason) {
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
            return ServiceIdentity.parse(sanitize(values.getOrDefault(SERVICE, "")));
        } catch (NumberFormatException e) {
            return ServiceIdentity.UNNAMED;
        }
    }

    private Optional<ExecutionParameters> executionParameters() {
        try {
            return Optional.ofNullable(values.get(EXECUTION_PARAMETERS)).map(ExecutionParametersFile::parse);
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    /** Describes the differences between this peer's configuration and {@code own}, with the peer's values first. */
    List<String> differences(Greeting own) {
        List<String> differences = new ArrayList<>();
        if (!isInSameEra(own)) {
            return differences;
        }
        own.values.forEach((name, here) -> {
            String there = values.get(name);
            boolean isLeft = !name.startsWith("clients")
                    && !name.equals(EXECUTION_PARAMETERS)
                    && !name.equals(GENESIS_REGISTRY)
                    && !name.equals(PREPARED)
                    && !name.equals(JARS)
                    && !name.equals(SERVICE);
            if (isLeft && there != null && !there.equals(here)) {
                differences.add(name + " is " + sanitize(there) + " there, " + here + " here");
            }
        });
        conflict(own).ifPresent(differences::add);
        if (!jars().map(Set::copyOf).equals(own.jars().map(Set::copyOf))) {
            differences.add(SERVICE_DIFFERENCE_PREFIX + "with "
                    + sanitize(ServiceBuild.describe(jars().orElse(List.of()))) + ", this replica with "
                    + ServiceBuild.describe(own.jars().orElse(List.of())));
        } else if (!service().equals(own.service()) && !service().conflictsWith(own.service())) {
            differences.add(SERVICE_DIFFERENCE_PREFIX + service() + ", this replica " + own.service());
        }
        if (!listsClients() || !own.listsClients()) {
            return differences;
        }
        int same = matchingClientCount(own);
        if (same < 0) {
            differences.add("some clients have a different key there");
        } else if (clientCount() != own.clientCount()) {
            differences.add("it knows " + clientCount() + " clients, this replica " + own.clientCount());
        }
        return differences;
    }

    /** Sanitizes text from a peer before it reaches a log or a terminal. */
    private static String sanitize(String value) {
        String cut = value.length() <= 200 ? value : value.substring(0, 200) + "...";
        return cut.replaceAll("[^\\x20-\\x7e]", "?");
    }
}
