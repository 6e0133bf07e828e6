package io.pbft.cli.governance;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.support.RiskOptions;
import io.pbft.protocol.governance.Proposal;
import io.pbft.support.CliException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/**
 * The options that every {@link ChangeCommand} has. An {@link Authority} also reads the command's own {@code --dir},
 * {@code --dry-run} and {@code --json} through this class.
 */
public final class ProposeOptions {
    public static final String OWNER_HELP = "With --propose, the organization that will own it (default: your own).";

    @Spec(Spec.Target.MIXEE)
    private CommandSpec spec;

    @Option(
            names = "--propose",
            paramLabel = "FILE",
            description = "Write a proposal for the organizations to approve. Required if the cluster has a charter.")
    private Optional<Path> file = Optional.empty();

    @Option(
            names = "--valid-days",
            paramLabel = "N",
            defaultValue = "14",
            description = "The proposal expires after this many days, at most 30 (${DEFAULT-VALUE}).")
    private int validDays;

    @Mixin
    private RiskOptions risks;

    /** Returns the command's options for risks, which apply with and without a proposal. */
    public RiskOptions risks() {
        return risks;
    }

    /** Returns the file for the proposal, if the user has named one. */
    public Optional<Path> file() {
        return file;
    }

    public boolean hasCharter() {
        return own().directory().readNewestConfig().charter().exists();
    }

    /** Fails if the user has passed an option that means nothing to administrators. */
    public void rejectCharterOptions() {
        for (String option : List.of("--org", AppendOption.NAME)) {
            if (spec.commandLine().getParseResult().hasMatchedOption(option)) {
                throw CliException.usage(option + " applies only with --propose, in a cluster with a charter");
            }
        }
    }

    public static CliException missingOption() {
        return CliException.usage("the organizations in the cluster's charter must approve this change. Add --propose"
                + " FILE, collect their approvals, and run 'pbft proposal submit'. Nothing was changed");
    }

    Duration validity() {
        CliException.checkRange("--valid-days", validDays, 1, Math.toIntExact(Proposal.VALIDITY_MAX.toDays()));
        return Duration.ofDays(validDays);
    }

    public PrintWriter err() {
        return spec.commandLine().getErr();
    }

    /** Returns the stream for a proposal's review, which is the output only if the command prints nothing else. */
    PrintWriter reviewOutput() {
        return file.isEmpty() || isSet("--json") ? err() : spec.commandLine().getOut();
    }

    OrganizationDirectory own() {
        return new OrganizationDirectory(
                new ClusterDirectory(spec.findOption("--dir").getValue()));
    }

    boolean has(String option) {
        return spec.findOption(option) != null;
    }

    boolean isSet(String flag) {
        return has(flag) && spec.findOption(flag).<Boolean>getValue();
    }
}
