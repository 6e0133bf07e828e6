package io.pbft.cli.admin;

import io.pbft.cli.governance.AppendOption;
import io.pbft.cli.support.CommandResult;
import io.pbft.client.admin.internal.SettingsQueries;
import io.pbft.protocol.governance.Action;
import io.pbft.support.CliException;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code pbft limit}. */
@Command(
        name = "limit",
        description = {
            "Limit the size of the replicated state, so that clients cannot fill the disks.",
            "At the limit, writes that add data fail. Reads, deletes and administration still work. 'pbft config'"
                    + " shows the limit and the current size."
        },
        footer = {"Examples:", "  pbft limit --dir D 20GiB", "  pbft limit --dir D none"})
public final class StateLimitCommand extends AdminCommand {
    private static final Pattern SIZE_PATTERN = Pattern.compile("([1-9][0-9]{0,17})(?:([KMGT])iB)?");

    @Mixin
    AppendOption append;

    @Parameters(
            index = "0",
            paramLabel = "SIZE",
            description = "A whole number of bytes, KiB, MiB, GiB or TiB, or 'none' to remove the limit.")
    private String size;

    @Override
    protected CommandResult run() {
        long bytes = parseSize("SIZE", size);
        Action change = SettingsQueries.withLimit(authority().settings(), bytes);
        return authority()
                .submit(
                        List.of(change),
                        _ -> results().settings(new SettingsQueries(authority().connection()).read()));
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
