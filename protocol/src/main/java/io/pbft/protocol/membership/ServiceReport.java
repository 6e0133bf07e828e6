package io.pbft.protocol.membership;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.pbft.crypto.Digest;
import io.pbft.protocol.service.JarVersion;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BinaryOperator;
import java.util.stream.Stream;

/**
 * The services in one replica's status.
 *
 * @param active the services that have versions, as of the replica's last executed operation
 * @param jars the pinned jars that the replica holds, except those of past versions
 * @param hostsJars whether the replica's state machine can run pinned jars
 * @param withoutLimits the services whose active pinned jar has no work limits
 * @param conditions the suspensions, failed timers and table changes, from feature level 5 on
 * @param rules the rules of each service whose pinned jar has work limits
 * @param classPath the services other than pinned jars, with "" for the unnamed one, or none if they are unknown
 * @param platform the Java release and the version of its time zone data, or "" if they are unknown
 * @param hasEmbedded whether the replica has a service that is neither built in nor a pinned jar
 */
@JsonIgnoreProperties(ignoreUnknown = true)
public record ServiceReport(
        List<Entry> active,
        List<Entry> jars,
        boolean hostsJars,
        List<String> withoutLimits,
        List<ServiceCondition> conditions,
        Map<String, JarRules> rules,
        List<String> classPath,
        String platform,
        boolean hasEmbedded) {
    /** The report of a replica that names no services. */
    public static final ServiceReport NONE = new ServiceReport(List.of(), List.of(), false);

    public static final String PINNED = "pinned";
    public static final String RETIRED = "retired";
    public static final String RELEASES = "releases";
    public static final String BUILT_IN = "built-in";

    /**
     * One version of a service. The constructor restricts the text, because it comes from a replica and reaches terminals.
     *
     * @param kind {@value #PINNED}, {@value #RETIRED}, {@value #RELEASES} or {@value #BUILT_IN}
     * @param sha256 the digest of the jar in hexadecimal, or an empty string if there is no jar
     */
    @JsonIgnoreProperties(ignoreUnknown = true)
    public record Entry(String name, int version, String kind, String sha256) {
        public Entry {
            if (!name.matches("[a-z0-9-]{1,32}")
                    || !kind.matches("[a-z-]{1,16}")
                    || !sha256.matches("([0-9a-f]{64})?")) {
                throw new IllegalArgumentException("the description of a service is malformed");
            }
        }

        public static Entry of(JarVersion jar) {
            return jar.isRetired()
                    ? new Entry(jar.service(), jar.version(), RETIRED, "")
                    : new Entry(
                            jar.service(), jar.version(), PINNED, jar.digest().toHex());
        }

        /** Reverses {@link #of}, or returns empty for a service that has never had a pinned jar. */
        public Optional<JarVersion> toJarVersion() {
            return switch (kind) {
                case PINNED -> Optional.of(new JarVersion(name, version, Digest.fromHex(sha256)));
                case RETIRED -> Optional.of(JarVersion.retired(name, version));
                default -> Optional.empty();
            };
        }

        /** Returns a phrase such as "version 2 of the service bank (sha256 5f0c...)". */
        public String describe() {
            return "version " + version + " of the service " + name + " (sha256 " + sha256 + ")";
        }
    }

    public ServiceReport {
        active = List.copyOf(active);
        jars = List.copyOf(jars);
        withoutLimits = List.copyOf(Objects.requireNonNullElse(withoutLimits, List.of()));
        conditions = List.copyOf(Objects.requireNonNullElse(conditions, List.of()));
        rules = Collections.unmodifiableMap(new TreeMap<>(Objects.requireNonNullElse(rules, Map.of())));
        classPath = Objects.requireNonNullElse(classPath, List.<String>of()).stream()
                .filter(name -> name.matches("[a-z0-9-]{0,32}"))
                .toList();
        platform = platform != null && platform.matches("Java \\d{1,3} with time zone data \\w{1,16}") ? platform : "";
    }

    /** Creates a report without a platform. */
    public ServiceReport(
            List<Entry> active,
            List<Entry> jars,
            boolean hostsJars,
            List<String> withoutLimits,
            List<ServiceCondition> conditions,
            Map<String, JarRules> rules,
            List<String> classPath) {
        this(active, jars, hostsJars, withoutLimits, conditions, rules, classPath, "", false);
    }

    /** Creates a report without conditions or rules. */
    public ServiceReport(List<Entry> active, List<Entry> jars, boolean hostsJars, List<String> withoutLimits) {
        this(active, jars, hostsJars, withoutLimits, List.of(), Map.of(), List.of());
    }

    /** Creates a report that names no jar without work limits. */
    public ServiceReport(List<Entry> active, List<Entry> jars, boolean hostsJars) {
        this(active, jars, hostsJars, List.of());
    }

    /** Returns the active services whose pinned jar the replica lacks. */
    public List<Entry> missingJars() {
        return active.stream()
                .filter(service -> service.kind.equals(PINNED) && !jars.contains(service))
                .toList();
    }

    /** Returns the rules that at least {@code needed} replicas report for an active service. */
    public static Optional<JarRules> confirmedRules(Collection<ServiceReport> reports, Entry service, int needed) {
        List<JarRules> claims = reports.stream()
                .filter(report -> report.active.contains(service))
                .flatMap(report -> Stream.ofNullable(report.rules.get(service.name)))
                .toList();
        return claims.stream()
                .filter(rules -> Collections.frequency(claims, rules) >= needed)
                .findFirst();
    }

    /** Returns the latest state of each service that at least {@code needed} replicas report, in the order of the names. */
    public static List<Entry> confirmed(Collection<ServiceReport> reports, int needed) {
        Comparator<Entry> age = Comparator.comparingInt(Entry::version)
                .thenComparing(entry -> entry.kind.equals(RETIRED))
                .thenComparing(Entry::sha256);
        Map<Entry, Integer> counts = new HashMap<>();
        Map<String, Entry> latest = new TreeMap<>();
        for (ServiceReport report : reports) {
            for (Entry entry : report.active.stream().distinct().toList()) {
                if (counts.merge(entry, 1, Integer::sum) >= needed) {
                    latest.merge(entry.name, entry, BinaryOperator.maxBy(age));
                }
            }
        }
        return List.copyOf(latest.values());
    }
}
