package io.pbft.cli.admin;

import io.pbft.cli.governance.AppendOption;
import io.pbft.cli.governance.ProposeOptions;
import io.pbft.cli.governance.StallRisks;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.governance.Action;
import io.pbft.support.CliException;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft limit}. */
@Command(
        name = "limit",
        description = {
            "Limit the size of the replicated state, so that clients cannot fill the disks.",
            "At the limit, writes that add data fail. Reads, deletes and administration still work. 'pbft config'"
                    + " shows the limit and the current size."
        },
        footer = {"Examples:", "  pbft limit --dir D 20GiB", "  pbft limit --dir D none"})
public final class StateLimitCommand implements Callable<Integer> {
    private static final Pattern SIZE_PATTERN = Pattern.compile("([1-9][0-9]{0,17})(?:([KMGT])iB)?");

    @Spec
    private CommandSpec spec;

    @Mixin
    private AdminOptions options;

    @Mixin
    private ProposeOptions proposal;

    @Mixin
    private AppendOption append;

    @Parameters(
            index = "0",
            paramLabel = "SIZE",
            description = "A whole number of bytes, KiB, MiB, GiB or TiB, or 'none' to remove the limit.")
    private String size;

    @Override
    public Integer call() {
        long bytes = parseSize("SIZE", size);
        if (proposal.isRequested()) {
            return append.writeSettings(
                    proposal, before -> new Action.ChangeSettings(before.revision(), bytes, before.disabled()));
        }
        return SettingsReport.applyAndPrint(
                settings -> {
                    ClusterSettings before = settings.read();
                    if (bytes != before.limitBytes()) {
                        proposal.risks().confirm(StallRisks.ofSizeLimit(bytes, before.stateBytes()));
                    }
                    return settings.setStateLimit(bytes, options.dryRun());
                },
                options,
                spec.commandLine().getOut());
    }

    /** Parses the value of an option or parameter, and returns 0 for {@code none}. */
    static long parseSize(String label, String text) {
        if (text.equals("none")) {
            return 0;
        }
        Matcher matcher = SIZE_PATTERN.matcher(text);
        if (matcher.matches()) {
            long number = Long.parseLong(matcher.group(1));
            int shift = matcher.group(2) == null ? 0 : 10 * (1 + "KMGT".indexOf(matcher.group(2)));
            if (number <= Long.MAX_VALUE >> shift) {
                return number << shift;
            }
        }
        throw CliException.usage(label + ": expected a positive size such as 500MiB or 20GiB, or none, found " + text);
    }
}
