package io.pbft.cli.support;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.service.Service;
import io.pbft.support.text.Json;
import java.util.Optional;

/** Describes state entries without their values, so that operators can compare the states of replicas line by line. */
public final class EntryDigests {
    private EntryDigests() {}

    /** Adds the service, the key as that service sees it, and the digest of the value, which is null after a deletion. */
    public static ObjectNode addTo(ObjectNode line, Bytes key, Optional<Bytes> value) {
        Bytes ownKey = Service.withoutPrefix(key);
        int prefixBytes = key.size() - ownKey.size();
        line.put("service", prefixBytes == 0 ? "" : key.view(2, prefixBytes).toUtf8());
        Json.putTextOrHex(line, "key", ownKey);
        return line.put("valueDigest", value.map(Digest::of).map(Digest::toHex).orElse(null));
    }
}
