package io.pbft.cli.determinism;

import io.pbft.cli.text.Literal;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.service.Service;
import java.util.Optional;

/** One replicated effect of a step. A step's writes come first, then its events, and its result or failure comes last. */
record Observation(Kind kind, Bytes key, Bytes shownValue, Digest valueDigest) {
    private static final int SHOWN_BYTES_MAX = 120;

    enum Kind {
        STORED,
        DELETED,
        EMITTED,
        RETURNED,
        FAILED
    }

    static Observation of(Kind kind, Bytes key, Bytes value) {
        return new Observation(kind, key, abbreviate(value), Digest.of(value));
    }

    static Bytes abbreviate(Bytes value) {
        return value.size() <= SHOWN_BYTES_MAX
                ? value
                : value.slice(0, SHOWN_BYTES_MAX).concat(Bytes.utf8("..."));
    }

    String encode() {
        return kind + " " + key.toHex() + " " + shownValue.toHex() + " " + valueDigest.toHex();
    }

    /** Returns empty for a line that a dying JVM has truncated. */
    static Optional<Observation> decode(String line) {
        String[] words = line.split(" ", -1);
        return words.length < 4 || words[3].length() < 2 * Digest.SIZE
                ? Optional.empty()
                : Optional.of(new Observation(
                        Kind.valueOf(words[0]),
                        Bytes.fromHex(words[1]),
                        Bytes.fromHex(words[2]),
                        Digest.fromHex(words[3])));
    }

    boolean endsStep() {
        return kind == Kind.RETURNED || kind == Kind.FAILED;
    }

    String describe() {
        String value = Literal.of(shownValue);
        String shownKey = Literal.of(Service.withoutPrefix(key));
        return switch (kind) {
            case STORED -> "stored " + value + " under the key " + shownKey;
            case DELETED -> "deleted the key " + shownKey;
            case EMITTED -> "emitted " + value + " for the key " + shownKey;
            case RETURNED -> "returned " + value;
            case FAILED -> "failed with " + value;
        };
    }
}
