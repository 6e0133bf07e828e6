package io.pbft.replica.limits;

/**
 * Adds up the work of the operation, timer or query that a thread is running, in steps (rule: batch budget).
 *
 * <p><i>Agreed</i> steps must be the same on every replica and in every later release, because they decide which calls a batch
 * defers. <i>Local</i> steps may differ, and only decide when this replica serves a client again.
 *
 * <p>A stored jar may bundle a built-in service, which calls {@link #ofThisThread} and {@link #addScanned}, so keep these names.
 */
public final class CallWork {
    /** The budget of one batch. */
    public static final long BATCH_STEPS = 1 << 23;

    /** The steps for each entry of a scan, without its bytes. */
    private static final int ENTRY_STEPS = 100;

    private long agreedSteps;
    private long meteredSteps;
    private long accessSteps;
    private long minSteps;
    private boolean hasBudget = true;

    public static CallWork ofThisThread() {
        return CallContext.current().work();
    }

    /** Returns whether the cluster has the feature level of the budget. The test kits always do. */
    public boolean hasBudget() {
        return hasBudget;
    }

    public void setHasBudget(boolean isActive) {
        hasBudget = isActive;
    }

    public void reset() {
        agreedSteps = 0;
        meteredSteps = 0;
        accessSteps = 0;
        minSteps = 0;
    }

    public void runUncounted(Runnable code) {
        long agreedBefore = agreedSteps;
        long meteredBefore = meteredSteps;
        code.run();
        agreedSteps = agreedBefore;
        meteredSteps = meteredBefore;
    }

    /** Adds agreed steps for the entries that a built-in service has scanned. */
    public void addScanned(long entries) {
        agreedSteps += ENTRY_STEPS * entries;
    }

    public void addAgreed(long steps) {
        agreedSteps += steps;
    }

    /** Adds the counts of a meter. */
    public void addMetered(long steps, long agreedPart) {
        meteredSteps += steps;
        agreedSteps += agreedPart;
    }

    /** Adds local steps for an access to the state, which is the only visible work of a service without limits. */
    public void addAccess(long bytes) {
        accessSteps += ENTRY_STEPS + bytes / 8;
    }

    /** The parts of a bundle share one work limit, so the bundle pays only the highest of their minimum prices. */
    public void raiseMinSteps(long steps) {
        minSteps = Math.max(minSteps, steps);
    }

    public long minSteps() {
        return minSteps;
    }

    public long agreedSteps() {
        return agreedSteps;
    }

    public long meteredSteps() {
        return meteredSteps;
    }

    public long localSteps() {
        return Math.max(meteredSteps, accessSteps);
    }
}
