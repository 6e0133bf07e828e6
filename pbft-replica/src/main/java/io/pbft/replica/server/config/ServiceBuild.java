package io.pbft.replica.server.config;

import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Identifies the code of a service that was loaded from a jar. The text form is {@code bank 5f0c... 1 2}.
 *
 * @param digest the SHA-256 digest of the jar, in hexadecimal
 * @param versions the versions of the service in the jar, in ascending order
 */
public record ServiceBuild(String name, String digest, List<Integer> versions) {
    private static final Pattern TEXT_PATTERN = Pattern.compile("[a-z0-9-]{1,32} [0-9a-f]{64}(?: [0-9]{1,9})++");
    private static final int DIGEST_CHARS_SHOWN = 12;

    public ServiceBuild {
        versions = List.copyOf(versions);
    }

    public static String format(List<ServiceBuild> builds) {
        return builds.stream().map(ServiceBuild::text).collect(Collectors.joining(","));
    }

    private String text() {
        return name + " " + digest
                + versions.stream().map(version -> " " + version).collect(Collectors.joining());
    }

    /** Parses the result of {@link #format}, or returns empty if the text is malformed. */
    public static Optional<List<ServiceBuild>> parse(String text) {
        List<String> parts = text.isEmpty() ? List.of() : List.of(text.split(",", -1));
        if (!parts.stream().allMatch(TEXT_PATTERN.asMatchPredicate())) {
            return Optional.empty();
        }
        return Optional.of(parts.stream()
                .map(part -> part.split(" ", -1))
                .map(words -> new ServiceBuild(
                        words[0],
                        words[1],
                        Arrays.stream(words).skip(2).map(Integer::valueOf).toList()))
                .toList());
    }

    /**
     * Returns whether replicas may run these two sets of builds side by side. They need the same services. The jars
     * of a service must be identical, unless they are steps of an upgrade, with different but overlapping versions.
     */
    static boolean areCompatible(List<ServiceBuild> some, List<ServiceBuild> others) {
        return some.size() == others.size()
                && some.stream().allMatch(candidate -> others.stream().anyMatch(candidate::isCompatibleWith));
    }

    static List<ServiceBuild> except(List<ServiceBuild> builds, Set<String> names) {
        return builds.stream().filter(build -> !names.contains(build.name)).toList();
    }

    private boolean isCompatibleWith(ServiceBuild other) {
        return name.equals(other.name)
                && (versions.equals(other.versions)
                        ? digest.equals(other.digest)
                        : !Collections.disjoint(versions, other.versions));
    }

    /** Returns the service and the version at which it starts on an empty state. */
    String nameAndStartVersion() {
        return name + " " + versions.get(0);
    }

    /** Describes builds for use in a message. */
    public static String describe(List<ServiceBuild> builds) {
        return builds.isEmpty()
                ? "no service jar"
                : builds.stream()
                        .map(build -> build.name + " " + build.versions + " (SHA-256 "
                                + build.digest.substring(0, DIGEST_CHARS_SHOWN) + ")")
                        .collect(Collectors.joining(" and "));
    }
}
