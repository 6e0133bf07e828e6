package io.pbft.cli.cluster;

import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.ParameterValues;
import io.pbft.support.CliException;
import java.util.Map;
import java.util.TreeMap;
import picocli.CommandLine.Option;

/** Overrides the default or inherited parameters of a new cluster. */
public final class ParameterOptions {
    @Option(names = "--parameter", paramLabel = "NAME=VALUE", description = "Set a protocol parameter. Repeatable.")
    private Map<String, Integer> overrides = new TreeMap<>();

    /** @throws IllegalArgumentException if the resulting values are invalid */
    public ProtocolParameters applyTo(ProtocolParameters inherited) {
        int[] values = ParameterValues.toArray(inherited);
        // The new cluster numbers its replicas again.
        values[ParameterValues.names().indexOf("preferredPrimary")] = ProtocolParameters.NO_PREFERRED_PRIMARY;
        overrides.forEach((name, value) -> {
            if (!ParameterValues.names().contains(name)) {
                throw CliException.usage("--parameter: expected one of " + ParameterValues.names() + ", found " + name);
            }
            values[ParameterValues.names().indexOf(name)] = value;
        });
        return ParameterValues.fromArray(values);
    }
}
