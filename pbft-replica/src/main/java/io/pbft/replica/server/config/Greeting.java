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
 * terms=after=0 clients=3 ...    the current execution parameters; see {@link TermsFile}
 * era=2                          the current era; omitted in era 0
 * founders=5f0c...               a digest of the initial clients and administrators, if the replicated state
 *                                defines them; sent only in era 0, because later members do not know them
 * prepared=5f0c...               the same digest for a version 1 cluster that is prepared for activation
 * service=bank 1 2               the service and the versions in this build; see {@link KeptService}
 * jars=bank 5f0c... 1 2          the services that were loaded from jars; see {@link ServiceBuild}
 * clients=3                      the number of known clients
 * clients.digests=5f0c...,...    digests of the first 3 clients, the first 2, and so on, up to {@value #DIGESTS_MAX}
 * </pre>
 */
public final class Greeting {
    private static final int DIGESTS_MAX = 64;
    private static final int DIGEST_CHARS = 16;
    private static final String TERMS = "terms";
    private static final String FOUNDERS = "founders";
    private static final String PREPARED = "prepared";
    private static final String ERA = "era";
    private static final String SERVICE = "service";
    private static final String JARS = "jars";

    /** The prefix that distinguishes a service difference from a configuration difference. */
    private static final String RUNS = "it runs ";

    private final Map<String, String> values;

    /** Element i is the digest of the first i clients. Empty in a peer's greeting. */
    private final List<String> digests;

    private Greeting(Map<String, String> values, List<String> digests) {
        this.values = values;
        this.digests = digests;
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
        values.put(TERMS, TermsFile.line(now));
        if (cluster.era().number() > 0) {
            values.put(ERA, Long.toString(cluster.era().number()));
        } else if (founders.exist()) {
            values.put(founders.after() == GenesisRegistry.NOT_YET ? PREPARED : FOUNDERS, digest(founders));
        }
        if (cluster.administrators().exist()) {
            // The replicated state defines the clients, so the list in the file is irrelevant.
            return new Greeting(values, List.of());
        }
        List<String> digests = digests(cluster.clients());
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
    Greeting with(KeptService service) {
        Map<String, String> more = new TreeMap<>(values);
        if (!service.name().isEmpty()) {
            more.put(SERVICE, service.text());
        }
        return new Greeting(more, digests);
    }

    /** Returns a copy that also names the service jars. */
    Greeting withJars(List<ServiceBuild> builds) {
        Map<String, String> more = new TreeMap<>(values);
        if (!builds.isEmpty()) {
            more.put(JARS, ServiceBuild.format(builds));
        }
        return new Greeting(more, digests);
    }

    /** Returns the service jars, or empty if their list is malformed. */
    Optional<List<ServiceBuild>> jars() {
        return ServiceBuild.parse(values.getOrDefault(JARS, ""));
    }

    private static String digest(GenesisRegistry founders) {
        WireWriter out = new WireWriter();
        out.u32(founders.needed());
        out.i64(founders.after());
        founders.registered().forEach(one -> one.put(out));
        return Digest.of(out.toBytes()).toHex().substring(0, DIGEST_CHARS);
    }

    private static String value(ProtocolParameters parameters, RecordComponent parameter) {
        try {
            return String.valueOf(parameter.getAccessor().invoke(parameters));
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("the accessors of a public record are public", e);
        }
    }

    private static List<String> digests(List<ClientInfo> clients) {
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
    boolean namesClients() {
        return values.containsKey("clients") && values.containsKey("clients.digests");
    }

    /** Returns the number of leading clients that have the same keys as in {@code own}, or -1 if keys differ. */
    private int clientsAsIn(Greeting own) {
        int theirs = clients();
        int common = Math.min(theirs, own.clients());
        String[] digests = values.getOrDefault("clients.digests", "").split(",");
        int place = theirs - common;
        boolean same = place < digests.length && digests[place].equals(own.digests.get(common));
        return same ? common : -1;
    }

    /** Returns whether both greetings have the same clients. */
    boolean hasClientsOf(Greeting own) {
        return clients() == own.clients() && clientsAsIn(own) == clients();
    }

    private int clients() {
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
        KeptService service = service();
        if (service.isOtherThan(own.service())) {
            return Optional.of(RUNS + service + ", this replica " + own.service()
                    + ": either two clusters share addresses and keys, or a machine runs the wrong"
                    + " program. Stop the misconfigured replicas");
        }
        Optional<ExecutionParameters> there = terms();
        Optional<ExecutionParameters> here = own.terms();
        if (there.isEmpty() || here.isEmpty() || !isInEraOf(own)) {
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
        String theirs = values.get(FOUNDERS);
        String ours = own.values.get(FOUNDERS);
        if ((theirs == null) != (ours == null)) {
            return conflict((theirs == null ? "here" : "there") + " the cluster has administrators, "
                    + (theirs == null ? "there" : "here") + " it has none: pbft upgrade activate was not run on all"
                    + " machines");
        }
        if (theirs != null && !theirs.equals(ours)) {
            return conflict("the two replicas have different initial clients or administrators");
        }
        // Parameters that apply from 0 match any starting point, because a replica that lost its disk reports 0.
        boolean sameStart = there.get().after() == here.get().after()
                || there.get().after() == 0
                || here.get().after() == 0;
        if (there.get().sameAs(here.get()) && sameStart) {
            return Optional.empty();
        }
        return conflict("operations are executed under " + TermsFile.line(there.get()) + " there, and under "
                + TermsFile.line(here.get()) + " here"
                + (sameStart && there.get().clients() != here.get().clients()
                        ? ""
                        : ": pbft params set was not run on all machines"));
    }

    /**
     * Returns whether the only difference is the number of clients that share the result cache. This happens if {@code
     * cluster.json} changed while replicas were first started with this version. It matters only if the cache is full.
     */
    boolean sharesOtherwise(Greeting own) {
        return !values.containsKey(FOUNDERS)
                && !own.values.containsKey(FOUNDERS)
                && withoutClients(values).equals(withoutClients(own.values));
    }

    private static String withoutClients(Map<String, String> values) {
        return values.getOrDefault(TERMS, "").replaceFirst(" clients=[0-9]+", "");
    }

    /** Configurations of different eras are not comparable, because one replica has yet to reach an era boundary. */
    private boolean isInEraOf(Greeting own) {
        return Objects.equals(values.get(ERA), own.values.get(ERA));
    }

    private static Optional<String> conflict(String reason) {
        return Optional.of(reason + ". Stop the replicas on the misconfigured machine. From a correct"
                + " machine, copy cluster.json, and copy the files terms and cluster.first.json (if it"
                + " exists) into each data directory");
    }

    /** Returns whether all differences concern the service instead of {@code cluster.json}. */
    public static boolean isOfPrograms(List<String> differences) {
        return !differences.isEmpty() && differences.stream().allMatch(each -> each.startsWith(RUNS));
    }

    private KeptService service() {
        try {
            return KeptService.parse(printable(values.getOrDefault(SERVICE, "")));
        } catch (NumberFormatException e) {
            return KeptService.UNNAMED;
        }
    }

    private Optional<ExecutionParameters> terms() {
        try {
            return Optional.ofNullable(values.get(TERMS)).map(TermsFile::parse);
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    /** Describes the differences between this peer's configuration and {@code own}, with the peer's values first. */
    List<String> differences(Greeting own) {
        List<String> differences = new ArrayList<>();
        if (!isInEraOf(own)) {
            return differences;
        }
        own.values.forEach((name, here) -> {
            String there = values.get(name);
            boolean isLeft = !name.startsWith("clients")
                    && !name.equals(TERMS)
                    && !name.equals(FOUNDERS)
                    && !name.equals(PREPARED)
                    && !name.equals(JARS)
                    && !name.equals(SERVICE);
            if (isLeft && there != null && !there.equals(here)) {
                differences.add(name + " is " + printable(there) + " there, " + here + " here");
            }
        });
        conflict(own).ifPresent(differences::add);
        if (!jars().map(Set::copyOf).equals(own.jars().map(Set::copyOf))) {
            differences.add(RUNS + "with " + printable(ServiceBuild.describe(jars().orElse(List.of())))
                    + ", this replica with " + ServiceBuild.describe(own.jars().orElse(List.of())));
        } else if (!service().equals(own.service()) && !service().isOtherThan(own.service())) {
            differences.add(RUNS + service() + ", this replica " + own.service());
        }
        if (!namesClients() || !own.namesClients()) {
            return differences;
        }
        int same = clientsAsIn(own);
        if (same < 0) {
            differences.add("some clients have a different key there");
        } else if (clients() != own.clients()) {
            differences.add("it knows " + clients() + " clients, this replica " + own.clients());
        }
        return differences;
    }

    /** Sanitizes text from a peer before it reaches a log or a terminal. */
    private static String printable(String value) {
        String cut = value.length() <= 200 ? value : value.substring(0, 200) + "...";
        return cut.replaceAll("[^\\x20-\\x7e]", "?");
    }
}
