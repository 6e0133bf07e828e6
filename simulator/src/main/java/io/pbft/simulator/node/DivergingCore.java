package io.pbft.simulator.node;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.replica.core.Core;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.WrappedCore;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;

/**
 * Simulates a wrong version of any service. An operation that this version executes adds one entry to the state, which
 * stays until the state is rolled back or replaced. The entry is the same on all replicas, so they can agree on the
 * wrong state, as replicas with the same wrong version would. Results do not depend on the entry, so all checks of
 * results still apply. Not thread-safe.
 */
final class DivergingCore implements WrappedCore {
    /** Records that a proposal was dropped. No proposal has this digest and the entry never expires, so it has no effect. */
    private static final Bytes EXTRA_KEY = SystemEntry.DROPPED_PROPOSAL.key(Bytes.utf8("diverged"));

    private static final Bytes NO_EXPIRY = Bytes.fromHex("7fffffffffffffff");

    private final Core core;
    private final StateStore store;
    private final BooleanSupplier runsWrongVersion;
    private final RunObserver observer;
    private final Effects effects = new Effects();
    private boolean hasDiverged;

    DivergingCore(Core core, StateStore store, BooleanSupplier runsWrongVersion, RunObserver observer) {
        this.core = core;
        this.store = store;
        this.runsWrongVersion = runsWrongVersion;
        this.observer = observer;
    }

    @Override
    public void step(Input input, Effects out) {
        if (input instanceof Input.StateInstalled) {
            hasDiverged = false;
        } else if (input instanceof Input.SnapshotTaken
                && store.systemEntries().stream().anyMatch(entry -> entry.key().equals(EXTRA_KEY))) {
            observer.onDivergedState(store.durableRoot());
        }
        core.step(input, effects);
        for (Effect effect : effects.drain()) {
            if (effect instanceof Effect.Execute batch && !batch.calls().isEmpty()) {
                hasDiverged |= runsWrongVersion.getAsBoolean();
            }
            out.add(hasDiverged && effect instanceof Effect.TakeSnapshot snapshot ? withExtraEntry(snapshot) : effect);
        }
    }

    private static Effect withExtraEntry(Effect.TakeSnapshot snapshot) {
        Map<Bytes, Optional<Bytes>> changes = new TreeMap<>(snapshot.systemChanges());
        changes.put(EXTRA_KEY, Optional.of(NO_EXPIRY));
        return new Effect.TakeSnapshot(snapshot.seq(), changes);
    }

    @Override
    public Core delegate() {
        return core;
    }
}
