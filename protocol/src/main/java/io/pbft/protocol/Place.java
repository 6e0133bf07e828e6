package io.pbft.protocol;

/**
 * The position of an event in the total order. A position is the same on all replicas and never changes. It also serves
 * as a cursor: an application that resumes after the last event it processed receives every later event exactly once.
 *
 * @param seq the sequence number of the batch that emitted the event
 * @param index the number of earlier events in that batch, from any client; {@link Integer#MAX_VALUE} is the position
 *     after all of them
 */
public record Place(long seq, int index) implements Comparable<Place> {
    /** The position before all events. */
    public static final Place START = endOf(0);

    /** The position after all events that exist when the subscription starts. */
    public static final Place NOW = endOf(Long.MAX_VALUE);

    private static final String NOW_TEXT = "now";

    public Place {
        if (seq < 0 || index < 0) {
            throw new IllegalArgumentException("a place has no negative numbers, found " + seq + " and " + index);
        }
    }

    /**
     * Returns the position after all events of a sequence number. A client that reads at {@code seq} and then
     * subscribes from this position misses no event in between.
     */
    public static Place endOf(long seq) {
        return new Place(seq, Integer.MAX_VALUE);
    }

    /**
     * Parses the format of {@link #toString}: {@code 17.3} for the event with index 3 at sequence number 17, {@code 17}
     * for the end of that sequence number, or {@code now}.
     *
     * @throws IllegalArgumentException if the text is not a valid position
     */
    public static Place parse(String text) {
        if (text.equals(NOW_TEXT)) {
            return NOW;
        }
        if (text.matches("[0-9]{1,19}(\\.[0-9]{1,10})?")) {
            String[] parts = text.split("\\.", 2);
            try {
                long seq = Long.parseLong(parts[0]);
                return parts.length == 1 ? endOf(seq) : new Place(seq, Integer.parseInt(parts[1]));
            } catch (NumberFormatException e) {
                // The number overflows, which is reported below.
            }
        }
        throw new IllegalArgumentException("expected a place such as 17.3, 17, 0 or now, found \"" + text + "\"");
    }

    @Override
    public int compareTo(Place other) {
        int bySeq = Long.compare(seq, other.seq);
        return bySeq != 0 ? bySeq : Integer.compare(index, other.index);
    }

    @Override
    public String toString() {
        if (equals(NOW)) {
            return NOW_TEXT;
        }
        return index == Integer.MAX_VALUE ? Long.toString(seq) : seq + "." + index;
    }
}
