package io.pbft.audit.history;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.protocol.Rights;
import io.pbft.support.text.Literal;
import java.lang.reflect.RecordComponent;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.StringJoiner;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Describes a decoded message from its components, for example {@code Delete(path="/a", version=3)}. Unlike {@code
 * toString}, it quotes text and shortens nothing.
 */
enum RecordText {
    COMPLETE(List.of()),
    /** Omits the fields that have their default value, as etcd's own JSON does. */
    SPARSE(List.of(0, 0L, false, Bytes.EMPTY, List.of()));

    @SuppressWarnings("ImmutableEnumChecker") // The list and its elements are immutable.
    private final List<Object> omitted;

    RecordText(List<Object> omitted) {
        this.omitted = omitted;
    }

    String of(@Nullable Object value) {
        if (value == null) {
            return "none";
        } else if (value instanceof Optional<?> optional) {
            return of(optional.orElse(null));
        } else if (value instanceof Collection<?> items) {
            return items.stream().map(this::of).collect(Collectors.joining(", ", "[", "]"));
        } else if (value instanceof Bytes bytes) {
            return Literal.of(bytes);
        } else if (value instanceof Digest digest) {
            return digest.toHex();
        } else if (value instanceof Signature signature) {
            return signature.toHex();
        } else if (value instanceof Number
                || value instanceof Boolean
                || value instanceof Enum
                || value instanceof PublicKey) {
            return value.toString();
        }
        return value instanceof Record message ? components(message) : Literal.of(value.toString());
    }

    private String components(Record message) {
        StringJoiner text = new StringJoiner(", ", message.getClass().getSimpleName() + "(", ")");
        for (RecordComponent component : message.getClass().getRecordComponents()) {
            try {
                Object value = component.getAccessor().invoke(message);
                if (value == null || !omitted.contains(value)) {
                    text.add(component.getName() + "=" + of(value));
                }
            } catch (ReflectiveOperationException e) {
                throw new IllegalStateException("cannot read " + component, e);
            }
        }
        if (message instanceof Rights rights && !rights.operations().isEmpty()) {
            text.add("operations=" + of(rights.operations()));
        }
        return text.toString();
    }
}
