package io.pbft.replica.core.admin;

import io.pbft.protocol.governance.GrantedClients;
import io.pbft.protocol.governance.Identities;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.membership.Registration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Caches the {@link Ownership}, which lists the organizations and their clients for services (rule: agreed
 * organizations). Not thread-safe.
 *
 * <p>The charter of a plan is used as soon as the plan is adopted, before its era starts. The result then depends only
 * on the replicated state at a sequence number, and not on whether this replica has entered the next era yet. The
 * adoption also revokes the clients of an expelled organization, so services see the organization and its clients
 * disappear in the same batch.
 */
final class OwnershipCache {
    private final Registrations registrations;
    private final ReconfigurationState reconfiguration;
    private final ConfigurationHistory history;
    private final MemberIdentities identities;
    private @Nullable Ownership cached;
    private long cachedConfiguration;
    private long cachedRestorations;

    OwnershipCache(
            Registrations registrations,
            ReconfigurationState reconfiguration,
            ConfigurationHistory history,
            MemberIdentities identities) {
        this.identities = identities;
        this.registrations = registrations;
        this.reconfiguration = reconfiguration;
        this.history = history;
    }

    @SuppressWarnings("ReferenceEquality") // Every read calls this, and equals would compare all granted clients.
    Ownership get(GrantedClients granted) {
        if (cachedRestorations != identities.restorationCount()) {
            cachedRestorations = identities.restorationCount();
            invalidate();
        }
        // Every change to a registration and every plan that changes the charter has a configuration number of its own.
        if (cached == null || cachedConfiguration != history.currentNumber() || cached.granted() != granted) {
            cached = reconfiguration.latestCharter().exists() ? derive(granted) : Ownership.NONE;
            cachedConfiguration = history.currentNumber();
        }
        return cached;
    }

    /** Discards the result, because a replaced state may have different contents under the same configuration number. */
    void invalidate() {
        cached = null;
    }

    private Ownership derive(GrantedClients granted) {
        Identities current = identities.snapshot();
        Map<String, String> names = new TreeMap<>();
        for (Organization organization : reconfiguration.latestCharter().organizations()) {
            names.put(organization.name(), current.of(organization.name()));
        }
        Map<Integer, String> owners = new TreeMap<>();
        for (Registration client : registrations.all()) {
            String owner = names.get(client.owner());
            if (owner != null && client.active()) {
                owners.put(client.id(), owner);
            }
        }
        return new Ownership(List.copyOf(names.values()), owners, Optional.empty(), granted);
    }
}
