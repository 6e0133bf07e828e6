package io.pbft.simulator.report;

/** A trace line. {@code message} and {@code lane} are the indexes of its message and node, or -1 for none. */
record Event(long atMicros, String kind, int lane, int message, long first, long second, String detail) {}
