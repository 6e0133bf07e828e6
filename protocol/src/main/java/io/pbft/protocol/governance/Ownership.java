package io.pbft.protocol.governance;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jetbrains.annotations.ApiStatus;

/**
 * Internal. The organizations and their clients, as a service sees them at one sequence number. Immutable.
 *
 * @param organizations the names in alphabetical order
 * @param owners the organization of each active client that has one
 * @param defaultOwner the organization of all other clients, which only tests set
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record Ownership(
        List<String> organizations,
        Map<Integer, String> owners,
        Optional<String> defaultOwner,
        GrantedClients granted) {
    /** The value for a cluster without a charter. */
    public static final Ownership NONE = new Ownership(List.of(), Map.of());

    public Ownership {
        organizations = organizations.stream().sorted().toList();
        owners = Collections.unmodifiableMap(new TreeMap<>(owners));
    }

    public Ownership(List<String> organizations, Map<Integer, String> owners) {
        this(organizations, owners, Optional.empty(), GrantedClients.NONE);
    }

    public Optional<String> ownerOf(int client) {
        String owner = owners.get(client);
        return owner == null ? defaultOwner : Optional.of(owner);
    }
}
