package io.pbft.guest;

import io.pbft.guest.machine.GuestListener;
import io.pbft.guest.machine.GuestMachine;
import io.pbft.guest.wire.GuestRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Creates the guest service for a replica, which must run it under the name {@value GuestRequest#SERVICE}. */
public final class GuestService {
    private static final Logger LOG = LoggerFactory.getLogger(GuestService.class);

    /** Unchanged pages of guests may occupy one part in this many of the heap. */
    private static final int CACHE_HEAP_DIVISOR = 6;

    private GuestService() {}

    /** Returns a state machine that logs its local events. */
    public static GuestMachine create() {
        return new GuestMachine(Runtime.getRuntime().maxMemory() / CACHE_HEAP_DIVISOR, new EventLogger());
    }

    private static final class EventLogger implements GuestListener {
        private long startNanos;

        @Override
        public void operationStarted() {
            startNanos = System.nanoTime();
        }

        private long elapsedMillis() {
            return (System.nanoTime() - startNanos) / 1_000_000;
        }

        @Override
        public void snapshotTaken(String guest, long bytes) {
            LOG.debug("guest {}: wrote a snapshot of {} KiB in {} ms", guest, bytes >> 10, elapsedMillis());
        }

        @Override
        public void reloaded(String guest, int steps) {
            LOG.info("guest {}: loaded the snapshot and replayed {} steps in {} ms", guest, steps, elapsedMillis());
        }

        @Override
        public void replayDiverged(String guest, long step) {
            LOG.warn(
                    "guest {}: step {} had a different outcome when it was replayed. Either this replica's memory was"
                            + " corrupt, or its build runs guests differently. Check the cluster with pbft doctor",
                    guest,
                    step);
        }

        @Override
        public void pageReloaded(String guest) {
            LOG.warn("guest {}: reloaded a corrupt memory page. Check this machine's memory", guest);
        }

        @Override
        public void emulatorFailed(String guest, RuntimeException cause) {
            LOG.error("guest {}: the process is killed because of a defect in the emulator", guest, cause);
        }
    }
}
