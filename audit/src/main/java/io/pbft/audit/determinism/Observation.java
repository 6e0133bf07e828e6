package io.pbft.audit.determinism;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Service;
import io.pbft.replica.outcome.ValueText;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * One replicated effect of a call. A call's writes come first, then its events, and its result or failure comes last. A
 * step may contain the calls of timers, each of which starts with {@code FIRED}.
 *
 * @param key for a failure, its location in the jar, which is not replicated
 */
record Observation(Kind kind, Bytes key, Bytes value) {
    enum Kind {
        FIRED,
        STORED,
        DELETED,
        EMITTED,
        RETURNED,
        FAILED,
        STEP_ENDED
    }

    void write(DataOutputStream out) throws IOException {
        out.writeUTF(kind.name());
        for (Bytes field : List.of(key, value)) {
            out.writeInt(field.size());
            out.write(field.toByteArray());
        }
    }

    /** Returns empty at the end of the stream, which a dying JVM may have truncated. */
    static Optional<Observation> read(DataInputStream in) throws IOException {
        try {
            return Optional.of(new Observation(Kind.valueOf(in.readUTF()), readField(in), readField(in)));
        } catch (EOFException e) {
            return Optional.empty();
        }
    }

    private static Bytes readField(DataInputStream in) throws IOException {
        byte[] field = new byte[in.readInt()];
        in.readFully(field);
        return Bytes.wrap(field);
    }

    boolean matches(Observation other) {
        return kind == other.kind && value.equals(other.value) && (kind == Kind.FAILED || key.equals(other.key));
    }

    String describeDifference(Observation other) {
        String shown = ValueText.atDifference(value, other.value);
        String shownKey = ValueText.atDifference(Service.withoutPrefix(key), Service.withoutPrefix(other.key));
        return switch (kind) {
            case FIRED -> "fired the timer " + shown;
            case STORED -> "stored " + shown + " under the key " + shownKey;
            case DELETED -> "deleted the key " + shownKey;
            case EMITTED -> "emitted " + shown + " for the key " + shownKey;
            case RETURNED -> "returned " + shown;
            case FAILED -> "failed with " + shown;
            case STEP_ENDED -> "fired no further timer";
        };
    }
}
