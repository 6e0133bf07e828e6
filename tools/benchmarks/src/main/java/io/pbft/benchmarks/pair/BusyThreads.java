package io.pbft.benchmarks.pair;

/** Threads that compete for the CPUs, so that a fast machine has the latency of a slow one under the same workload. */
final class BusyThreads implements AutoCloseable {
    private static final int PER_CPU_MAX = 128;

    private int count;
    private volatile boolean closed;

    /** Starts one thread per CPU, or doubles the number of threads. Returns false at the limit. */
    boolean tryDouble() {
        int cpus = Runtime.getRuntime().availableProcessors();
        if (count >= PER_CPU_MAX * cpus) {
            return false;
        }
        for (int wanted = Math.max(cpus, 2 * count); count < wanted; count++) {
            new Thread(this::spin, "busy").start();
        }
        return true;
    }

    int count() {
        return count;
    }

    private void spin() {
        while (!closed) {
            // Thread.onSpinWait could make a hypervisor suspend the whole virtual CPU.
        }
    }

    @Override
    public void close() {
        closed = true;
    }
}
