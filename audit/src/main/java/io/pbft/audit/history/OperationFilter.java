package io.pbft.audit.history;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.replica.table.RowName;
import io.pbft.support.CliException;
import io.pbft.support.text.ArgumentBytes;
import java.util.Optional;

/** The clients and keys that {@code pbft ledger show} lists. */
public record OperationFilter(
        Optional<Integer> client, Optional<Bytes> key, Optional<Bytes> prefix, Optional<RowName> rows) {
    public static OperationFilter of(
            Optional<Integer> client, Optional<String> key, Optional<String> prefix, Optional<String> table) {
        try {
            return new OperationFilter(
                    client,
                    key.filter(text -> table.isEmpty()).map(ArgumentBytes::toBytes),
                    prefix.map(ArgumentBytes::toBytes),
                    table.map(name -> new RowName(
                            name, ArgumentBytes.toBytes(key.orElse("[]")).toUtf8())));
        } catch (IllegalArgumentException e) {
            throw CliException.usage("invalid --table or --key: " + e.getMessage(), e);
        }
    }

    boolean selectsClient(int id) {
        return client.map(wanted -> wanted == id).orElse(true);
    }

    boolean restrictsKeys() {
        return key.isPresent() || prefix.isPresent() || rows.isPresent();
    }

    boolean selectsKey(Bytes used) {
        return prefix.map(used::startsWith).orElse(true)
                && key.map(used::equals).orElse(true)
                && rows.map(name -> name.matches(used)).orElse(true);
    }

    /** A range contains a selected key if and only if it starts with one, or contains the lowest one. */
    boolean overlaps(KeyRange range) {
        Bytes lowest = key.or(() -> prefix).orElse(Bytes.EMPTY);
        return (selectsKey(lowest) && range.contains(lowest))
                || (selectsKey(range.from()) && range.contains(range.from()));
    }
}
