package io.pbft.cli.governance;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.support.CommandResult;
import io.pbft.client.admin.internal.AdminConnection;
import io.pbft.client.admin.internal.Outcome;
import io.pbft.client.admin.internal.Reconfiguration;
import io.pbft.client.admin.internal.SettingsQueries;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Limits;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.membership.Registration;
import io.pbft.support.CliException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Reviews and submits the actions of a command, on behalf of the party that may approve them: the administrators, the
 * organizations of a charter ({@link ProposalAuthority}), or the one organization that owns a client ({@link OwnerAuthority}).
 * It also supplies the values that depend on that party, such as a new node's key and owner. The defaults here are those of
 * a cluster with a charter. An instance serves one command, which must close it.
 */
public abstract class Authority implements AutoCloseable {
    protected final ProposeOptions options;

    protected Authority(ProposeOptions options) {
        this.options = options;
    }

    /** Returns the connection from which a command reads the present state. */
    public abstract AdminConnection connection();

    /** Returns the proposal that contains the actions, or empty if administrators sign them. */
    protected abstract Optional<Proposal> toProposal(List<Action> actions);

    /** Submits reviewed actions, or only checks them in a dry run. */
    protected abstract CommandResult commit(
            List<Action> actions, Optional<Proposal> proposal, Function<Outcome, CommandResult> report);

    @Override
    public abstract void close();

    /**
     * Reviews the actions, and submits them if the user accepts their risks.
     *
     * @param report describes the effect. It is not called if the actions are only written to a proposal
     */
    public final CommandResult submit(List<Action> actions, Function<Outcome, CommandResult> report) {
        return submit(actions, List.of(), report);
    }

    /** @param jars the files of the jars that the actions activate, which the review scans */
    public final CommandResult submit(List<Action> actions, List<Path> jars, Function<Outcome, CommandResult> report) {
        Optional<Proposal> proposal = toProposal(actions);
        review(actions, proposal, jars);
        return commit(actions, proposal, report);
    }

    /**
     * Submits actions of which each needs the effect of its predecessors. A proposal can contain only the first.
     *
     * @param onApplied receives each action that has taken effect
     * @param done the result if no step remains
     */
    public CommandResult submitInSteps(List<Action> steps, Consumer<Action> onApplied, CommandResult done) {
        CommandResult result = submit(steps.subList(0, 1), _ -> done);
        if (steps.size() > 1) {
            options.risks()
                    .note("The proposal contains only the first change. After you have submitted it, run this command"
                            + " again for the next one.");
        }
        return result;
    }

    /** Shows all notes and risks, and returns if the command may continue. No other class reviews a command's actions. */
    protected final void review(List<Action> actions, Optional<Proposal> proposal, List<Path> jars) {
        if (proposal.isEmpty()) {
            ChangeReview.confirm(connection(), actions, jars, options.risks());
        } else if (isStalled()) {
            ChangeReview.confirmOffline(
                    options.own().directory().readNewestConfig(),
                    options.own(),
                    proposal.get(),
                    options.risks(),
                    options.reviewOutput());
        } else {
            ChangeReview.confirm(
                    connection(), options.own(), proposal.get(), jars, options.risks(), options.reviewOutput());
        }
    }

    /** Returns whether the proposal builds on the local files, because the cluster orders no requests. */
    boolean isStalled() {
        return false;
    }

    /** Reads the active era and the pending membership change. */
    public final Reconfiguration presentEra() {
        return new Reconfiguration(connection(), new Reconfiguration.Listener() {});
    }

    /** Returns the members, parameters and charter of the active era. */
    public final ClusterConfig cluster() {
        return presentEra().currentConfig();
    }

    /** Returns the client with this ID, which may be revoked. */
    public final Registration client(int id) {
        return connection().requireClient(connection().readRegistry(), id);
    }

    /** Returns the member or joining replica with this ID. */
    public final ReplicaInfo replica(int id) {
        Reconfiguration era = presentEra();
        if (!era.hasReplica(id)) {
            throw CliException.usage("there is no replica " + id + "; expected "
                    + ClusterDirectory.formatReplicaIds(era.currentConfig()));
        }
        return era.requireReplica(id);
    }

    /** Returns the organization with the given name, or by default the organization that runs the command. */
    public final Organization organization(Optional<String> name) {
        return options.own().organization(cluster().charter(), name);
    }

    /** Returns the name of a new node's owner. */
    public String owner(Optional<String> name) {
        return organization(name).name();
    }

    /** Returns the public key of a new node. The user must supply it, unless this authority can store a private key. */
    public PublicKey newKey(Optional<PublicKey> supplied) {
        return supplied.orElseThrow(() -> CliException.usage(
                "a proposal needs --public-key. Run 'pbft key generate' on the machine that will use the key"));
    }

    /** Works like {@link #newKey} for a rotation, in which {@code prepareHere} stores the key next to the node's present key. */
    public PublicKey nextKey(Optional<PublicKey> supplied, Supplier<PublicKey> prepareHere) {
        return newKey(supplied);
    }

    /** Builds an action with a name or host from the user. Administrators may use text that a proposal may not. */
    public Action withText(String text, Function<String, Action> builder) {
        return builder.apply(text);
    }

    /** Returns the settings to which a change of the settings applies. */
    public Action.ChangeSettings settings() {
        return new SettingsQueries(connection()).unchanged();
    }

    /** Returns an unused ID. It prefers an ID above those in use, so that IDs are rarely reused. */
    protected int newReplicaId() {
        Members members = cluster().era().members();
        int id = members.idLimit() % Limits.REPLICAS_MAX;
        while (members.has(id)) {
            id++;
        }
        return id;
    }

    /** Returns the action that adds a replica under a new ID. */
    public final Action.AddReplica addition(Optional<String> owner, String host, int port, Optional<PublicKey> key) {
        int id = newReplicaId();
        String name = owner(owner);
        PublicKey publicKey = newKey(key);
        return (Action.AddReplica)
                withText(host, text -> new Action.AddReplica(name, new ReplicaInfo(id, text, port, publicKey)));
    }
}
