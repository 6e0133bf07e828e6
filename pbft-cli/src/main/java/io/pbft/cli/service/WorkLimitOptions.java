package io.pbft.cli.service;

import io.pbft.protocol.governance.Action;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.host.HostedJar;
import io.pbft.support.CliException;
import java.util.Optional;
import picocli.CommandLine.Option;

/** The options that change the work limits of a jar's activation. */
public final class WorkLimitOptions {
    @Option(
            names = "--max-steps",
            paramLabel = "N",
            description = "Fail an operation of the pinned jar after N steps (default: the active version's limit, or"
                    + " 10000000). A much higher limit lets an"
                    + " endless loop cause view changes.")
    private Optional<Long> steps = Optional.empty();

    @Option(
            names = "--max-depth",
            paramLabel = "N",
            description = "Fail an operation of the pinned jar beyond N nested calls (default: the active version's"
                    + " limit, or 500).")
    private Optional<Integer> depth = Optional.empty();

    /** Returns the activation with the limits of these options in place of its inherited limits. */
    public Action.ChangeJar applyTo(Action.ChangeJar change, HostedJar jar) {
        return forJar(jar, change.limits()).map(change::withLimits).orElse(change);
    }

    /**
     * Returns the limits that the activation must name. A jar that uses API of release 0.6.0 names even the defaults, so that a
     * cluster below feature level 4 rejects it.
     */
    public Optional<WorkLimits> forJar(HostedJar jar, Optional<WorkLimits> inherited) {
        if (steps.isEmpty() && depth.isEmpty() && jar.firstUseOfNewApi().isEmpty()) {
            return inherited;
        }
        WorkLimits base = inherited.orElse(WorkLimits.DEFAULT);
        try {
            return Optional.of(new WorkLimits(steps.orElse(base.steps()), depth.orElse(base.depth())));
        } catch (IllegalArgumentException e) {
            throw CliException.usage("--max-steps, --max-depth: " + e.getMessage(), e);
        }
    }
}
