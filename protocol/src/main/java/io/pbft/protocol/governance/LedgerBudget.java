package io.pbft.protocol.governance;

import io.pbft.protocol.Administrators;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import org.jetbrains.annotations.ApiStatus;

/**
 * The agreed limit on how fast the clients of one organization may grow the ledger. Usage decreases steadily by one budget
 * per day. While it is at the budget, replicas defer the requests of those clients.
 *
 * @param organization the name, or an empty string for the default budget. Its usage is that of the clients without an owner
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record LedgerBudget(String organization, long bytesPerDay, long usedBytes) {
    public static final long BYTES_PER_DAY_MIN = 1 << 20;

    /** The separate budget of each operator, recovery agent and learner, so that clients cannot block governance. */
    public static final long ADMINISTRATION_BYTES_PER_DAY = 16 << 20;

    public boolean isExhausted() {
        return usedBytes >= bytesPerDay;
    }

    /** Internal. Appends the wire encoding. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static void putAll(WireWriter out, List<LedgerBudget> budgets) {
        out.list(budgets, budget -> Fields.put(out, budget.organization, budget.bytesPerDay, budget.usedBytes));
    }

    /** Internal. Decodes the result of {@link #putAll}. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static List<LedgerBudget> readAll(WireReader in) {
        return Fields.list(
                in,
                Administrators.MAX + 1,
                each -> new LedgerBudget(Fields.text(each), each.i64("bytesPerDay"), each.i64("usedBytes")));
    }
}
