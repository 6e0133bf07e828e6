package io.pbft.cli.governance;

import io.pbft.cli.support.RiskOptions;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.admin.ProposalStatus;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Proposal;
import io.pbft.support.CliException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import picocli.CommandLine.Option;

/** Collects the changes of several commands in one proposal, so that they need only one vote. */
public final class AppendOption {
    static final String NAME = "--append";

    @Option(
            names = NAME,
            description = "Add this change to the proposal in the --propose file. One proposal can collect grants and"
                    + " ledger budgets, and another the size limit and the disabled services.")
    boolean append;

    /** Adds actions to those of an earlier proposal. Each replaces an earlier action with the same subject. */
    static List<Action> merge(List<Action> earlier, List<Action> added, RiskOptions risks) {
        List<Action> actions = new ArrayList<>(earlier);
        for (Action action : added) {
            if (action instanceof Action.ChangeSettings) {
                // The command has derived this action from the earlier one, so no change is lost.
                actions.removeIf(Action.ChangeSettings.class::isInstance);
            }
            Optional<String> subject = subject(action);
            if (subject.isPresent() && actions.removeIf(other -> subject(other).equals(subject))) {
                risks.note("This replaces the file's earlier change of " + subject.get() + ".");
            }
            actions.add(action);
        }
        return actions;
    }

    private static Optional<String> subject(Action action) {
        if (action instanceof Action.SetGrant set) {
            return Optional.of("the grant of " + set.grant().organization());
        } else if (action instanceof Action.WithdrawGrant withdraw) {
            return Optional.of("the grant of " + withdraw.organization());
        }
        return action instanceof Action.SetLedgerBudget set
                ? Optional.of(
                        set.organization().isEmpty() ? "the default budget" : "the budget of " + set.organization())
                : Optional.empty();
    }

    /** Returns the actions of the proposal in a file, which must still be open. */
    static List<Action> read(Path file, AdminClient admin) {
        TextBlock block = TextBlock.read(file, TextBlock.Kind.PROPOSAL);
        if (!new String(TextBlock.readBounded(file), StandardCharsets.US_ASCII).equals(block.format())) {
            throw TextBlock.error(file, "--append would overwrite its other text. Pass the file that --propose wrote");
        }
        Proposal proposal = block.decode(file, TextBlock.Kind.PROPOSAL, Proposal::decode);
        // The result has a new nonce and expiry, so it would repeat an executed change or revive a stale one.
        ProposalStatus status = admin.status(proposal);
        if (status != ProposalStatus.OPEN) {
            throw CliException.failed("cannot append to " + file + ", because its status is "
                    + status.name().toLowerCase(Locale.ROOT).replace('_', '-') + ". Propose the change in a new file");
        }
        return proposal.actions();
    }
}
