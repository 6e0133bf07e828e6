package io.pbft.transport;

import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a periodic task scheduled after a failure, because an executor silently cancels a task that throws. It suits only
 * a task whose next run makes up for a failed one. Runs must not overlap.
 */
public final class PeriodicTask implements Runnable {
    private static final Logger LOG = LoggerFactory.getLogger(PeriodicTask.class);

    private final String name;
    private final Runnable task;
    private boolean failureLogged;

    public PeriodicTask(String name, Runnable task) {
        this.name = name;
        this.task = task;
    }

    @Override
    public void run() {
        try {
            task.run();
            failureLogged = false;
        } catch (RuntimeException | Error cause) {
            try {
                if (!failureLogged) {
                    LOG.error("{} failed, and will be repeated", name, cause);
                }
                failureLogged = true;
            } catch (OutOfMemoryError again) {
                // Logging needs memory too. The next failure is logged instead.
            }
        }
    }
}
