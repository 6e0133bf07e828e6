package io.pbft.trials.chaos;

import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.WrongServiceException;
import io.pbft.client.service.ServiceClient;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Service;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Optional;
import java.util.Queue;
import java.util.Random;
import java.util.function.Supplier;

/**
 * The load on the registry example. It is sequential, and abandons an asset after a write of unknown outcome, so every request
 * has exactly one correct result. Only version 2 has {@link Pledge}, whose outcome therefore reveals the active version.
 */
final class RegistryLoad {
    private static final int ASSETS = 50;
    private static final Service<Operation, Asset> REGISTRY = Service.of(
                    Format.exactJson(Operation.class), Format.tolerantExactJson(Asset.class))
            .named("registry");

    /** The client's copy of the types of version 2. */
    sealed interface Operation {}

    record Register(String id) implements Operation {}

    record Transfer(String id, String to) implements Operation {}

    record Pledge(String id, String lender) implements Operation {}

    record Get(String id) implements Operation {}

    record Asset(String id, String owner, Optional<String> lender) {}

    private final ServiceClient<Operation, Asset> registry;
    private final String owner;
    private final VersionCheck versions;
    private final Random random;
    private final Queue<Asset> assets = new ArrayDeque<>();
    private int registrations;

    /** @param owner the client's organization, which is also every recipient and lender so that it retains control */
    RegistryLoad(PbftClient client, String owner, VersionCheck versions, long seed) {
        this.registry = new ServiceClient<>(client, REGISTRY);
        this.owner = owner;
        this.versions = versions;
        this.random = new Random(seed);
    }

    /** Registers an asset, or reads and changes the least recently used one. Returns whether the write has a result. */
    boolean step() {
        if (assets.isEmpty() || random.nextInt(5) == 0) {
            if (assets.size() == ASSETS) {
                assets.remove();
            }
            String id = "a" + registrations++;
            return write(() -> expect(unpledged(id), registry.call(new Register(id))));
        }
        Asset asset = assets.element();
        if (attempt(() -> expect(asset, registry.query(new Get(asset.id())))).isEmpty()) {
            return false;
        }
        assets.remove();
        return random.nextBoolean()
                ? write(() -> pledge(asset))
                : write(() -> expect(unpledged(asset.id()), registry.call(new Transfer(asset.id(), owner))));
    }

    private Asset pledge(Asset asset) {
        int oldest = versions.oldestAllowed();
        try {
            Asset result = registry.call(new Pledge(asset.id(), owner));
            versions.onResult(oldest, 2);
            return expect(new Asset(asset.id(), owner, Optional.of(owner)), result);
        } catch (OperationFailedException e) {
            if (!String.valueOf(e.getMessage()).contains("unknown type \"Pledge\"")) {
                throw e;
            }
            versions.onResult(oldest, 1);
            return asset;
        }
    }

    private Asset unpledged(String id) {
        return new Asset(id, owner, Optional.empty());
    }

    private boolean write(Supplier<Asset> request) {
        Optional<Asset> result = attempt(request);
        result.ifPresent(assets::add);
        return result.isPresent();
    }

    /** Returns empty if the outcome is unknown. */
    private static Optional<Asset> attempt(Supplier<Asset> request) {
        try {
            return Optional.of(request.get());
        } catch (OperationFailedException | WrongServiceException e) {
            throw new Violation(Violation.Check.LINEARIZABILITY, "The registry failed a request: " + e.getMessage());
        } catch (PbftException e) {
            System.err.println(Instant.now() + " registry: " + e);
            return Optional.empty();
        }
    }

    private static Asset expect(Asset expected, Asset result) {
        if (!result.equals(expected)) {
            throw new Violation(
                    Violation.Check.LINEARIZABILITY, "The registry returned " + result + " instead of " + expected);
        }
        return result;
    }
}
