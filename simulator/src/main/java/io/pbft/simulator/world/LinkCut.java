package io.pbft.simulator.world;

import io.pbft.simulator.OptionText;

/** A one-way link failure. Messages from replica {@code from} to replica {@code to} are lost during the interval. */
public record LinkCut(long fromMicros, long toMicros, int from, int to) {
    boolean separates(int sender, int receiver, long now) {
        return sender == from && receiver == to && now >= fromMicros && now < toMicros;
    }

    /** Returns the value of {@code --cut}. */
    @Override
    public String toString() {
        return OptionText.interval(fromMicros, toMicros) + ":" + from + ">" + to;
    }
}
