package io.pbft.cli.governance;

import io.pbft.cli.support.CommandResult;
import io.pbft.client.ClientConfig;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.internal.AdminConnection;
import io.pbft.client.admin.internal.Outcome;
import io.pbft.client.admin.internal.Proposals;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Proposal;
import io.pbft.replica.server.files.DurableFile;
import io.pbft.support.CliException;
import io.pbft.support.text.Json;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Writes the actions to the file that {@code --propose} names, for the organizations to approve. It changes no cluster. */
public final class ProposalAuthority extends Authority {
    private static final Duration STALL_TIMEOUT = Duration.ofSeconds(5);

    private final Path file;
    private final boolean appends;
    private @Nullable AdminClient admin;
    private boolean stalled;

    public ProposalAuthority(ProposeOptions options) {
        super(options);
        if (!options.hasCharter() && !Files.exists(options.own().directory().operatorKeyFile())) {
            throw CliException.usage(
                    "a proposal needs a cluster with a charter, but administrators govern this cluster. See"
                            + " 'pbft org adopt'");
        }
        this.file = options.file().orElseThrow(ProposeOptions::missingOption);
        this.appends = options.isSet(AppendOption.NAME);
        if (Files.exists(file) && !appends) {
            throw CliException.usage("--propose: " + file + " already exists; choose a different file name"
                    + (options.has(AppendOption.NAME) ? ", or add to that proposal with --append" : ""));
        }
    }

    private AdminClient admin(Duration timeout) {
        if (admin == null) {
            admin = options.own().connect(options.own().directory().operatorKeyFile(), timeout);
        }
        return admin;
    }

    @Override
    public AdminConnection connection() {
        return admin(ClientConfig.DEADLINE).connection();
    }

    /** A single action contains all settings, so a change with {@code --append} applies to the proposed settings. */
    @Override
    public Action.ChangeSettings settings() {
        List<Action> earlier = earlierActions();
        return !earlier.isEmpty() && earlier.getFirst() instanceof Action.ChangeSettings proposed
                ? proposed
                : super.settings();
    }

    private List<Action> earlierActions() {
        return appends ? AppendOption.read(file, admin(ClientConfig.DEADLINE)) : List.of();
    }

    @Override
    protected Optional<Proposal> toProposal(List<Action> actions) {
        Duration validity = options.validity();
        List<Action> all = AppendOption.merge(earlierActions(), actions, options.risks());
        // A parameter or expiring keys can stall the cluster, so their correction must not depend on its responses.
        boolean mayCorrectStall = admin == null
                && all.stream().allMatch(it -> it instanceof Action.SetParameter || it instanceof Action.SetRecovery);
        try {
            return Optional.of(admin(mayCorrectStall ? STALL_TIMEOUT : ClientConfig.DEADLINE)
                    .propose(all, validity));
        } catch (AdminException e) {
            if (!mayCorrectStall || e.reason() != AdminException.Reason.OUTCOME_UNKNOWN) {
                throw e;
            }
        }
        stalled = true;
        ClusterConfig known = options.own().discover(List.of());
        options.risks()
                .note("The cluster does not respond, so the proposal builds on era "
                        + known.era().number() + ", the newest known here. Submitting it needs a working quorum.");
        return Optional.of(Proposals.propose(known, all, validity));
    }

    @Override
    boolean isStalled() {
        return stalled;
    }

    @Override
    protected CommandResult commit(
            List<Action> actions, Optional<Proposal> reviewed, Function<Outcome, CommandResult> report) {
        Proposal proposal = reviewed.orElseThrow();
        if (!options.isSet("--dry-run")) {
            byte[] text = new TextBlock(TextBlock.Kind.PROPOSAL, proposal.encode())
                    .format()
                    .getBytes(StandardCharsets.US_ASCII);
            if (appends) {
                DurableFile.write(file, text);
                options.risks().note("Approvals of the file's earlier content do not count for this proposal.");
            } else {
                TextBlock.writeNew(file, text);
            }
            options.err()
                    .println("Wrote " + file + ". Send it to the other organizations for 'pbft proposal approve'.");
        }
        return new CommandResult(
                List.of(),
                Json.object()
                        .put("proposal", proposal.digest().toHex())
                        .put("expiresMillis", proposal.expiresMillis())
                        .put("changed", false));
    }

    @Override
    public void close() {
        if (admin != null) {
            admin.close();
        }
    }
}
