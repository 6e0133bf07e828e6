package io.pbft.cli.admin;

import io.pbft.cli.support.CommandResult;
import io.pbft.client.admin.internal.SettingsQueries;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.governance.Action;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code pbft client quota}. */
@Command(
        name = "quota",
        description = {
            "Limit how much a client may grow the state.",
            "At its quota, the client's writes that add data fail. Its reads and deletes still work. Usage starts at 0"
                    + " when a client gets a quota, and 'pbft config' shows it."
        },
        footer = {"Examples:", "  pbft client quota --dir D 3 10GiB", "  pbft client quota --dir D 3 none"})
final class ClientQuotaCommand extends AdminCommand {
    @Parameters(index = "0", paramLabel = "J", description = "The client's ID.")
    private int id;

    @Parameters(
            index = "1",
            paramLabel = "SIZE",
            description = "A whole number of bytes, KiB, MiB, GiB or TiB, or 'none' to remove the quota and its usage.")
    private String size;

    @Override
    protected CommandResult run() {
        long bytes = StateLimitCommand.parseSize("SIZE", size);
        Action change = new Action.SetQuota(authority().client(id).id(), bytes);
        return authority().submit(List.of(change), _ -> results().quota(presentQuota()));
    }

    private ClientQuota presentQuota() {
        return new SettingsQueries(authority().connection())
                .quotas().stream()
                        .filter(each -> each.client() == id)
                        .findFirst()
                        .orElse(new ClientQuota(id, 0, 0));
    }
}
