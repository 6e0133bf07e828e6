package io.pbft.benchmarks.pair;

/** Threads that compete for the CPUs, so that a fast machine has the latency of a slow one under the same workload. */
final class BusyThreads implements AutoCloseable {
    private static final int PER_CPU_MAX = 128;

    private int count;
    private volatile boolean closed;

    /** Starts one thread per CPU, or doubles the number of threads. */
    void addMore() {
        int cpus = Runtime.getRuntime().availableProcessors();
        for (int wanted = Math.max(cpus, Math.min(2 * count, PER_CPU_MAX * cpus)); count < wanted; count++) {
            new Thread(this::spin, "busy").start();
        }
        System.out.println(count + " busy threads slow down the machine");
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
