package io.pbft.replica;

/**
 * How much of a machine a replica may take while it fetches a state. It is of no use to clients until it has one, and those
 * that serve them may need the same processors.
 */
public interface FetchPace {
    /** All that there is, at any time. */
    FetchPace FULL = new FetchPace() {
        @Override
        public int requestsPerSource(boolean urgent) {
            return Integer.MAX_VALUE;
        }

        @Override
        public void await() {
            // It may go on.
        }
    };

    /**
     * How many requests may be under way to one source; 0: none for now. On the driver's thread.
     *
     * @param urgent whether only haste helps, since what is fetched changes as fast as it comes
     */
    int requestsPerSource(boolean urgent);

    /**
     * Told from time to time while a state is installed, when nothing is asked for. On the driver's thread.
     *
     * @param urgent as above: {@link #await} waits for nobody then
     */
    default void installs(boolean urgent) {
        requestsPerSource(urgent);
    }

    /** Returns once the thread that installs a state may go on: called on it between small pieces of work. */
    void await();
}
