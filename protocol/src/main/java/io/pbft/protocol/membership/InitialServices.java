package io.pbft.protocol.membership;

import io.pbft.protocol.BuiltInService;
import java.util.EnumSet;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The services with which the founders start a cluster. The cluster's ID records them, so replicas cannot disagree about them.
 *
 * @param disabled the built-in services that are disabled until the cluster changes its settings
 * @param embedded whether replicas may run embedded or unpinned services, which need the {@link OutcomeConfirmation}
 */
public record InitialServices(Set<BuiltInService> disabled, boolean embedded) {
    /** The name in {@code --services} that stands for embedded and unpinned services. */
    public static final String EMBEDDED_NAME = "embedded";

    public static final InitialServices ALL = new InitialServices(Set.of(), true);

    /** The default of a genesis: the key-value service and pinned jars. */
    public static final InitialServices KEY_VALUE = new InitialServices(EnumSet.allOf(BuiltInService.class), false);

    /** Follows the bits of the built-in services. */
    private static final int EMBEDDED_BIT = 8;

    public InitialServices {
        disabled = BuiltInService.fromMask(BuiltInService.toMask(disabled));
    }

    static InitialServices fromMask(int mask) {
        return new InitialServices(BuiltInService.fromMask(mask & ~EMBEDDED_BIT), (mask & EMBEDDED_BIT) != 0);
    }

    public int toMask() {
        return BuiltInService.toMask(disabled) | (embedded ? EMBEDDED_BIT : 0);
    }

    public InitialServices withEmbedded(boolean allowed) {
        return new InitialServices(disabled, allowed);
    }

    /** Returns the value of {@code --services} that selects these services. */
    public String toOption() {
        Stream<String> enabled = Stream.of(BuiltInService.values())
                .filter(service -> !disabled.contains(service))
                .map(BuiltInService::serviceName);
        return Stream.concat(Stream.of("kv"), enabled).collect(Collectors.joining(","))
                + (embedded ? "," + EMBEDDED_NAME : "");
    }
}
