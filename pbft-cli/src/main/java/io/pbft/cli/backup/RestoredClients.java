package io.pbft.cli.backup;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Restores each client's ID, name, permissions, quota and revocation with a new key, because services store data by ID. */
final class RestoredClients {
    /** The old clients, by the keys of their system entries. */
    private final Map<Bytes, Registration> registered = new TreeMap<>();

    /** The clients that were added under a grant, each with the client whose quota it shares. */
    private final Map<Integer, Integer> granted = new TreeMap<>();

    private final Map<Integer, ClientQuota> quotas = new TreeMap<>();
    private final Map<Integer, Bytes> pendingQuotas = new TreeMap<>();

    /** Receives each verified system entry of the backup, before the other methods are called. */
    void inspect(Bytes key, Bytes value) {
        if (SystemEntry.QUOTA.matches(key)) {
            ClientQuota quota = ClientQuota.read(new WireReader(value));
            quotas.put(quota.client(), quota);
        }
        if (SystemEntry.PENDING_QUOTA.matches(key)) {
            pendingQuotas.put(clientId(SystemEntry.PENDING_QUOTA.suffix(key)), value);
        }
        if (SystemEntry.SHARED_QUOTA.matches(key)) {
            granted.put(clientId(SystemEntry.SHARED_QUOTA.suffix(key)), clientId(value));
        }
        if (SystemEntry.REGISTRATION.matches(key)) {
            Registration old = Registration.read(new WireReader(value));
            if (!old.isAdministrator()) {
                registered.put(key, old);
            }
        }
    }

    private static int clientId(Bytes encoded) {
        return Math.toIntExact(encoded.getLong(0));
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
                .filter(granted::containsKey)
                .toList();
        return widened.isEmpty()
                ? Optional.empty()
                : Optional.of("A restore drops the grants, so the clients " + widened + " will be able to use every"
                        + " service instead of those of their grant. Found a successor instead, or revoke these"
                        + " clients and do not hand out their new keys.");
    }

    /** Clients can share a quota only under a grant, so {@link #write} copies that quota. */
    Optional<String> sharedQuotaRisk() {
        Set<Integer> revoked = Set.copyOf(revokedIds());
        Map<Integer, List<Integer>> byHolder = granted.keySet().stream()
                .filter(id -> !revoked.contains(id))
                .collect(Collectors.groupingBy(granted::get));
        List<Integer> sharing = byHolder.values().stream()
                .filter(ids -> ids.size() > 1)
                .flatMap(List::stream)
                .sorted()
                .toList();
        return sharing.isEmpty()
                ? Optional.empty()
                : Optional.of("Each of the clients " + sharing + " will get its own copy of its grant's shared quota,"
                        + " so together they can store more than before. Found a successor instead, or lower these"
                        + " quotas with 'pbft client quota'.");
    }

    /** Passes the system entries of the kept clients, with their keys in the new cluster, to {@code sink}. */
    void write(ClusterConfig cluster, BiConsumer<Bytes, Bytes> sink) {
        Stream.of(quotas.keySet(), pendingQuotas.keySet(), granted.keySet())
                .flatMap(Set::stream)
                .distinct()
                .forEach(client -> writeQuota(client, sink));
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

    private void writeQuota(int client, BiConsumer<Bytes, Bytes> sink) {
        int holder = granted.getOrDefault(client, client);
        ClientQuota quota = quotas.get(holder);
        if (quota != null) {
            WireWriter key = new WireWriter();
            key.u32(client);
            WireWriter value = new WireWriter();
            new ClientQuota(client, quota.limitBytes(), quota.usedBytes()).put(value);
            sink.accept(SystemEntry.QUOTA.key(key.toBytes()), value.toBytes());
        }
        Bytes pending = pendingQuotas.get(holder);
        if (pending != null) {
            sink.accept(SystemEntry.PENDING_QUOTA.key(ClientTable.encodeLongs(client)), pending);
        }
    }
}
