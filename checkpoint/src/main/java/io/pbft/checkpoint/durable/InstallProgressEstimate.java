package io.pbft.checkpoint.durable;

/**
 * Estimates the progress of an install. The installing thread counts the pieces of each step, and any thread may read
 * the result. All steps have equal weight, which is accurate enough for display.
 */
final class InstallProgressEstimate {
    /** See {@link StateInstaller}. */
    private static final int STEPS = 3;

    private int step;
    private long unitCount;
    private long unitsDone;

    private volatile double fractionDone;

    /** Resets the progress because no install is running. */
    void reset() {
        startStep(0, 1);
    }

    /** Starts a step. Steps are numbered from 0. */
    void startStep(int number, long ofPieces) {
        step = number;
        unitCount = Math.max(1, ofPieces);
        unitsDone = 0;
        fractionDone = (double) step / STEPS;
    }

    void completeUnit() {
        unitsDone++;
        fractionDone = (step + Math.min(1, (double) unitsDone / unitCount)) / STEPS;
    }

    /** Returns the completed fraction, from 0 to 1. */
    double fractionDone() {
        return fractionDone;
    }
}
