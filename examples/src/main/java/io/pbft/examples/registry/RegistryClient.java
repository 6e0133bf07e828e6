package io.pbft.examples.registry;

import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.service.TypedClient;
import io.pbft.examples.registry.RegistryApi.Asset;
import io.pbft.examples.registry.RegistryApi.Get;
import io.pbft.examples.registry.RegistryApi.Register;
import io.pbft.examples.registry.RegistryApi.Transfer;
import java.nio.file.Path;

/**
 * Sends one request to the registry and prints the asset. Usage: {@code RegistryClient DIRECTORY CLIENT register ID},
 * {@code ... transfer ID ORGANIZATION} or {@code ... get ID}.
 */
public final class RegistryClient {
    private RegistryClient() {}

    public static void main(String[] args) {
        ClientConfig config = ClientConfig.fromDirectory(Path.of(args[0]), Integer.parseInt(args[1]));
        try (PbftClient client = PbftClient.connect(config)) {
            TypedClient registry = new TypedClient(client, "registry");
            Asset asset = switch (args[2]) {
                case "register" -> registry.call(new Register(args[3]));
                case "transfer" -> registry.call(new Transfer(args[3], args[4]));
                case "get" -> registry.query(new Get(args[3]));
                default -> throw new IllegalArgumentException("expected register, transfer or get, found " + args[2]);
            };
            System.out.println(asset);
        }
    }
}
