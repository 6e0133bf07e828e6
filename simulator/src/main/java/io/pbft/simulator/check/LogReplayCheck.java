package io.pbft.simulator.check;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.replicated.StoredSettings;
import io.pbft.replica.core.replicated.SystemEntry;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.CallSemantics;
import io.pbft.simulator.workload.KeyModel;
import io.pbft.simulator.workload.WorkloadVersions;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.LongPredicate;

/**
 * Checks that each signed checkpoint matches the log. It replays the log on an empty state, using the specification
 * instead of the state machine, and compares the root hashes. The core's own state (the client table and the agreed
 * time) is copied from the first correct replica that took the checkpoint. Not thread-safe.
 */
final class LogReplayCheck {
    private final ViolationCollector findings;

    /** Used only for lookups, so the iteration order cannot affect a run. */
    private final Map<Long, Map<Bytes, Optional<Bytes>>> systemChanges = new HashMap<>();

    private final Digest clusterId;
    private final List<JarVersion> jars;

    LogReplayCheck(ViolationCollector findings, Digest clusterId, List<JarVersion> jars) {
        this.jars = jars;
        this.clusterId = clusterId;
        this.findings = findings;
    }

    /** Records that a correct replica took a checkpoint. */
    public void onSnapshot(Effect.TakeSnapshot snapshot) {
        systemChanges.putIfAbsent(snapshot.seq(), snapshot.systemChanges());
    }

    /** Compares the checkpoints of correct replicas with a replay of {@code agreed}, as far as both are available. */
    void replayAndCompare(List<Effect.Execute> agreed, CheckpointCheck checkpoints, LongPredicate isCheckpoint) {
        MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
        // The driver adds these entries in a cluster with a feature level.
        Map<Bytes, Optional<Bytes>> driverEntries = new TreeMap<>();
        StoredSettings settings =
                StoredSettings.initial(clusterId, jars).withLevelAtLeast(FeatureLevel.initial(clusterId));
        for (JarVersion jar : jars) {
            settings = settings.withRules(jar.service(), JarRules.atLevel(settings.featureLevel(), WorkLimits.DEFAULT));
        }
        if (settings.hasFeatureLevel()) {
            driverEntries.put(StoredSettings.KEY, Optional.of(settings.encode()));
        }
        for (Effect.Execute batch : agreed) {
            if (settings.hasFeatureLevel() && !batch.isNull()) {
                driverEntries.put(
                        SystemEntry.NEXT_TIMER.key(), Optional.of(ClientTable.encodeLongs(Input.Executed.NO_TIMER)));
            }
            ResultBudget.Meter meter = batch.budget().newMeter();
            batch.calls().forEach(call -> apply(call, store.state(), meter));
            // Diverged replicas take extra checkpoints, whose changes the next regular checkpoint does not repeat.
            Map<Bytes, Optional<Bytes>> system = systemChanges.get(batch.seq());
            if (system != null) {
                Map<Bytes, Optional<Bytes>> all = new TreeMap<>(system);
                all.putAll(driverEntries);
                store.takeCheckpoint(batch.seq(), all, root -> compareRoot(batch.seq(), root, checkpoints));
            } else if (isCheckpoint.test(batch.seq())) {
                return;
            }
        }
    }

    private void compareRoot(long seq, Digest root, CheckpointCheck checkpoints) {
        checkpoints
                .firstReportedDigest(seq, root)
                .filter(claimed -> !claimed.equals(root))
                .ifPresent(claimed -> findings.report(
                        Check.CHECKPOINTS,
                        "a correct replica has state " + claimed + " at sequence number " + seq
                                + ", but replaying the log gives " + root));
    }

    private static void apply(Effect.OperationCall executed, State state, ResultBudget.Meter meter) {
        if (executed.client() >= Administrators.FIRST_ID) {
            if (AdminOperation.decode(executed.operation()) instanceof ApprovedChange(ServiceChange change, var _)) {
                WorkloadVersions.activate(change, state);
            }
            return;
        }
        Optional<Call> call = Call.decode(executed.operation());
        if (call.isEmpty()) {
            return;
        }
        Bytes key = Bytes.utf8(call.get().key());
        Optional<String> before = state.get(key).map(Bytes::toUtf8);
        KeyModel.Outcome outcome = KeyModel.run(call.get(), before);
        if (!meter.tryCharge(
                executed.client(), Bytes.utf8(outcome.response().text()).size())) {
            return;
        }
        CallSemantics.write(state, key, before, outcome.value());
    }
}
