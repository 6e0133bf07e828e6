package io.pbft.client.admin.internal;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.membership.Registration;
import java.util.List;
import java.util.Optional;

/**
 * One version of the replicated registry of clients and administrators.
 *
 * @param number increases with every administrative change
 * @param needed how many administrators must sign a change
 */
public record Configuration(long number, int needed, List<Registration> registered) {
    public Optional<Registration> find(int id) {
        return registered.stream().filter(entry -> entry.id() == id).findFirst();
    }

    /** Returns the registry after the change with the given number has replaced one entry. */
    public Configuration with(long nextNumber, Registration next) {
        return new Configuration(
                nextNumber,
                needed,
                registered.stream()
                        .map(entry -> entry.id() == next.id() ? next : entry)
                        .toList());
    }

    public List<PublicKey> administratorKeys() {
        return registered.stream()
                .filter(Registration::isAdministrator)
                .map(Registration::key)
                .toList();
    }

    /** Returns the clients in order of their IDs, including revoked ones. */
    public List<Registration> clients() {
        return registered.stream().filter(entry -> !entry.isAdministrator()).toList();
    }
}
