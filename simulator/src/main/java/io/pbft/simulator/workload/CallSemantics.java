package io.pbft.simulator.workload;

import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Defines the effect of a {@link Call} on the value of its key. The state machine and the sequential model share this
 * code, because the simulator tests replication and not application logic.
 */
public final class CallSemantics {
    /** The new value, or empty if there is none, and the result. */
    public record Effect(Optional<String> value, String result) {}

    /** The result for a missing value. */
    static final String ABSENT_RESULT = "-";

    private static final Pattern NUMBER_PATTERN = Pattern.compile("-?[0-9]{1,15}");

    private static final Pattern BULK_VALUE_PATTERN = Pattern.compile("([0-9]{1,4})\\*v-?[0-9]+");

    private CallSemantics() {}

    /**
     * Applies a call to a value.
     *
     * @throws IllegalArgumentException if the call is invalid; the value is then unchanged and the message is the
     *     result
     */
    static Effect apply(Call call, Optional<String> value) {
        return switch (call.verb()) {
            case "get" -> new Effect(value, value.orElse(ABSENT_RESULT));
            case "put" -> new Effect(Optional.of(call.firstArgument()), value.orElse(ABSENT_RESULT));
            case "delete" -> new Effect(Optional.empty(), value.orElse(ABSENT_RESULT));
            case "cas" -> {
                boolean equal = value.orElse(ABSENT_RESULT).equals(call.firstArgument());
                yield new Effect(equal ? Optional.of(call.secondArgument()) : value, equal ? "yes" : "no");
            }
            case "load" ->
                new Effect(Optional.of(call.firstArgument() + "*v" + call.number()), value.orElse(ABSENT_RESULT));
            case "append" -> {
                String list = value.map(head -> head + ",").orElse("") + call.firstArgument();
                yield new Effect(Optional.of(list), list);
            }
            case "add" -> {
                String sum = Long.toString(parseNumber(value.orElse("0")) + parseNumber(call.firstArgument()));
                yield new Effect(Optional.of(sum), sum);
            }
            default -> throw new IllegalArgumentException("no such operation: " + call.verb());
        };
    }

    /**
     * Updates a key in the state. A value such as {@code 300*v17} also owns 300 additional entries with the value
     * {@code v17}, which are created and deleted together with it.
     */
    public static void write(State state, Bytes key, Optional<String> before, Optional<String> after) {
        int old = bulkEntryCount(before);
        int wanted = bulkEntryCount(after);
        for (int i = wanted; i < old; i++) {
            state.delete(bulkEntryKey(key, i));
        }
        for (int i = 0; i < wanted; i++) {
            String value = after.orElse("");
            state.put(bulkEntryKey(key, i), Bytes.utf8(value.substring(value.indexOf('*') + 1)));
        }
        if (after.isPresent()) {
            state.put(key, Bytes.utf8(after.get()));
        } else if (before.isPresent()) {
            state.delete(key);
        }
    }

    private static int bulkEntryCount(Optional<String> value) {
        Matcher loaded = BULK_VALUE_PATTERN.matcher(value.orElse(""));
        return loaded.matches() ? Integer.parseInt(loaded.group(1)) : 0;
    }

    private static Bytes bulkEntryKey(Bytes key, int index) {
        return key.concat(Bytes.utf8("/" + index));
    }

    private static long parseNumber(String text) {
        if (!NUMBER_PATTERN.matcher(text).matches()) {
            throw new IllegalArgumentException("not a number: " + text);
        }
        return Long.parseLong(text);
    }
}
