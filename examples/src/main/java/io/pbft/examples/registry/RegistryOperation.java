package io.pbft.examples.registry;

import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Service;

/** The operations of the registry. Each returns the asset as it is afterwards. */
public sealed interface RegistryOperation {
    /** A replica rejects an unknown field in an operation, and a client skips one in a result. */
    Service<RegistryOperation, Asset> REGISTRY = Service.of(
                    Format.strictJson(RegistryOperation.class), Format.tolerantJson(Asset.class))
            .named("registry");

    String id();

    /** Creates an asset that belongs to the caller's organization. */
    record Register(String id) implements RegistryOperation {
        public Register {
            if (!id.matches("[a-z0-9-]{1,64}")) {
                throw new IllegalArgumentException("an ID has 1 to 64 lower-case letters, digits and hyphens");
            }
        }
    }

    /** Gives an asset to the organization {@code to}. */
    record Transfer(String id, String to) implements RegistryOperation {}

    /** Reads an asset. */
    record Get(String id) implements RegistryOperation {}
}
