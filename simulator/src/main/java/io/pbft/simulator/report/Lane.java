package io.pbft.simulator.report;

/** A client or a replica. */
record Lane(String name, boolean replica, boolean faulty, String faultDescription) {}
