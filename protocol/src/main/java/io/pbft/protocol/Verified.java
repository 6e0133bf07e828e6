package io.pbft.protocol;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * A message whose bounds, signatures and nested certificates have all been checked. The replica core accepts only this
 * type. Only the {@link Verifier} creates instances for received messages, and only the {@link Sealer} for messages
 * that this node signed. Immutable.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class Verified<M extends Message> {
    private final NodeId from;
    private final M message;
    private final @Nullable PublicKey signingKey;

    Verified(NodeId from, M message) {
        this(from, message, null);
    }

    Verified(NodeId from, M message, @Nullable PublicKey signingKey) {
        this.from = from;
        this.message = message;
        this.signingKey = signingKey;
    }

    /** Returns the key that verified a REQUEST if client keys are replicated state and can change, or else null. */
    public @Nullable PublicKey signingKey() {
        return signingKey;
    }

    /** Returns the connection's peer, or this node for its own statements. The signer may be a different node. */
    public NodeId from() {
        return from;
    }

    public M message() {
        return message;
    }

    public MessageType type() {
        return message.type();
    }

    /** Casts the message to {@code kind}, and throws if it has a different type. */
    public <T extends Message> T message(Class<T> kind) {
        return kind.cast(message);
    }

    /** Casts the message to a signed statement of {@code kind}. */
    public <S extends Statement> Signed<S> signed(Class<S> kind) {
        return ((Signed<?>) message).as(kind);
    }

    @Override
    public String toString() {
        return "Verified[" + type() + " from " + from + "]";
    }
}
