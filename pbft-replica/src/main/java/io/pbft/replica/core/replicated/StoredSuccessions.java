package io.pbft.replica.core.replicated;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.Succession;
import io.pbft.replica.core.GenesisRegistry;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/** Reads the administrators' key changes from the entries that {@link Registry} stores in a checkpoint. */
public final class StoredSuccessions {
    private static final byte HISTORY = 'H';

    private StoredSuccessions() {}

    /**
     * Returns the key changes in order.
     *
     * @param systemEntry looks up a key in the system keyspace of the checkpoint
     */
    public static List<Succession> read(Function<Bytes, Optional<Bytes>> systemEntry) {
        List<Succession> found = new ArrayList<>();
        for (long number = GenesisRegistry.FIRST_NUMBER + 1; ; number++) {
            ByteBuffer key = ByteBuffer.allocate(1 + Long.BYTES).put(HISTORY).putLong(number);
            Optional<Bytes> operation = systemEntry.apply(Bytes.wrap(key.array()));
            if (operation.isEmpty()) {
                return found;
            }
            if (AdminOperation.decode(operation.get()) instanceof AdminOperation.Make make
                    && make.change().change().next().isAdministrator()) {
                found.add(new Succession(number, make.change()));
            }
        }
    }
}
