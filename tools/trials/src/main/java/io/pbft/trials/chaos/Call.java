package io.pbft.trials.chaos;

import io.pbft.simulator.linear.SequentialModel;
import java.util.Optional;

/**
 * An operation on one key. Values and results are strings, and the empty string stands for a missing key.
 *
 * @param expected the value that a compare-and-set requires
 */
record Call(Kind kind, String expected, String value) {
    /** The operations. A put has an empty result, a delete and a compare-and-set a boolean, and the rest a value. */
    enum Kind {
        ORDERED_READ,
        FAST_READ,
        PUT,
        DELETE,
        COMPARE_AND_SET,
        INCREMENT
    }

    /** The sequential specification of a key. */
    static final SequentialModel<String, Call, String> MODEL = new SequentialModel<>() {
        @Override
        public String initialState() {
            return "";
        }

        @Override
        public Optional<String> apply(String state, Call call, Optional<String> output) {
            return output.isEmpty() || output.get().equals(call.resultIn(state))
                    ? Optional.of(call.stateAfter(state))
                    : Optional.empty();
        }
    };

    static Call of(Kind kind) {
        return new Call(kind, "", "");
    }

    boolean isRead() {
        return kind == Kind.ORDERED_READ || kind == Kind.FAST_READ;
    }

    private String stateAfter(String state) {
        return switch (kind) {
            case ORDERED_READ, FAST_READ -> state;
            case PUT -> value;
            case DELETE -> "";
            case COMPARE_AND_SET -> state.equals(expected) ? value : state;
            case INCREMENT -> Long.toString((state.isEmpty() ? 0 : Long.parseLong(state)) + 1);
        };
    }

    private String resultIn(String state) {
        return switch (kind) {
            case ORDERED_READ, FAST_READ, INCREMENT -> stateAfter(state);
            case PUT -> "";
            case DELETE -> Boolean.toString(!state.isEmpty());
            case COMPARE_AND_SET -> Boolean.toString(state.equals(expected));
        };
    }
}
