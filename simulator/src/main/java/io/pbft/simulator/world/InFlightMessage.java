package io.pbft.simulator.world;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.validation.VerifierResult;
import org.jspecify.annotations.Nullable;

/**
 * A message in transit. All receivers of a message share the parcel and its cached verdict, because replicas with the
 * same verifier always reach the same verdict. Not thread-safe.
 */
public final class InFlightMessage {
    private final NodeId from;
    private final Message message;
    private final long contentHash;
    private final long decisionKey;
    private @Nullable VerifierResult cachedVerdict;
    private @Nullable Verifier lastVerifier;

    public InFlightMessage(NodeId from, Message message, long contentHash) {
        this.from = from;
        this.message = message;
        this.contentHash = contentHash;
        this.decisionKey = MessageHash.decisionKey(message);
    }

    public NodeId from() {
        return from;
    }

    public Message message() {
        return message;
    }

    /** See {@link MessageHash}. */
    public long contentHash() {
        return contentHash;
    }

    /** See {@link MessageHash#decisionKey}. */
    long decisionKey() {
        return decisionKey;
    }

    /** Verifies the message, reusing the last verdict if it came from the same verifier. */
    public VerifierResult verifyCached(Verifier verifier) {
        VerifierResult known = cachedVerdict;
        if (known == null || lastVerifier != verifier) {
            known = verifier.verify(from, message);
            cachedVerdict = known;
            lastVerifier = verifier;
        }
        return known;
    }
}
