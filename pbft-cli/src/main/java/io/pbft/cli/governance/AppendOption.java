package io.pbft.cli.governance;

import io.pbft.client.admin.AdminClient;
import io.pbft.client.admin.ProposalStatus;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Proposal;
import io.pbft.support.CliException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import picocli.CommandLine.Option;

/** Collects the changes of several commands in one proposal, so that they need only one vote. */
public final class AppendOption {
    static final String NAME = "--append";

    @Option(
            names = NAME,
            description = "Add this change to the proposal in the --propose file. One proposal can collect grants and"
                    + " ledger budgets, and another the size limit and the disabled services.")
    private boolean append;

    /** Proposes a grant, its withdrawal or a budget. The action replaces an earlier one with the same subject. */
    public int write(ProposeOptions options, Function<AdminClient, Action> builder) {
        return options.write(admin -> {
            Action action = builder.apply(admin);
            List<Action> actions = new ArrayList<>(earlier(options, admin));
            if (actions.removeIf(other -> subject(other).equals(subject(action)))) {
                options.risks()
                        .note("This replaces the file's earlier change of "
                                + subject(action).orElseThrow() + ".");
            }
            actions.add(action);
            return actions;
        });
    }

    /** Proposes a change of the settings. A single action contains all settings, so the change is applied to it. */
    public int writeSettings(ProposeOptions options, UnaryOperator<Action.ChangeSettings> change) {
        return options.write(admin -> {
            List<Action> actions = new ArrayList<>(earlier(options, admin));
            if (!actions.isEmpty() && actions.get(0) instanceof Action.ChangeSettings proposed) {
                return List.of(change.apply(proposed));
            }
            ClusterSettings now = admin.settings();
            actions.add(change.apply(new Action.ChangeSettings(now.revision(), now.limitBytes(), now.disabled())));
            return actions;
        });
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

    private List<Action> earlier(ProposeOptions options, AdminClient admin) {
        if (!append) {
            return List.of();
        }
        Path file = options.target();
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
