package io.pbft.simulator.workload;

import io.pbft.crypto.Bytes;
import io.pbft.replica.outcome.ValueText;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * An operation of the simulated application. It is encoded as the text {@code NUMBER VERB KEY ARGUMENTS} to keep traces
 * readable.
 *
 * @param number a unique ID within the run; negative for an operation that an attacker invented
 */
public record Call(long number, String verb, String key, String firstArgument, String secondArgument) {
    private static final Pattern NUMBER_PATTERN = Pattern.compile("-?[0-9]{1,18}");

    public Bytes encode() {
        String text = number + " " + verb + " " + key + (firstArgument.isEmpty() ? "" : " " + firstArgument);
        return Bytes.utf8(secondArgument.isEmpty() ? text : text + " " + secondArgument);
    }

    /** Parses the output of {@link #encode}, or returns empty for any other input. */
    public static Optional<Call> decode(Bytes payload) {
        String[] words = payload.toUtf8().split(" ", -1);
        if (words.length < 3
                || words.length > 5
                || !NUMBER_PATTERN.matcher(words[0]).matches()
                || words[2].isEmpty()) {
            return Optional.empty();
        }
        String first = words.length > 3 ? words[3] : "";
        String second = words.length > 4 ? words[4] : "";
        return Optional.of(new Call(Long.parseLong(words[0]), words[1], words[2], first, second));
    }

    /** Returns whether the operation is read-only. */
    public boolean isRead() {
        return verb.equals("get");
    }

    /** Returns the operation as violations name it, such as {@code put k1=v2}. */
    @Override
    public String toString() {
        if (key.equals("-") && firstArgument.length() % 2 == 0 && firstArgument.matches("[0-9a-f]+")) {
            // The operation of a user's service is an opaque payload, which may be text.
            String text = Bytes.fromHex(firstArgument).toUtf8();
            return text.contains("\uFFFD") || text.chars().anyMatch(Character::isISOControl)
                    ? ValueText.of(Bytes.fromHex(firstArgument))
                    : text;
        }
        return (verb + " " + key + (verb.equals("put") ? "=" : " ") + firstArgument + " " + secondArgument).strip();
    }
}
