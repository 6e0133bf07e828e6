package io.pbft.simulator.world;

/**
 * The traffic of one message type.
 *
 * @param messageCount the number of messages, counted once per receiver
 * @param bytes their encoded size without transport overhead, or 0 if messages were not encoded
 */
public record Traffic(long messageCount, long bytes) {}
