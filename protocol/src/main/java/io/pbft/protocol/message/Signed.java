package io.pbft.protocol.message;

import io.pbft.crypto.Signature;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.Statement;

/** A statement with a signature, which is untrusted until a {@link io.pbft.protocol.Verifier} has checked it. */
public record Signed<S extends Statement>(S statement, Signature signature) implements Message {
    @Override
    public MessageType type() {
        return statement.type();
    }

    /** Casts this to a signed statement of {@code kind}, and throws immediately if the type differs. */
    @SuppressWarnings("unchecked")
    public <T extends Statement> Signed<T> as(Class<T> kind) {
        if (!kind.isInstance(statement)) {
            throw new ClassCastException("a " + type() + " is not a " + kind.getSimpleName());
        }
        return (Signed<T>) this;
    }
}
