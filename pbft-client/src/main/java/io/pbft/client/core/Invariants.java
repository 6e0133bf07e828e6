package io.pbft.client.core;

/** Checks the client's own state. A violation is a defect, which no message from a replica can cause. */
final class Invariants {
    private Invariants() {}

    static void check(boolean holds, String message) {
        if (!holds) {
            throw new IllegalStateException("the client's internal state is inconsistent: " + message);
        }
    }
}
