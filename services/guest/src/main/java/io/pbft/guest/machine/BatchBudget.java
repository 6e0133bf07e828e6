package io.pbft.guest.machine;

import io.pbft.checkpoint.State;
import io.pbft.guest.wire.FieldCodec;
import io.pbft.protocol.wire.WireReader;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Limits the work that the service does in one batch, so that it cannot occupy a replica long enough to stall other
 * services or cause a view change. Work is measured in instructions. Once the main budget is spent, each account still
 * gets small grants from its own reserve, so that a busy guest cannot starve other guests.
 *
 * <p>A charge is lost if its operation is rolled back. An operation must therefore fail before it does expensive work, or
 * not at all.
 */
final class BatchBudget {
    static final long MAIN_INSTRUCTIONS = 2_000_000;
    static final long RESERVE_INSTRUCTIONS = 200_000;
    static final long RESERVE_GRANT = 50_000;

    // The accounts other than the guests, whose names cannot contain a space.
    static final String INSPECTION_ACCOUNT = " inspection";
    static final String COLLECTION_ACCOUNT = " collection";
    static final String UPLOAD_ACCOUNT = " uploads";

    private final State state;
    private final long seq;
    private final String account;
    private final Map<String, Long> reserveSpent = new TreeMap<>();
    private long mainSpent;

    BatchBudget(State state, long seq, String account) {
        this.state = state;
        this.seq = seq;
        this.account = account;
        state.get(Keys.BATCH_BUDGET)
                .filter(value -> value.getLong(0) == seq)
                .ifPresent(value -> read(WireReader.ofViews(value)));
    }

    /** Returns the instructions that the next operation may execute. If there are none, it must not run. */
    long availableInstructions() {
        return reserveSpent.getOrDefault(account, 0L) >= RESERVE_INSTRUCTIONS
                ? 0
                : Math.max(MAIN_INSTRUCTIONS - mainSpent, RESERVE_GRANT);
    }

    /** Charges the main budget only. Snapshots and starts have their own rate limit, so they leave the reserve intact. */
    void chargeMain(long instructions) {
        charge(Math.min(instructions, MAIN_INSTRUCTIONS - mainSpent));
    }

    void charge(long instructions) {
        long fromMain = Math.min(instructions, MAIN_INSTRUCTIONS - mainSpent);
        mainSpent += fromMain;
        if (instructions > fromMain) {
            reserveSpent.merge(account, instructions - fromMain, Long::sum);
        }
        save();
    }

    private void save() {
        state.put(Keys.BATCH_BUDGET, FieldCodec.encode(out -> {
            out.i64(seq);
            out.i64(mainSpent);
            FieldCodec.putList(out, List.copyOf(reserveSpent.entrySet()), spent -> {
                FieldCodec.putText(out, spent.getKey());
                out.i64(spent.getValue());
            });
        }));
    }

    private void read(WireReader in) {
        in.i64("seq");
        mainSpent = in.i64("spent");
        for (int left = FieldCodec.readNonNegativeInt(in, "accounts"); left > 0; left--) {
            reserveSpent.put(FieldCodec.readText(in, "account"), in.i64("spent"));
        }
    }
}
