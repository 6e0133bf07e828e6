package io.pbft.simulator.report;

/** A replica's status between two events. */
record StatusBand(int lane, int fromEvent, int toEvent, long view, String status) {}
