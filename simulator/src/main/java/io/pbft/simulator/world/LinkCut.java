package io.pbft.simulator.world;

/** A one-way link failure. Messages from replica {@code from} to replica {@code to} are lost during the interval. */
public record LinkCut(long fromMicros, long toMicros, int from, int to) {
    boolean separates(int sender, int receiver, long now) {
        return sender == from && receiver == to && now >= fromMicros && now < toMicros;
    }
}
