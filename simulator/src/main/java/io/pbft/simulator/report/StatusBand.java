package io.pbft.simulator.report;

/** A replica's status between two events. */
record StatusBand(int lane, int from, int to, long view, String status) {}
