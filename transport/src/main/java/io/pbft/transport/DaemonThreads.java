package io.pbft.transport;

import java.util.concurrent.ThreadFactory;

/**
 * Creates threads that do not prevent the JVM from exiting. Unlike Netty's {@code DefaultThreadFactory}, it appends no
 * counter to their names, which operators see in logs and thread dumps.
 */
public final class DaemonThreads {
    private DaemonThreads() {}

    /** Returns a thread that has not been started. */
    public static Thread create(String name, Runnable task) {
        Thread thread = new Thread(task, name);
        thread.setDaemon(true);
        return thread;
    }

    /** Returns a factory that gives every thread the same name. */
    public static ThreadFactory factory(String name) {
        return task -> create(name, task);
    }
}
