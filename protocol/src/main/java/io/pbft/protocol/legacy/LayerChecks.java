package io.pbft.protocol.legacy;

import java.util.List;

/**
 * Describes the activation that rejects disabled services behind layers such as bundles and timers. Release 0.4.0 checks
 * only the outermost operation and executes the rest, so its clusters must keep doing that until all replicas are upgraded.
 * The activation has the form of a service version, so that the existing commands and proposals can perform it.
 */
public final class LayerChecks {
    /** The name to activate. An application's versioned service of this name takes precedence. */
    public static final String SERVICE = "pbft-layers";

    public static final int UNCHECKED_VERSION = 1;
    public static final int CHECKED_VERSION = 2;
    public static final List<Integer> VERSIONS = List.of(UNCHECKED_VERSION, CHECKED_VERSION);

    private LayerChecks() {}
}
