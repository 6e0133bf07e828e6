package io.pbft.guest.linux;

/**
 * A version of the kernel's behavior, numbered like the version of the guest service that introduced it. A released version
 * must never change, including the cost of its system calls.
 *
 * <p>A process keeps the version that it started with. A start ends with a snapshot, so a log never spans two versions and
 * replays identically after an activation.
 */
public enum KernelVersion {
    /** Release 0.3.0. */
    V2,

    /** Adds {@code setgroups}, options of {@code prctl}, the user {@code nobody} and the group {@code nogroup}. */
    V3;

    public static final KernelVersion LATEST = V3;

    boolean isAtLeast(KernelVersion other) {
        return compareTo(other) >= 0;
    }
}
