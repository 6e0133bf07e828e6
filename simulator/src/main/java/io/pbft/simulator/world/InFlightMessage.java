package io.pbft.simulator.world;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verdict;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.message.Message;
import org.jspecify.annotations.Nullable;

/**
 * A message in transit. All receivers of a message share the parcel and its cached verdict, because replicas with the
 * same verifier always reach the same verdict. Not thread-safe.
 */
public final class InFlightMessage {
    private final NodeId from;
    private final Message message;
    private final long key;
    private @Nullable Verdict verdict;
    private @Nullable Verifier lastVerifier;

    InFlightMessage(NodeId from, Message message, long key) {
        this.from = from;
        this.message = message;
        this.key = key;
    }

    public NodeId from() {
        return from;
    }

    public Message message() {
        return message;
    }

    /** See {@link MessageKey}. */
    public long key() {
        return key;
    }

    /** Verifies the message, reusing the last verdict if it came from the same verifier. */
    public Verdict verdict(Verifier verifier) {
        Verdict known = verdict;
        if (known == null || lastVerifier != verifier) {
            known = verifier.verify(from, message);
            verdict = known;
            lastVerifier = verifier;
        }
        return known;
    }
}
