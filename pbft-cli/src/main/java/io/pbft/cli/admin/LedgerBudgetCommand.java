package io.pbft.cli.admin;

import io.pbft.cli.governance.AppendOption;
import io.pbft.cli.governance.ProposingCommand;
import io.pbft.protocol.governance.Action;
import io.pbft.support.CliException;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code pbft ledger budget}. */
@Command(
        name = "budget",
        description = {
            "Propose how much each organization may add to the ledger per day.",
            "A request counts with its size plus about 1 KiB, even if it fails. Requests beyond the budget"
                    + " wait until it refills. Fast reads and governance still work. 'pbft config' shows the usage."
        },
        footer = {
            "Examples:",
            "  pbft ledger budget --dir D 1GiB --propose budget",
            "  pbft ledger budget --dir D 20GiB --org acme --propose budget --append"
        })
public final class LedgerBudgetCommand extends ProposingCommand {
    @Mixin
    AppendOption append;

    @Parameters(paramLabel = "SIZE", description = "A whole number of MiB, GiB or TiB, or 'none' to remove the budget.")
    private String size;

    @Option(
            names = "--org",
            paramLabel = "NAME",
            description = "Set the budget of this organization, instead of the default for all.")
    private Optional<String> organization = Optional.empty();

    @Override
    protected List<Action> actions() {
        long bytes = StateLimitCommand.parseSize("SIZE", size);
        if (!authority().cluster().parameters().hasLedger()) {
            throw CliException.usage("cannot set a budget, because the cluster keeps no ledger. Propose ledger=1 with"
                    + " 'pbft params set' first");
        }
        return List.of(new Action.SetLedgerBudget(
                organization.isEmpty() ? "" : authority().owner(organization), bytes));
    }
}
