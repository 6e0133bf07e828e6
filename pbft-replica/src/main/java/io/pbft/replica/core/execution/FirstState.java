package io.pbft.replica.core.execution;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.replicated.Registry;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The system's entries in a cluster that begins with a state, and not with nothing: who is registered, and the agreed time, which
 * goes on where it was. Nobody has asked for anything yet. Stateless and thread-safe.
 */
public final class FirstState {
    private FirstState() {}

    /** As {@link io.pbft.replica.core.Effect.TakeSnapshot} has them. */
    public static Map<Bytes, Optional<Bytes>> entries(GenesisRegistry founders, Bytes agreedTime) {
        Map<Bytes, Optional<Bytes>> entries = new TreeMap<>();
        // Who is registered at first does not depend on the rest.
        ProtocolParameters any = ProtocolParameters.DEFAULT;
        Config config = new Config(0, new Quorum(4), 0, any, List.of(ExecutionParameters.of(0, 0, any)), founders);
        new Registry(config).drain(founders.after() + 1, entries);
        entries.put(Execution.TIME_KEY, Optional.of(agreedTime));
        return entries;
    }

    /** Whether the system's entry with this key is the agreed time: milliseconds since 1970 (8). */
    public static boolean isAgreedTime(Bytes key) {
        return key.equals(Execution.TIME_KEY);
    }
}
