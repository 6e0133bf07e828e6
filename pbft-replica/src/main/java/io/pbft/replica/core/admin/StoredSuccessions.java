package io.pbft.replica.core.admin;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.wire.WireReader;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;

/** Reads the administrators' key changes from the entries that {@link Registry} stores in a checkpoint. */
public final class StoredSuccessions {
    private StoredSuccessions() {}

    /**
     * Returns the key changes in order.
     *
     * @param systemEntry looks up a key in the system keyspace of the checkpoint
     */
    public static List<Succession> read(Function<Bytes, Optional<Bytes>> systemEntry) {
        TreeMap<Long, Succession> found = new TreeMap<>();
        for (int id = Administrators.FIRST_ID; ; id++) {
            Optional<Bytes> registered = systemEntry.apply(Registrations.registrationEntryKey(id));
            if (registered.isEmpty()) {
                return List.copyOf(found.values());
            }
            // Each change names the configuration of the registration that it replaced.
            long number = Registration.read(new WireReader(registered.get())).configuration();
            while (systemEntry
                            .apply(ConfigurationHistory.historyKey(number))
                            .map(AdminOperation::decode)
                            .orElse(null)
                    instanceof AdminOperation.ChangeRegistration make) {
                found.put(number, new Succession(number, make.approved()));
                number = make.registration().configuration();
            }
        }
    }
}
