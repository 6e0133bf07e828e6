package io.pbft.simulator.workload;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import java.nio.ByteBuffer;

/**
 * Several versions of the simulated application. They behave identically, but each accepts only a state that was
 * migrated to that version. A replica that switches at a different sequence number than its peers, or skips a
 * migration, therefore diverges and rejects operations.
 */
public final class WorkloadVersions {
    /** The highest version that random runs activate. */
    public static final int RANDOM_VERSION_MAX = 3;

    /** The highest version that an option may name. */
    public static final int VERSION_MAX = 1_000;

    public static final String SERVICE_NAME = "simulated";
    private static final Bytes MIGRATED_VERSION_KEY = Bytes.utf8("version");
    private static final Bytes ACTIVE_VERSION_KEY = Bytes.wrap(new byte[] {(byte) 0xFF, 0});

    private WorkloadVersions() {}

    static StateMachine machine(int last) {
        Releases releases = Releases.of(SERVICE_NAME, 1, new VersionedMachine(1));
        for (int version = 2; version <= last; version++) {
            int to = version;
            releases = releases.with(version, new VersionedMachine(version), state -> migrate(state, to));
        }
        return releases;
    }

    private static void migrate(State state, int to) {
        requireStateVersion(state, to - 1);
        state.put(MIGRATED_VERSION_KEY, encodeVersion(to));
    }

    private static void requireStateVersion(StateView state, int version) {
        int found = state.get(MIGRATED_VERSION_KEY)
                .map(value -> value.asReadOnlyBuffer().getInt())
                .orElse(1);
        if (found != version) {
            throw new IllegalStateException("version " + version + " on a state of version " + found);
        }
    }

    private static Bytes encodeVersion(int version) {
        return Bytes.wrap(ByteBuffer.allocate(Integer.BYTES).putInt(version).array());
    }

    /** Applies an ordered activation to a state, independently of the production code. */
    public static void activate(ServiceChange change, State state) {
        int now = state.get(ACTIVE_VERSION_KEY)
                .map(value -> value.asReadOnlyBuffer().getInt())
                .orElse(1);
        if (change.fromVersion() == now && change.toVersion() > now) {
            state.put(MIGRATED_VERSION_KEY, encodeVersion(change.toVersion()));
            state.put(ACTIVE_VERSION_KEY, encodeVersion(change.toVersion()));
        }
    }

    private record VersionedMachine(int version) implements StateMachine {
        private static final WorkloadMachine MACHINE = new WorkloadMachine();

        @Override
        public boolean checksPermissions() {
            return true;
        }

        @Override
        public Bytes apply(Operation operation, State state) {
            requireStateVersion(state, version);
            return MACHINE.apply(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            requireStateVersion(state, version);
            return MACHINE.query(operation, state);
        }
    }
}
