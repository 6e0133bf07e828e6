package io.pbft.cli.admin;

import io.pbft.cli.governance.ProposeOptions;
import io.pbft.client.admin.internal.SettingsChanges;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.governance.Action;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft client quota}. */
@Command(
        name = "quota",
        description = {
            "Limit how much a client may grow the state.",
            "At its quota, the client's writes that add data fail. Its reads and deletes still work. Usage starts at 0"
                    + " when a client gets a quota, and 'pbft config' shows it."
        },
        footer = {"Examples:", "  pbft client quota --dir D 3 10GiB", "  pbft client quota --dir D 3 none"})
final class ClientQuotaCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private AdminOptions options;

    @Mixin
    private ProposeOptions proposal;

    @Parameters(index = "0", paramLabel = "J", description = "The client's ID.")
    private int id;

    @Parameters(
            index = "1",
            paramLabel = "SIZE",
            description = "A whole number of bytes, KiB, MiB, GiB or TiB, or 'none' to remove the quota and its usage.")
    private String size;

    @Override
    public Integer call() {
        long bytes = StateLimitCommand.parseSize("SIZE", size);
        if (proposal.isRequested()) {
            return proposal.write(admin ->
                    List.of(new Action.SetQuota(ProposeOptions.client(admin, id).id(), bytes)));
        }
        PrintWriter out = spec.commandLine().getOut();
        try (AdminSession session = options.connect()) {
            SettingsChanges settings = new SettingsChanges(session);
            settings.setQuota(id, bytes, options.dryRun());
            ClientQuota quota = settings.quotas().stream()
                    .filter(each -> each.client() == id)
                    .findFirst()
                    .orElse(new ClientQuota(id, 0, 0));
            if (options.json()) {
                Json.print(out, SettingsReport.toJson(quota));
            } else {
                if (options.dryRun()) {
                    out.println("The change is possible. Nothing was changed.");
                }
                out.println(SettingsReport.describe(quota));
            }
        }
        out.flush();
        return Exit.OK;
    }
}
