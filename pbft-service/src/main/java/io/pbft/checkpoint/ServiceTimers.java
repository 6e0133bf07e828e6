package io.pbft.checkpoint;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Timer;
import org.jetbrains.annotations.ApiStatus;

/**
 * The timers of one service. They are part of its state, so they are rolled back with the operation that changes them.
 *
 * <pre>{@code
 * state.timers().set("escrow/7", deadlineMillis, EXPIRE_7);
 * }</pre>
 *
 * <p>A timer fires once, before the operations of the first batch whose time has reached its deadline. The replicas then pass
 * its payload to the service's {@code apply}, in an operation whose {@code isTimer()} is true. That operation has all permissions
 * and no organization, and commits on its own. If it throws, it is rolled back, and the timer remains as {@linkplain #status
 * failed} until the service sets or cancels it. From feature level 5 on, it fires again after the service's next activation.
 *
 * <p>One batch fires at most {@value #FIRED_PER_BATCH_MAX} timers, earliest first, or fewer if they emit 2 MiB of events
 * or use up the batch's budget of work. The remaining timers fire in the following batches, so an operation can then precede a
 * timer that is already due.
 */
public interface ServiceTimers {
    int PAYLOAD_BYTES_MAX = 16 << 10;
    int FIRED_PER_BATCH_MAX = 2_048;

    /** The minimum delay of a timer that is set by a timer, which prevents a busy loop. */
    int REPEAT_MILLIS_MIN = 100;

    /** The timers of a state that supports none. */
    ServiceTimers UNAVAILABLE = new ServiceTimers() {
        @Override
        public void set(String name, long timeMillis, Bytes payload) {
            throw new IllegalStateException("cannot set a timer. The cluster needs feature level 4, a query cannot set"
                    + " timers, and each layer that wraps the state must forward State.timers()");
        }

        @Override
        public boolean cancel(String name) {
            return false;
        }

        @Override
        public Timer.Standing status(String name) {
            return Timer.Standing.NONE;
        }

        @Override
        public ServiceTimers within(Bytes prefix) {
            return this;
        }
    };

    /**
     * Sets a timer, and replaces any timer of that name.
     *
     * @param name 1 to {@value Timer#NAME_BYTES_MAX} bytes of UTF-8
     * @param timeMillis the deadline in agreed time. If it has passed, the timer fires in the next batch
     * @param payload at most {@value #PAYLOAD_BYTES_MAX} bytes
     * @throws IllegalArgumentException if the name or the payload is invalid
     */
    void set(String name, long timeMillis, Bytes payload);

    /** Deletes a waiting or failed timer, and returns whether it existed. */
    boolean cancel(String name);

    /** Returns whether a timer is waiting or has failed, and why. */
    Timer.Standing status(String name);

    /** Internal. Returns the timers of the part of this service that receives the payloads with this prefix. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    ServiceTimers within(Bytes prefix);
}
