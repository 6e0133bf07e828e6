package io.pbft.simulator.report;

/** A client or a replica. */
record NodeLane(String name, boolean replica, boolean faulty, String faultDescription) {}
