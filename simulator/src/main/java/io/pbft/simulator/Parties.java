package io.pbft.simulator;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Rights;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The organizations and restricted clients of a simulated cluster or a test cluster.
 *
 * @param organizations the founders, or none for a cluster without a charter. They own the clients in turn
 * @param restrictions the permissions of the clients that do not have all
 */
public record Parties(List<String> organizations, SortedMap<Integer, Rights> restrictions) {
    public static final Parties NONE = new Parties(List.of(), new TreeMap<>());

    static final String RESTRICT_OPTION = "--restrict-client";

    /** @throws IllegalArgumentException if a name or a client ID is invalid */
    public Parties {
        organizations = List.copyOf(organizations);
        restrictions = Collections.unmodifiableSortedMap(new TreeMap<>(restrictions));
        if (organizations.size() > Administrators.MAX
                || Set.copyOf(organizations).size() < organizations.size()
                || !organizations.stream().allMatch(name -> name.matches("[a-z][a-z0-9-]{0,31}"))) {
            throw new IllegalArgumentException("expected at most " + Administrators.MAX + " different organizations,"
                    + " each named by a lower-case letter and up to 31 more letters, digits or hyphens, found "
                    + organizations);
        }
        if (!restrictions.isEmpty() && restrictions.firstKey() < 0) {
            throw new IllegalArgumentException("client IDs start at 0, found " + restrictions.firstKey());
        }
    }

    public Parties withOrganizations(List<String> names) {
        return new Parties(names, restrictions);
    }

    public Parties withRights(int client, Rights rights) {
        SortedMap<Integer, Rights> changed = new TreeMap<>(restrictions);
        changed.put(client, rights);
        changed.remove(client, Rights.ALL);
        return new Parties(organizations, changed);
    }

    public boolean hasCharter() {
        return !organizations.isEmpty();
    }

    /** Returns the organizations in the order in which a service sees them. */
    public List<String> sortedNames() {
        return organizations.stream().sorted().toList();
    }

    boolean isEmpty() {
        return equals(NONE);
    }

    /** Returns the client's organization, or an empty string if there is no charter. */
    public String ownerOf(int client) {
        return hasCharter() ? organizations.get(client % organizations.size()) : "";
    }

    public Rights rightsOf(int client) {
        return restrictions.getOrDefault(client, Rights.ALL);
    }

    /** Returns the number of clients with which all restricted clients exist and every organization has one. */
    public int clientsMin() {
        return Math.max(organizations.size(), restrictions.isEmpty() ? 0 : restrictions.lastKey() + 1);
    }

    /** Adds one value of {@link #RESTRICT_OPTION} to the restrictions of its client. */
    Parties parseRestriction(String value) {
        String[] parts = value.split("=", 2);
        if (parts.length < 2 || !parts[1].matches("read-only|prefix:.+|hex:([0-9a-f]{2})+")) {
            throw new OptionError(RESTRICT_OPTION, "CLIENT=read-only, CLIENT=prefix:TEXT or CLIENT=hex:PREFIX", value);
        }
        int client = OptionText.parseInt(RESTRICT_OPTION, parts[0], 0, NodeFault.CLIENTS_MAX - 1);
        List<Bytes> prefixes = new ArrayList<>(rightsOf(client).prefixes());
        boolean readOnly = parts[1].equals("read-only");
        if (!readOnly) {
            String prefix = parts[1].substring(parts[1].indexOf(':') + 1);
            prefixes.add(parts[1].startsWith("hex:") ? Bytes.fromHex(prefix) : Bytes.utf8(prefix));
        }
        return withRights(client, new Rights(readOnly || rightsOf(client).readOnly(), prefixes));
    }

    /** Returns the command-line arguments that select these parties. */
    public List<String> toArguments() {
        List<String> words = new ArrayList<>();
        if (hasCharter()) {
            words.addAll(List.of("--organizations", String.join(",", organizations)));
        }
        restrictions.forEach((client, rights) -> {
            if (rights.readOnly()) {
                words.addAll(List.of(RESTRICT_OPTION, client + "=read-only"));
            }
            for (Bytes prefix : rights.prefixes()) {
                boolean isPlain = prefix.toUtf8().matches("[A-Za-z0-9_./-]+");
                String text = isPlain ? "=prefix:" + prefix.toUtf8() : "=hex:" + prefix.toHex();
                words.addAll(List.of(RESTRICT_OPTION, client + text));
            }
        });
        return words;
    }
}
