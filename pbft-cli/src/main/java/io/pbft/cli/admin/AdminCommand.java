package io.pbft.cli.admin;

import io.pbft.cli.governance.Authority;
import io.pbft.cli.governance.ChangeCommand;
import io.pbft.cli.governance.ProposalAuthority;
import io.pbft.cli.governance.ProposeOptions;
import picocli.CommandLine.Mixin;

/** A command whose change the administrators sign, or the organizations of a charter approve. */
abstract class AdminCommand extends ChangeCommand {
    @Mixin
    AdminOptions options;

    @Override
    protected final Authority chooseAuthority() {
        if (proposal.file().isPresent()) {
            return new ProposalAuthority(proposal);
        }
        if (proposal.hasCharter()) {
            return withoutVote();
        }
        proposal.rejectCharterOptions();
        return new AdministratorAuthority(proposal, options);
    }

    final ChangeResults results() {
        return new ChangeResults(options.dryRun());
    }

    /** Returns the authority that can make this change under a charter without {@code --propose}. Most changes have none. */
    Authority withoutVote() {
        throw ProposeOptions.missingOption();
    }
}
