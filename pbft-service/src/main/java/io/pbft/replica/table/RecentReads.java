package io.pbft.replica.table;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.rules.JarBehavior;
import io.pbft.replica.limits.CallContext;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * Internal. The last rows that one operation has read, so that it can replace them without a second read. A reused read costs
 * no steps, so the rules of this class are replicated. {@code spec/tables.md} has the argument.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class RecentReads {
    private static final int READS_MAX = 8;
    private static final RecentReads NONE = new RecentReads();

    /** The state of one operation, which passes the key of each of its writes to {@link #forget}. */
    @ApiStatus.Internal
    public interface Owner {
        default RecentReads recentReads() {
            return NONE;
        }
    }

    /** @param row is empty if the row is absent, or if the service could change it */
    record Read<V>(
            Table<?, V> table, Optional<List<String>> layout, Bytes key, Optional<Bytes> value, Optional<V> row) {}

    private final List<Read<?>> reads = new ArrayList<>();

    private RecentReads() {}

    /** Reuses no read if a layer in the jar has called the service, because that layer can write rows past the owner. */
    public static RecentReads forNewOperation() {
        return CallContext.current().isCalledByReplica() ? new RecentReads() : NONE;
    }

    /** Code that only some replicas run, or that they run in different orders, neither adds nor reuses a read. */
    static RecentReads of(StateView view) {
        return view instanceof Owner owner
                        && JarBehavior.REUSED_READS.applies()
                        && CallContext.current().isExactCode()
                ? owner.recentReads()
                : NONE;
    }

    void add(Read<?> read) {
        if (this != NONE) {
            if (reads.size() == READS_MAX) {
                reads.remove(0);
            }
            reads.add(read);
        }
    }

    /** Returns the result of {@link Layout#check}. */
    Optional<List<String>> checkLayout(Layout layout, StateView view) {
        for (int i = 0; i < reads.size(); i++) {
            if (reads.get(i).table.layout == layout) {
                return reads.get(i).layout;
            }
        }
        return layout.check(TableAccess.ofView(view, layout));
    }

    @SuppressWarnings("unchecked") // The read has the same table.
    <V> @Nullable Read<V> find(Table<?, V> table, Bytes key) {
        for (int i = 0; i < reads.size(); i++) {
            if (reads.get(i).table == table && reads.get(i).key.equals(key)) {
                return (Read<V>) reads.get(i);
            }
        }
        return null;
    }

    public void forget(Bytes written) {
        for (int i = reads.size() - 1; i >= 0; i--) {
            if (reads.get(i).key.equals(written)
                    || reads.get(i).table.layout.key.equals(written)) {
                reads.remove(i);
            }
        }
    }
}
