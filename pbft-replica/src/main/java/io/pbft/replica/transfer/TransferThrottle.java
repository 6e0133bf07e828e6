package io.pbft.replica.transfer;

/**
 * Throttles a state transfer. A replica cannot serve clients until it has the state, and it may share CPUs with
 * replicas that do.
 */
public interface TransferThrottle {
    /** No throttling. */
    TransferThrottle UNTHROTTLED = new TransferThrottle() {
        @Override
        public int requestsPerSource(boolean urgent) {
            return Integer.MAX_VALUE;
        }

        @Override
        public void awaitPermit() {
            // Never blocks.
        }
    };

    /**
     * Returns how many requests may be in flight to one source, or 0 to pause. Called on the driver's thread.
     *
     * @param urgent whether the transfer must run at full speed, because the state changes as fast as it is fetched
     */
    int requestsPerSource(boolean urgent);

    /**
     * Called periodically on the driver's thread while a state is being installed and no requests are sent.
     *
     * @param urgent as for {@link #requestsPerSource}; if true, {@link #awaitPermit} does not block
     */
    default void onInstallTick(boolean urgent) {
        requestsPerSource(urgent);
    }

    /** Blocks until the installing thread may continue. That thread calls it between small units of work. */
    void awaitPermit();
}
