package io.pbft.trials.chaos;

/** Reports that one of the trial's checks failed. */
final class Violation extends RuntimeException {
    private static final long serialVersionUID = 1L;

    /** The checks of the trial. */
    enum Check {
        LINEARIZABILITY,
        DURABILITY,
        HALT,
        PAUSE,
        CATCH_UP,
        DIVERGENCE,
        COMMAND,
        LEDGER,
        UPGRADE,
        SERVICE_BUG,
        REPAIR,
        GROWTH
    }

    private final Check check;

    Violation(Check check, String message) {
        super(message);
        this.check = check;
    }

    Check check() {
        return check;
    }
}
