package io.pbft.cli.backup;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiConsumer;

/** Restores each client's ID, name, permissions, quota and revocation with a new key, because services store data by ID. */
final class RestoredClients {
    /** The old clients, by the keys of their system entries. */
    private final Map<Bytes, Registration> registered = new TreeMap<>();

    /** The clients that were added under a grant. */
    private final Set<Integer> granted = new TreeSet<>();

    private final Map<Bytes, Bytes> quotas = new TreeMap<>();

    /** Receives each verified system entry of the backup, before the other methods are called. */
    void inspect(Bytes key, Bytes value) {
        if (SystemEntry.QUOTA.matches(key) || SystemEntry.PENDING_QUOTA.matches(key)) {
            quotas.put(key, value);
        }
        if (SystemEntry.SHARED_QUOTA.matches(key)) {
            granted.add(Math.toIntExact(SystemEntry.SHARED_QUOTA.suffix(key).getLong(0)));
        }
        if (SystemEntry.REGISTRATION.matches(key)) {
            Registration old = Registration.read(new WireReader(value));
            if (!old.isAdministrator()) {
                registered.put(key, old);
            }
        }
    }

    /** IDs are consecutive. A cluster without administrators lists its clients only in its configuration. */
    int oldCount(ClusterConfig source) {
        return registered.isEmpty() ? source.clients().size() : registered.size();
    }

    List<Integer> revokedIds() {
        return registered.values().stream()
                .filter(old -> !old.active())
                .map(Registration::id)
                .toList();
    }

    Optional<String> ownerRisk() {
        return registered.values().stream().anyMatch(old -> !old.owner().isEmpty())
                ? Optional.of("The clients will belong to no organization, so services will see callers such as"
                        + " client:3 and may deny them access. Found a successor instead, or run 'pbft org adopt' with"
                        + " the old names and have each organization propose 'pbft key rotate' for its clients.")
                : Optional.empty();
    }

    /** A registration cannot name services, except through a limit to operations. */
    Optional<String> grantRisk() {
        List<Integer> widened = registered.values().stream()
                .filter(old -> old.active() && old.rights().operations().isEmpty())
                .map(Registration::id)
                .filter(granted::contains)
                .toList();
        return widened.isEmpty()
                ? Optional.empty()
                : Optional.of("A restore drops the grants, so the clients " + widened + " will be able to use every"
                        + " service instead of those of their grant. Found a successor instead, or revoke these"
                        + " clients and do not hand out their new keys.");
    }

    /** Passes the system entries of the kept clients, with their keys in the new cluster, to {@code sink}. */
    void write(ClusterConfig cluster, BiConsumer<Bytes, Bytes> sink) {
        quotas.forEach(sink);
        registered.forEach((key, old) -> {
            WireWriter value = new WireWriter();
            new Registration(
                            old.id(),
                            cluster.key(NodeId.client(old.id())),
                            old.name(),
                            old.rights(),
                            old.active(),
                            GenesisRegistry.FIRST_CONFIGURATION_NUMBER)
                    .put(value);
            sink.accept(key, value.toBytes());
        });
    }
}
