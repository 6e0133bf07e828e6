package io.pbft.client.admin.internal;

import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.AdminException.Reason;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.ParameterValues;
import io.pbft.protocol.membership.RecoveryPolicy;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.function.LongSupplier;

/**
 * Translates the actions that start an era into one plan, which the administrators sign. A list may add, replace or remove
 * one replica, cancel the pending change, or change the values of the present members. An instance submits only one list.
 */
final class SignedPlan {
    private final Reconfiguration change;
    private final SignedChanges.NodeFiles files;
    private final FreeText text;
    private final boolean dryRun;
    private final int[] parameters;
    private final TreeMap<Integer, RecoveryPolicy.Agent> agents = new TreeMap<>();
    private List<ReplicaInfo> replicas;
    private Optional<Action.SetRecovery> schedule = Optional.empty();
    private Optional<ReplicaInfo> joining = Optional.empty();
    private OptionalInt leaving = OptionalInt.empty();
    private boolean cancels;
    private boolean keepsKey;

    SignedPlan(Reconfiguration change, SignedChanges.NodeFiles files, FreeText text, boolean dryRun) {
        this.change = change;
        this.files = files;
        this.text = text;
        this.dryRun = dryRun;
        this.replicas = change.currentConfig().replicas();
        this.parameters = ParameterValues.toArray(change.currentConfig().parameters());
        change.recoveryPolicy().agents().forEach(agent -> agents.put(agent.replica(), agent));
    }

    Outcome submit(List<Action.Era> actions) {
        actions.forEach(this::apply);
        if (cancels) {
            return cancel();
        }
        if (keepsKey) {
            return Outcome.of(false, dryRun ? 0 : change.configurationNumber());
        }
        if (joining.isPresent()) {
            replicas = change.replicasWith(joining.get(), leaving);
            return run(() -> stage(joining.get()));
        }
        if (leaving.isPresent()) {
            replicas = change.replicasWithout(leaving.getAsInt());
            return run(() -> change.removeReplica(leaving.getAsInt()));
        }
        if (schedule.isPresent()) {
            RecoveryPolicy policy = recoveryPolicy(schedule.get());
            if (policy.equals(change.recoveryPolicy()) && !dryRun) {
                return Outcome.of(false, 0);
            }
            change.setRecoveryPolicy(policy);
        }
        return run(() -> change.applyAndAwaitEra(replicas, parameters()));
    }

    private void apply(Action.Era action) {
        switch (action) {
            case Action.AddReplica add -> {
                ReplicaInfo it = add.replica();
                joining = Optional.of(new ReplicaInfo(it.id(), text.of(add, it.host()), it.port(), it.publicKey()));
            }
            case Action.RemoveReplica remove -> leaving = OptionalInt.of(remove.id());
            case Action.MoveReplica move ->
                replicas = change.replicasWithAddress(move.id(), text.of(move, move.host()), move.port());
            // An earlier attempt has taken effect.
            case Action.SetReplicaKey set
            when change.requireReplica(set.id()).publicKey().equals(set.key()) -> keepsKey = true;
            case Action.SetReplicaKey set -> replicas = change.replicasWithKey(set.id(), set.key());
            case Action.SetParameter set -> {
                int index = ParameterValues.names().indexOf(set.name());
                if (index < 0) {
                    throw new AdminException(
                            Reason.INVALID_REQUEST,
                            "there is no parameter " + set.name() + "; expected one of " + ParameterValues.names());
                }
                parameters[index] = set.value();
            }
            case Action.SetRecovery set -> schedule = Optional.of(set);
            case Action.SetRecoveryAgent set -> {
                // A replaced recovery key inherits the age, because the replica's own key has not become any younger.
                RecoveryPolicy.Agent before = agents.get(set.replica());
                long renewed = before == null ? System.currentTimeMillis() : before.renewedMillis();
                agents.put(set.replica(), new RecoveryPolicy.Agent(set.replica(), set.key(), renewed));
            }
            // Keeping the threshold changes nothing, so it only replaces the pending change, as it does in a proposal.
            case Action.SetThreshold _ -> cancels = true;
            case Action.Admit _, Action.Expel _, Action.SetKeys _, Action.RemoveRecoveryAgent _ ->
                throw SignedChanges.needsCharter();
        }
    }

    private Outcome run(LongSupplier submission) {
        if (dryRun) {
            change.dryRun(replicas, parameters());
        }
        return Outcome.of(!dryRun, dryRun ? 0 : submission.getAsLong()).withReplicas(replicas);
    }

    private long stage(ReplicaInfo replica) {
        files.prepareReplica(replica);
        try {
            return change.stageMembers(replicas);
        } catch (AdminException e) {
            if (e.reason() != Reason.OUTCOME_UNKNOWN) {
                files.discard();
            }
            throw e;
        }
    }

    private Outcome cancel() {
        boolean submits = change.checkCancellation() && !dryRun;
        return Outcome.of(submits, submits ? change.cancelPending() : 0);
    }

    private ProtocolParameters parameters() {
        try {
            return ParameterValues.fromArray(parameters);
        } catch (IllegalArgumentException e) {
            throw new AdminException(Reason.INVALID_REQUEST, "cannot set the parameter " + e.getMessage(), e);
        }
    }

    private RecoveryPolicy recoveryPolicy(Action.SetRecovery set) {
        return set.periodSeconds() == 0
                ? RecoveryPolicy.NONE
                : new RecoveryPolicy(set.periodSeconds(), set.keyLifetimeSeconds(), new ArrayList<>(agents.values()));
    }
}
