package io.pbft.checkpoint.durable;

/**
 * Estimates the progress of an install. The installing thread counts the pieces of each step, and any thread may read
 * the result. All steps have equal weight, which is accurate enough for display.
 */
final class InstallProgress {
    /** See {@link StateInstalls}. */
    private static final int STEPS = 3;

    private int step;
    private long pieces;
    private long done;

    private volatile double part;

    /** Resets the progress because no install is running. */
    void none() {
        enter(0, 1);
    }

    /** Starts a step. Steps are numbered from 0. */
    void enter(int number, long ofPieces) {
        step = number;
        pieces = Math.max(1, ofPieces);
        done = 0;
        part = (double) step / STEPS;
    }

    void piece() {
        done++;
        part = (step + Math.min(1, (double) done / pieces)) / STEPS;
    }

    /** Returns the completed fraction, from 0 to 1. */
    double part() {
        return part;
    }
}
