package io.pbft.trials.chaos;

import java.time.Duration;
import java.util.Optional;

/** A client of the cluster. Thread-safe. */
interface Store {
    /** The time after which an operation has an unknown outcome. It is short, so that outages produce such operations. */
    Duration DEADLINE = Duration.ofSeconds(5);

    /** Returns the result in the form that {@link Call} describes, or empty if the outcome is unknown. */
    Optional<String> execute(String key, Call call) throws InterruptedException;
}
