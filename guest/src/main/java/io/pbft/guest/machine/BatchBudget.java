package io.pbft.guest.machine;

import io.pbft.checkpoint.State;
import io.pbft.guest.wire.Fields;

/**
 * Limits the instructions that all guests together execute in one batch, so that no guest can occupy a replica long
 * enough to stall other services or cause a view change. Once the main budget is spent, each further step gets a small
 * grant from a reserve, so that a busy guest cannot starve the others.
 */
final class BatchBudget {
    static final long MAIN = 2_000_000;
    static final long RESERVE = 2_000_000;
    static final long RESERVE_GRANT = 50_000;

    private final State state;
    private final long seq;
    private long spent;

    BatchBudget(State state, long seq) {
        this.state = state;
        this.seq = seq;
        this.spent = state.get(Keys.BUDGET)
                .filter(value -> value.getLong(0) == seq)
                .map(value -> value.getLong(Long.BYTES))
                .orElse(0L);
    }

    /** Returns the instructions that the next step may execute. */
    long grant() {
        return spent >= MAIN + RESERVE ? 0 : Math.max(MAIN - spent, RESERVE_GRANT);
    }

    void charge(long instructions) {
        if (instructions > 0) {
            spent += instructions;
            state.put(Keys.BUDGET, Fields.encode(out -> {
                out.i64(seq);
                out.i64(spent);
            }));
        }
    }
}
