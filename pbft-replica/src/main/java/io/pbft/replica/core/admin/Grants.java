package io.pbft.replica.core.admin;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Grant;
import io.pbft.protocol.governance.GrantStatus;
import io.pbft.protocol.governance.GrantedClients;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.wire.WireReader;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Stores the organizations' grants. Not thread-safe.
 *
 * <p>All clients that are added under a grant share one storage quota, which is stored as the quota of the first of
 * them. A client keeps its "OC" entry after its revocation. A guest that it owns may still be running, and that guest's
 * writes must still count towards the shared quota.
 *
 * <pre>
 * "OG" | organization -&gt; a {@link GrantStatus}
 * "OC" | client (8)   -&gt; the client whose quota it shares (8)
 * </pre>
 */
final class Grants {

    private final TreeMap<String, GrantStatus> byOrganization = new TreeMap<>();
    private final StoredNumbers quotaClients = new StoredNumbers(SystemEntry.SHARED_QUOTA);
    private final TreeSet<String> changedOrganizations = new TreeSet<>();
    private @Nullable GrantedClients snapshot;

    Optional<GrantStatus> of(String organization) {
        return Optional.ofNullable(byOrganization.get(organization));
    }

    /** Returns the grant at a position in alphabetical order. */
    Optional<GrantStatus> at(long index) {
        return index < 0
                ? Optional.empty()
                : byOrganization.values().stream().skip(index).findFirst();
    }

    boolean forbid(Action action) {
        return byOrganization.values().stream().anyMatch(status -> status.forbids(action));
    }

    /** Sets a grant, which takes over the clients and the used quota of its predecessor. */
    GrantStatus set(Grant grant) {
        Optional<GrantStatus> old = of(grant.organization());
        return put(new GrantStatus(
                grant, old.map(GrantStatus::clients).orElse(List.of()), 0, old.flatMap(GrantStatus::quotaClient)));
    }

    /** Counts the addition or update of a client. */
    GrantStatus recordChange(GrantStatus old, int client) {
        int quotaClient = old.quotaClient().orElse(client);
        quotaClients.put(ClientTable.encodeLongs(client), quotaClient);
        List<Integer> clients = Stream.concat(old.clients().stream(), Stream.of(client))
                .distinct()
                .toList();
        return put(new GrantStatus(old.grant(), clients, old.changes() + 1, Optional.of(quotaClient)));
    }

    void recordRevocation(Registration client) {
        of(client.owner()).filter(old -> old.clients().contains(client.id())).ifPresent(old -> {
            List<Integer> rest =
                    old.clients().stream().filter(id -> id != client.id()).toList();
            put(new GrantStatus(old.grant(), rest, old.changes(), old.quotaClient()));
        });
    }

    void removeIf(Predicate<String> organization) {
        byOrganization.keySet().stream().filter(organization).forEach(changedOrganizations::add);
        byOrganization.keySet().removeIf(organization);
        snapshot = null;
    }

    private GrantStatus put(GrantStatus status) {
        byOrganization.put(status.grant().organization(), status);
        changedOrganizations.add(status.grant().organization());
        snapshot = null;
        return status;
    }

    /** Returns the same object until a grant or its clients change. */
    GrantedClients snapshot() {
        if (snapshot == null) {
            Map<Integer, Integer> clients = new TreeMap<>();
            quotaClients.entries().forEach((id, first) -> clients.put((int) id.getLong(0), first.intValue()));
            Map<Integer, List<Bytes>> services = new TreeMap<>();
            for (GrantStatus status : byOrganization.values()) {
                List<Bytes> prefixes = status.grant().services().stream()
                        .map(name -> name.equals(Grant.UNNAMED_SERVICE) ? Bytes.EMPTY : Service.prefix(name))
                        .toList();
                status.quotaClient().ifPresent(first -> services.put(first, prefixes));
            }
            snapshot = new GrantedClients(Collections.unmodifiableMap(clients), Collections.unmodifiableMap(services));
        }
        return snapshot;
    }

    void drainChanges(Map<Bytes, Optional<Bytes>> changes) {
        changedOrganizations.forEach(
                name -> changes.put(SystemEntry.GRANT.key(Bytes.utf8(name)), of(name).map(GrantStatus::encode)));
        changedOrganizations.clear();
        quotaClients.drainChanges(changes);
    }

    void load(List<StateView.Entry> entries) {
        removeIf(any -> true);
        entries.stream()
                .filter(entry -> SystemEntry.GRANT.matches(entry.key()))
                .forEach(entry -> put(GrantStatus.read(new WireReader(entry.value()))));
        changedOrganizations.clear();
        quotaClients.load(entries);
    }
}
