package io.pbft.guest.machine;

/** Observes events that are local to one replica. A listener must not throw exceptions or access the guest. */
public interface GuestListener {
    GuestListener NONE = new GuestListener() {};

    /** Reports that a snapshot or a reload begins. The matching call below reports its end. */
    default void operationStarted() {}

    default void snapshotTaken(String guest, long bytes) {}

    /** Reports that the guest was loaded from its snapshot, and that {@code steps} log entries were replayed. */
    default void reloaded(String guest, int steps) {}

    /** Reports that a replayed step had a different outcome than its first execution. */
    default void replayDiverged(String guest, long step) {}

    /** Reports that a cached memory page differed from the state and was loaded again. */
    default void pageReloaded(String guest) {}

    /** Reports a defect in the emulator, because of which the guest's process is killed. */
    default void emulatorFailed(String guest, RuntimeException cause) {}
}
