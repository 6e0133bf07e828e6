package io.pbft.audit.determinism;

/** The calls of one handler, such as {@code command Pay}, and the number of them that crashed. */
public record HandlerCount(String handler, int calls, int crashes) {
    public HandlerCount plus(HandlerCount other) {
        return new HandlerCount(handler, calls + other.calls, crashes + other.crashes);
    }
}
