package io.pbft.trials.chaos;

/** Checks that a service changes from version 1 to version 2 once, while the operators activate it. Thread-safe. */
final class VersionCheck {
    private final long[] results = new long[2];
    private int oldestAllowed = 1;
    private int newestAllowed = 1;

    synchronized void onProposing() {
        newestAllowed = 2;
    }

    synchronized void onActivated() {
        oldestAllowed = 2;
    }

    synchronized int oldestAllowed() {
        return oldestAllowed;
    }

    /** @param oldest the value of {@link #oldestAllowed} before the request was sent */
    synchronized void onResult(int oldest, int version) {
        if (version < oldest || version > newestAllowed) {
            throw new Violation(
                    Violation.Check.UPGRADE,
                    "Version " + version + " executed a request " + (version < oldest ? "after" : "before")
                            + " the upgrade");
        }
        oldestAllowed = Math.max(oldestAllowed, version);
        results[version - 1]++;
    }

    synchronized long resultsOf(int version) {
        return results[version - 1];
    }
}
