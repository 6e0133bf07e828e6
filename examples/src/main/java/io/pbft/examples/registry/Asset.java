package io.pbft.examples.registry;

/** An asset and the organization that owns it. This record is the stored value, the result and the event. */
public record Asset(String id, String owner) {}
