package io.pbft.replica.core;

import io.pbft.protocol.Rights;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import java.util.List;
import java.util.Optional;

/**
 * What a driver drives: a correct replica, or, in a simulation, a Byzantine one that wraps a correct one and rewrites its
 * effects. One thread calls it.
 */
public interface Core {
    /** Takes one input and appends what is to be done. The same state and input give the same effects. */
    void step(Input input, Effects out);

    ReplicaReport report();

    /** Requests that it knows of and has not executed: where its era ends, the next one is asked for them. */
    default List<Signed<Request>> waiting() {
        return List.of();
    }

    /** How many of them a client brought itself; those that it brought in vain count too, for a while. */
    default int waitingOf(int client) {
        return 0;
    }

    /** What a client may read outside of the order now; where that is nothing, its reads that wait for their turn are dropped. */
    default Optional<Rights> mayRead(int client) {
        return Optional.empty();
    }
}
