package io.pbft.replica.host.schema;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StateView.Entry;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.check.MachineErrors;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.Consumer;

/**
 * The rows of one table, or the timers of one service.
 *
 * @param decoder throws if the new version cannot read an entry
 */
public record StoredValues(StateView state, Bytes prefix, Consumer<Entry> decoder) {
    /** Bounds the keys and values that an activation reads if the types alone do not show that they are readable. */
    public static final int CHECKED_BYTES_MAX = 1 << 20;

    private static final int PAGE_ENTRIES = 16;

    /** Decodes the entries and returns their number, or stops and returns nothing once they exceed the size. */
    public OptionalLong decode(long bytesMax) {
        long count = 0;
        long bytes = 0;
        List<Entry> page = state.scan(prefix, Bytes.EMPTY, PAGE_ENTRIES);
        while (!page.isEmpty()) {
            for (Entry entry : page) {
                bytes += (long) entry.key().size() + entry.value().size();
                if (bytes > bytesMax) {
                    return OptionalLong.empty();
                }
                decoder.accept(entry);
                count++;
            }
            page = state.scan(prefix, page.get(page.size() - 1).key().concat(Bytes.wrap(new byte[1])), PAGE_ENTRIES);
        }
        return OptionalLong.of(count);
    }

    /** Refuses an incompatible change, unless all entries can be checked and it affects none. The messages are replicated. */
    public void requireUnaffected(String change, String remedy) {
        OptionalLong decoded;
        try {
            decoded = decode(CHECKED_BYTES_MAX);
        } catch (IllegalArgumentException | IllegalStateException e) {
            MachineErrors.rethrow(e);
            throw new IllegalStateException(change + ". " + remedy, e);
        }
        if (decoded.isEmpty()) {
            throw new IllegalStateException(change + ", and they are too many to check. " + remedy);
        }
    }
}
