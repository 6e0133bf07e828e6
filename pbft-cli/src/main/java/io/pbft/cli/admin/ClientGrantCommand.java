package io.pbft.cli.admin;

import io.pbft.cli.governance.AppendOption;
import io.pbft.cli.governance.ProposingCommand;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Grant;
import io.pbft.support.CliException;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code pbft client grant}. */
@Command(
        name = "grant",
        description = {
            "Let an organization add clients and rotate their keys without a vote.",
            "A new grant replaces the previous one, and revokes its clients that have wider permissions."
        },
        footer = {
            "Example:",
            "  pbft client grant --dir D acme --service kv --prefix a/ \\",
            "      --quota 1GiB --propose FILE"
        })
final class ClientGrantCommand extends ProposingCommand {
    @Mixin
    AppendOption append;

    @Parameters(paramLabel = "ORG", description = "The organization's name.")
    private String organization;

    @Option(names = "--service", paramLabel = "NAME", description = "Allow this service, for example kv. Repeatable.")
    private List<String> services = List.of();

    @Mixin
    private RightsOptions restrictions;

    @Option(
            names = "--quota",
            paramLabel = "SIZE",
            description = "Limit how much its clients together may grow the state.")
    private String quota = "none";

    @Option(names = "--max-clients", paramLabel = "N", description = "Limit its active clients (default: 16).")
    private int clientsMax = 16;

    @Option(
            names = "--max-changes",
            paramLabel = "N",
            description = "Limit its additions and rotations (default: 1000).")
    private int changesMax = 1_000;

    @Option(names = "--withdraw", description = "Remove the grant, and revoke the clients that were added under it.")
    private boolean withdraw;

    @Override
    protected List<Action> actions() {
        long bytes = StateLimitCommand.parseSize("--quota", quota);
        Rights rights = restrictions.orElse(Rights.ALL);
        if (withdraw
                ? !services.isEmpty() || !rights.equals(Rights.ALL) || bytes > 0
                : services.isEmpty() || bytes == 0) {
            throw CliException.usage("expected either --service and a --quota above 0, or only --withdraw");
        }
        String name = authority().owner(Optional.of(organization));
        return List.of(
                withdraw
                        ? new Action.WithdrawGrant(name)
                        : new Action.SetGrant(new Grant(name, services, rights, bytes, clientsMax, changesMax)));
    }
}
