package io.pbft.replica.host.schema;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.TypeSchema;
import java.util.HexFormat;
import java.util.Map;
import java.util.Optional;

/**
 * Describes the data of a service. Each activation from feature level 5 on replaces it. No history is needed, because an
 * activation succeeds only if its types can read everything that is stored.
 *
 * @param migration the version of the latest migration, or 0
 * @param tables the types of the rows, by table and row version
 * @param timers is empty unless the service is typed
 */
public record ServiceSchema(int migration, Map<String, Map<Integer, TypeSchema>> tables, Optional<TypeSchema> timers) {
    /** Precedes the name of the service. No service can access these keys. */
    public static final Bytes KEY_PREFIX =
            Bytes.wrap(new byte[] {Service.NAMED, Service.NAMED, Service.NAMED}).concat(Bytes.utf8("pbft.schemas/"));

    private static final Format<ServiceSchema> FORMAT = Format.exactJson(ServiceSchema.class);

    public static Optional<ServiceSchema> read(StateView state, String service) {
        return state.scan(prefixOf(service), Bytes.EMPTY, Integer.MAX_VALUE).stream()
                .map(StateView.Entry::value)
                .reduce(Bytes::concat)
                .map(FORMAT::decode);
    }

    /** Splits the JSON, because many tables with large enums can exceed the size of one value. */
    public void write(State state, String service) {
        state.scan(prefixOf(service), Bytes.EMPTY, Integer.MAX_VALUE).forEach(old -> state.delete(old.key()));
        Bytes json = FORMAT.encode(this);
        for (int start = 0; start < json.size(); start += Limits.VALUE_BYTES_MAX) {
            Bytes key = prefixOf(service).concat(Bytes.utf8(HexFormat.of().toHexDigits(start)));
            state.put(key, json.slice(start, Math.min(json.size(), start + Limits.VALUE_BYTES_MAX)));
        }
    }

    private static Bytes prefixOf(String service) {
        return KEY_PREFIX.concat(Bytes.utf8(service + "/"));
    }

    public boolean hasTypes() {
        return !tables.isEmpty() || timers.isPresent();
    }
}
