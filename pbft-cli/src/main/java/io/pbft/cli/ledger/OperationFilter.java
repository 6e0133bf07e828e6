package io.pbft.cli.ledger;

import io.pbft.cli.text.ArgumentBytes;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.codec.KeyRange;
import java.util.Optional;

/** The clients and keys that {@code pbft ledger show} lists. */
record OperationFilter(Optional<Integer> client, Optional<Bytes> key, Optional<Bytes> prefix) {
    static OperationFilter of(Optional<Integer> client, Optional<String> key, Optional<String> prefix) {
        return new OperationFilter(client, key.map(ArgumentBytes::toBytes), prefix.map(ArgumentBytes::toBytes));
    }

    boolean selectsClient(int id) {
        return client.map(wanted -> wanted == id).orElse(true);
    }

    boolean restrictsKeys() {
        return key.isPresent() || prefix.isPresent();
    }

    boolean selectsKey(Bytes used) {
        return prefix.map(used::startsWith).orElse(true)
                && key.map(used::equals).orElse(true);
    }

    /** A range contains a selected key if and only if it starts with one, or contains the lowest one. */
    boolean overlaps(KeyRange range) {
        Bytes lowest = key.or(() -> prefix).orElse(Bytes.EMPTY);
        return (selectsKey(lowest) && range.contains(lowest))
                || (selectsKey(range.from()) && range.contains(range.from()));
    }
}
