package io.pbft.checkpoint.durable;

/**
 * How far an install is: the thread that does it counts pieces, step by step, and any other may ask. A step counts as much as
 * any other, which is near enough for people who wait.
 */
final class InstallProgress {
    /** See {@link StateReplacement}. */
    private static final int STEPS = 3;

    private int step;
    private long pieces;
    private long done;

    private volatile double part;

    /** No install is under way. */
    void none() {
        enter(0, 1);
    }

    /** @param number counted from 0 */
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

    /** From 0 to 1. */
    double part() {
        return part;
    }
}
