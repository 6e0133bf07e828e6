package io.pbft.client.admin.internal;

import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.AdminException.Reason;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.Registration;
import java.util.function.IntConsumer;
import java.util.function.IntFunction;

/** Adds, modifies and revokes clients in the replicated registry. */
public final class ClientChanges {
    /** Client IDs are consecutive, so concurrent additions compete for the same ID. */
    private static final int ADD_ATTEMPTS_MAX = 10;

    private final AdminConnection connection;

    /** @param configurationNumber the number of the configuration that last changed the client */
    public record Result(int id, long configurationNumber, boolean changed) {}

    public ClientChanges(AdminConnection connection) {
        this.connection = connection;
    }

    /** Checks that a client can be added to this registry, and returns the ID that it would get. */
    public int checkedNextId(RegistrySnapshot registry) {
        connection.requireSignatures(registry);
        int id = registry.clients().size();
        if (id >= Limits.CLIENTS_MAX) {
            throw connection.rejectionException(Verdict.NOT_POSSIBLE, registry);
        }
        return id;
    }

    public Result add(PublicKey key, String name, Rights rights) {
        connection.requireUnusedKey(key, connection.readRegistry());
        return add(id -> key, id -> {}, name, rights);
    }

    /**
     * Registers a client whose key is stored under its ID.
     *
     * @param createKey creates the key for a candidate ID
     * @param discardKey deletes that key after the replicas rejected it; it is not called if the outcome is unknown
     */
    public Result add(IntFunction<PublicKey> createKey, IntConsumer discardKey, String name, Rights rights) {
        if (Bytes.utf8(name).size() > Registration.NAME_BYTES_MAX) {
            throw new AdminException(
                    Reason.INVALID_REQUEST, "a client's name has at most " + Registration.NAME_BYTES_MAX + " bytes");
        }
        if (!rights.operations().isEmpty()) {
            requireOperationLimits();
        }
        for (int attempt = 0; attempt < ADD_ATTEMPTS_MAX; attempt++) {
            RegistrySnapshot registry = connection.readRegistry();
            int id = checkedNextId(registry);
            AdminResult.ChangeResult changeResult =
                    connection.submitRegistration(new Registration(id, createKey.apply(id), name, rights, true, 0));
            if (changeResult.verdict() == Verdict.DONE) {
                return new Result(id, changeResult.number(), true);
            }
            discardKey.accept(id);
            if (changeResult.verdict() != Verdict.OUTDATED) {
                throw connection.rejectionException(changeResult.verdict(), registry);
            }
        }
        throw new AdminException(Reason.CONFLICT, "other clients are being added at the same time; try again");
    }

    public Result revoke(int id, boolean dryRun) {
        RegistrySnapshot registry = connection.readRegistry();
        Registration client = find(registry, id);
        if (client.active()) {
            connection.requireSignatures(registry);
        }
        Result result = client.active() && !dryRun
                ? submit(
                        registry,
                        new Registration(
                                id, client.key(), client.name(), client.rights(), false, client.configuration()))
                : new Result(id, client.configuration(), false);
        if (!dryRun) {
            // Also for a client that is already revoked, so that repeating an interrupted call completes it.
            new TimerChanges(connection).cancel(id, "");
        }
        return result;
    }

    /** Checks the feature level before a limit to operations is sent, because a replica of 0.9.0 would reject its whole batch. */
    public void requireOperationLimits() {
        if (!Feature.OPERATION_LIMITS.isActiveAt(new JarManager(connection).featureLevel())) {
            throw new AdminException(
                    Reason.UNSAFE,
                    "cannot limit a client to operations, because that needs feature level 7. Upgrade all replicas, and"
                            + " run 'pbft upgrade activate --latest'");
        }
    }

    public void setRights(int id, Rights rights) {
        if (!rights.operations().isEmpty()) {
            requireOperationLimits();
        }
        RegistrySnapshot registry = connection.readRegistry();
        Registration client = findActive(registry, id);
        submit(registry, new Registration(id, client.key(), client.name(), rights, true, client.configuration()));
    }

    /** Does nothing if the client already has the key, so that a call with an unknown outcome can be repeated. */
    public void rotateKey(int id, PublicKey key) {
        RegistrySnapshot registry = connection.readRegistry();
        Registration client = findActive(registry, id);
        if (!client.key().equals(key)) {
            connection.requireUnusedKey(key, registry);
            submit(registry, new Registration(id, key, client.name(), client.rights(), true, client.configuration()));
        }
    }

    private Result submit(RegistrySnapshot registry, Registration next) {
        AdminResult.ChangeResult changeResult = connection.submitRegistration(next);
        if (changeResult.verdict() != Verdict.DONE) {
            throw connection.rejectionException(changeResult.verdict(), registry);
        }
        return new Result(next.id(), changeResult.number(), true);
    }

    Registration find(RegistrySnapshot registry, int id) {
        return registry.find(id)
                .filter(entry -> !entry.isAdministrator())
                .orElseThrow(() -> new AdminException(
                        Reason.INVALID_REQUEST,
                        "there is no client " + id + connection.adviceText(ErrorAdvice.UNKNOWN_CLIENT)));
    }

    private Registration findActive(RegistrySnapshot registry, int id) {
        Registration client = find(registry, id);
        if (!client.active()) {
            throw new AdminException(
                    Reason.INVALID_REQUEST,
                    "client " + id + " is revoked, which is permanent. Add a new client instead");
        }
        return client;
    }
}
