package io.pbft.replica.schema;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.TypeSchema;
import java.util.Map;
import java.util.Optional;

/**
 * Describes the data of a service. Each activation from feature level 5 on replaces it. No history is needed, because an activation
 * succeeds only if its types can read everything that is stored.
 *
 * @param migration the version of the latest migration, or 0
 * @param tables the types of the rows, by table and row version
 * @param timers is empty unless the service is typed
 */
public record ServiceSchema(int migration, Map<String, Map<Integer, TypeSchema>> tables, Optional<TypeSchema> timers) {
    /** Precedes the name of the service. No service can access these keys. */
    public static final Bytes KEY_PREFIX = Bytes.wrap(new byte[] {Service.NAMED, Service.NAMED, Service.NAMED})
            .concat(Bytes.utf8("pbft.schemas/"));

    private static final Format<ServiceSchema> FORMAT = Format.exactJson(ServiceSchema.class);

    public static Optional<ServiceSchema> read(StateView state, String service) {
        return state.get(KEY_PREFIX.concat(Bytes.utf8(service))).map(FORMAT::decode);
    }

    public void write(State state, String service) {
        state.put(KEY_PREFIX.concat(Bytes.utf8(service)), FORMAT.encode(this));
    }

    public boolean hasTypes() {
        return !tables.isEmpty() || timers.isPresent();
    }
}
