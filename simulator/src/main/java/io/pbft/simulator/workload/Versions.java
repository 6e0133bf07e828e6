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
public final class Versions {
    /** The highest version that random runs activate. */
    public static final int LAST = 3;

    /** The highest version that an option may name. */
    public static final int MAX = 1_000;

    static final String SERVICE = "simulated";
    private static final Bytes MIGRATED_TO = Bytes.utf8("version");
    private static final Bytes IN_FORCE = Bytes.wrap(new byte[] {(byte) 0xFF, 0});

    private Versions() {}

    static StateMachine machine(int last) {
        Releases releases = Releases.of(SERVICE, 1, new Versioned(1));
        for (int version = 2; version <= last; version++) {
            int to = version;
            releases = releases.with(version, new Versioned(version), state -> migrate(state, to));
        }
        return releases;
    }

    private static void migrate(State state, int to) {
        require(state, to - 1);
        state.put(MIGRATED_TO, number(to));
    }

    private static void require(StateView state, int version) {
        int found = state.get(MIGRATED_TO)
                .map(value -> value.asReadOnlyBuffer().getInt())
                .orElse(1);
        if (found != version) {
            throw new IllegalStateException("version " + version + " on a state of version " + found);
        }
    }

    private static Bytes number(int version) {
        return Bytes.wrap(ByteBuffer.allocate(Integer.BYTES).putInt(version).array());
    }

    /** Applies an ordered activation to a state, independently of the production code. */
    public static void activate(ServiceChange change, State state) {
        int now = state.get(IN_FORCE)
                .map(value -> value.asReadOnlyBuffer().getInt())
                .orElse(1);
        if (change.from() == now && change.to() > now) {
            state.put(MIGRATED_TO, number(change.to()));
            state.put(IN_FORCE, number(change.to()));
        }
    }

    private record Versioned(int version) implements StateMachine {
        private static final Machine MACHINE = new Machine();

        @Override
        public Bytes apply(Operation operation, State state) {
            require(state, version);
            return MACHINE.apply(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            require(state, version);
            return MACHINE.query(operation, state);
        }
    }
}
