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
import java.util.TreeMap;

/**
 * What a replica tells the others of its configuration when they meet, so that different {@code cluster.json} files are
 * noticed: lines of a name and a value, in UTF-8. A version ignores names that it does not know, so that others may be
 * added.
 *
 * <pre>
 *   replica.2=10.0.0.3:7000              where it looks for replica 2
 *   parameters.window=256
 *   terms=after=0 clients=3 ...          what it executes under now: {@link TermsFile}
 *   era=2                                which it is in, from the first border on
 *   founders=5f0c...                     with whom its cluster began, where the replicated state says who is served; until
 *                                        the first border, as whoever comes later did not see that beginning
 *   prepared=5f0c...                     the same of a cluster of version 1, where an administrator may let them begin
 *   service=bank 1 2                     which service it runs, and which versions of it its build has; {@link KeptService}
 *   clients=3                            how many clients it knows
 *   clients.digests=5f0c...,...          of the first 3 of them, of the first 2, and so on, {@value #DIGESTS_MAX} at most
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

    /** What a difference of programs begins with, and none of configurations. */
    private static final String RUNS = "it runs ";

    private final Map<String, String> values;

    /** For its own configuration: of the first clients, of one more each time. */
    private final List<String> digests;

    private Greeting(Map<String, String> values, List<String> digests) {
        this.values = values;
        this.digests = digests;
    }

    /** What this replica says. */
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
            // The replicated state says who the clients are; what the file says about them does not matter.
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

    /** The same of a replica that runs this service. */
    Greeting with(KeptService service) {
        Map<String, String> more = new TreeMap<>(values);
        if (!service.name().isEmpty()) {
            more.put(SERVICE, service.text());
        }
        return new Greeting(more, digests);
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

    /** What another replica said. What cannot be read says nothing. */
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

    /** Whether it says which clients it knows. */
    boolean namesClients() {
        return values.containsKey("clients") && values.containsKey("clients.digests");
    }

    /** How many of the first clients in {@code own} it knows by the same keys; -1: it has other keys for some. */
    private int clientsAsIn(Greeting own) {
        int theirs = clients();
        int common = Math.min(theirs, own.clients());
        String[] digests = values.getOrDefault("clients.digests", "").split(",");
        int place = theirs - common;
        boolean same = place < digests.length && digests[place].equals(own.digests.get(common));
        return same ? common : -1;
    }

    /** Whether it knows the same clients. */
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
     * Why a replica with this configuration comes to another state than one with {@code own}, and what to do; empty: it does
     * not, or does not say.
     */
    Optional<String> conflict(Greeting own) {
        KeptService service = service();
        if (service.isOtherThan(own.service())) {
            return Optional.of(RUNS + service + ", this replica " + own.service()
                    + ": two clusters have got the same addresses and keys, or a machine the wrong program. Stop the"
                    + " replicas that are wrong");
        }
        Optional<ExecutionParameters> there = terms();
        Optional<ExecutionParameters> here = own.terms();
        if (there.isEmpty() || here.isEmpty() || !isInEraOf(own)) {
            return Optional.empty();
        }
        String prepared = values.get(PREPARED);
        String preparedHere = own.values.get(PREPARED);
        if (prepared != null && preparedHere != null && !prepared.equals(preparedHere)) {
            return conflict("the cluster is to have other clients or administrators there than here");
        }
        if (prepared != null || preparedHere != null) {
            // It does as any other replica until the state says more, and then as the state says.
            return Optional.empty();
        }
        String theirs = values.get(FOUNDERS);
        String ours = own.values.get(FOUNDERS);
        if ((theirs == null) != (ours == null)) {
            return conflict((theirs == null ? "here" : "there") + " the cluster has administrators, "
                    + (theirs == null ? "there" : "here") + " it has none: pbft upgrade activate was not given on all"
                    + " machines");
        }
        if (theirs != null && !theirs.equals(ours)) {
            return conflict("the cluster began with other clients or administrators there than here");
        }
        // What has held since the first start holds after any number: whoever lost its disk says so.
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
                        : ": pbft params set was not given on all machines"));
    }

    /**
     * Whether they differ in no more than the number of clients that share the results that are kept, as replicas do that started
     * with this version while {@code cluster.json} changed. It matters only where that room is short.
     */
    boolean sharesOtherwise(Greeting own) {
        return !values.containsKey(FOUNDERS)
                && !own.values.containsKey(FOUNDERS)
                && withoutClients(values).equals(withoutClients(own.values));
    }

    private static String withoutClients(Map<String, String> values) {
        return values.getOrDefault(TERMS, "").replaceFirst(" clients=[0-9]+", "");
    }

    /** Otherwise one of the two has yet to come to a border, and what is configured otherwise changes there. */
    private boolean isInEraOf(Greeting own) {
        return Objects.equals(values.get(ERA), own.values.get(ERA));
    }

    private static Optional<String> conflict(String reason) {
        return Optional.of(reason + ". Stop the replicas of the machine that is wrong, and copy from another one:"
                + " cluster.json, and into each replica's folder the files terms and, if there is one,"
                + " cluster.first.json");
    }

    /** Whether another program makes the difference, and not another {@code cluster.json}. */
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

    /** In which points another replica has another configuration than {@code own}, in words; its own first. */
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
                    && !name.equals(SERVICE);
            if (isLeft && there != null && !there.equals(here)) {
                differences.add(name + " is " + printable(there) + " there, " + here + " here");
            }
        });
        conflict(own).ifPresent(differences::add);
        if (!service().equals(own.service()) && !service().isOtherThan(own.service())) {
            differences.add(RUNS + service() + ", this replica " + own.service());
        }
        if (!namesClients() || !own.namesClients()) {
            return differences;
        }
        int same = clientsAsIn(own);
        if (same < 0) {
            differences.add("some clients have another key there than here");
        } else if (clients() != own.clients()) {
            differences.add("it knows " + clients() + " clients, this replica " + own.clients());
        }
        return differences;
    }

    /** Text from another process goes into a log and onto a terminal, so it is cleaned. */
    private static String printable(String value) {
        String cut = value.length() <= 200 ? value : value.substring(0, 200) + "...";
        return cut.replaceAll("[^\\x20-\\x7e]", "?");
    }
}
