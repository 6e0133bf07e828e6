package io.pbft.cli.admin;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.governance.Authority;
import io.pbft.cli.governance.ProposeOptions;
import io.pbft.cli.probe.MarginWarning;
import io.pbft.cli.support.CommandResult;
import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.internal.FreeText;
import io.pbft.client.admin.internal.Outcome;
import io.pbft.client.admin.internal.Reconfiguration;
import io.pbft.client.admin.internal.SignedChanges;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Limits;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Proposal;
import io.pbft.support.CliException;
import java.nio.file.Files;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/** Submits the actions with the administrators' signatures, and records their effect in the cluster directory. */
final class AdministratorAuthority extends Authority {
    private final ClusterDirectory directory;
    private final boolean dryRun;
    private final AdminSession session;
    private final NewNodeFiles files;
    private final FreeText text = new FreeText();

    AdministratorAuthority(ProposeOptions options, AdminOptions admin) {
        super(options);
        this.directory = admin.clusterDirectory();
        this.dryRun = admin.dryRun();
        this.session = admin.connect();
        this.files = new NewNodeFiles(directory, session, dryRun);
    }

    @Override
    public AdminSession connection() {
        return session;
    }

    @Override
    public String owner(Optional<String> name) {
        return SignedChanges.NO_OWNER;
    }

    @Override
    public PublicKey newKey(Optional<PublicKey> supplied) {
        return supplied.orElseGet(files::generateKey);
    }

    @Override
    public PublicKey nextKey(Optional<PublicKey> supplied, Supplier<PublicKey> prepareHere) {
        session.requireSignatures(session.readRegistry());
        return supplied.orElseGet(prepareHere);
    }

    @Override
    public Action withText(String value, Function<String, Action> builder) {
        return text.action(value, builder);
    }

    /** Also skips the joining replicas, which stay pending, and the IDs that have a directory or pack here. */
    @Override
    protected int newReplicaId() {
        Reconfiguration now = presentEra();
        int first = now.currentConfig().era().members().idLimit();
        return IntStream.range(first, first + Limits.REPLICAS_MAX)
                .map(id -> id % Limits.REPLICAS_MAX)
                .filter(id -> !now.hasReplica(id)
                        && !Files.exists(directory.replicaDirectory(id))
                        && !Files.exists(directory.publicPackFile(id)))
                .findFirst()
                .orElseThrow(() -> CliException.usage("all replica IDs up to " + (Limits.REPLICAS_MAX - 1)
                        + " are in use. Move the directories and packs of removed replicas out of "
                        + directory.path()));
    }

    @Override
    protected Optional<Proposal> toProposal(List<Action> actions) {
        return Optional.empty();
    }

    @Override
    protected CommandResult commit(
            List<Action> actions, Optional<Proposal> proposal, Function<Outcome, CommandResult> report) {
        return report.apply(sign(actions, session.firstEra()));
    }

    /** A dry run only reviews the steps, because the checks of a step may depend on the earlier ones. */
    @Override
    public CommandResult submitInSteps(List<Action> steps, Consumer<Action> onApplied, CommandResult done) {
        review(steps, Optional.empty(), List.of());
        for (Action step : dryRun ? List.<Action>of() : steps) {
            // The earlier steps may take so long that a key renewal starts an era.
            sign(List.of(step), OptionalLong.empty());
            onApplied.accept(step);
        }
        return done;
    }

    private Outcome sign(List<Action> actions, OptionalLong reviewedEra) {
        Action first = actions.getFirst();
        if (first instanceof Action.AddReplica
                || first instanceof Action.RemoveReplica
                || first instanceof Action.MoveReplica) {
            ClusterConfig cluster = cluster();
            MarginWarning.print(cluster, session.probe(cluster), options.err());
        }
        ReconfigurationProgress progress = new ReconfigurationProgress(directory, options.err());
        Outcome outcome;
        try {
            outcome = new SignedChanges(session, progress, files, text, dryRun).submit(actions, reviewedEra);
        } catch (AdminException e) {
            throw e.reason() == AdminException.Reason.PROPOSAL_REQUIRED ? ProposeOptions.missingOption() : e;
        }
        if (!dryRun && (first instanceof Action.AddClient || first instanceof Action.UpdateClient)) {
            session.updateClusterJson(session.readRegistry());
        }
        files.nextStep().ifPresent(options.err()::println);
        return outcome;
    }

    @Override
    public void close() {
        session.close();
    }
}
