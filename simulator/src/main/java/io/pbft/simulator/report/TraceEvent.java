package io.pbft.simulator.report;

/** A trace line. {@code messageIndex} and {@code laneIndex} are the indexes of its message and node, or -1 for none. */
record TraceEvent(
        long atMicros,
        String kind,
        int laneIndex,
        int messageIndex,
        long firstValue,
        long secondValue,
        String detail) {}
