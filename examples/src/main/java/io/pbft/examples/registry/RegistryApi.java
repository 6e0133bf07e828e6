package io.pbft.examples.registry;

import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Page;
import io.pbft.protocol.service.Query;
import io.pbft.protocol.service.Rejection;
import java.time.Instant;
import java.util.Optional;

/** The registry's operations and results, which a client can use with only {@code pbft-client}. */
public interface RegistryApi {
    /** An asset and the organization that owns it. Each operation on an asset returns it as it is afterwards. */
    record Asset(String id, String owner) {}

    /** Creates an asset that belongs to the caller's organization. */
    record Register(String id) implements Command<Asset> {
        public Register {
            if (!id.matches("[a-z0-9-]{1,64}")) {
                throw new Rejection("INVALID_ID", "an ID has 1 to 64 lower-case letters, digits and hyphens");
            }
        }
    }

    /** Gives an asset to the organization {@code to}. */
    record Transfer(String id, String to) implements Command<Asset> {}

    /** Reads an asset. */
    record Get(String id) implements Query<Asset> {}

    /** The statement of an organization that it has examined an asset. */
    record Certificate(String serial, String asset, String document, String issuer, Instant issued) {}

    /** Issues a certificate. It fails with {@code DUPLICATE_DOCUMENT} if a different one refers to the same document. */
    record Certify(String serial, String asset, String document) implements Command<Certificate> {}

    /** Lists the certificates of an asset, with the newest first. */
    record ListCertificates(String asset, Optional<String> cursor) implements Query<Page<Certificate>> {}
}
