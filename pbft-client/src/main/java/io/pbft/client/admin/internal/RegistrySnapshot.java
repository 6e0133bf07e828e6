package io.pbft.client.admin.internal;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.membership.Registration;
import java.util.List;
import java.util.Optional;

/**
 * One version of the replicated registry of clients and administrators.
 *
 * @param configurationNumber increases with every administrative change
 * @param requiredSignatures how many administrators must sign a change
 */
public record RegistrySnapshot(long configurationNumber, int requiredSignatures, List<Registration> registrations) {
    public Optional<Registration> find(int id) {
        return registrations.stream().filter(entry -> entry.id() == id).findFirst();
    }

    /** Returns whether no other change lies between this version and the change with the given number. */
    public boolean directlyPrecedes(long nextNumber) {
        return nextNumber == configurationNumber + 1;
    }

    /** Returns the registry after a plan. If other changes came first, they are unknown, so it keeps its older number. */
    RegistrySnapshot afterPlan(long nextNumber) {
        return directlyPrecedes(nextNumber)
                ? new RegistrySnapshot(nextNumber, requiredSignatures, registrations)
                : this;
    }

    /** Returns the registry after one entry was replaced. It is complete only if {@link #directlyPrecedes} holds. */
    public RegistrySnapshot withRegistration(long nextNumber, Registration next) {
        return new RegistrySnapshot(
                nextNumber,
                requiredSignatures,
                registrations.stream()
                        .map(entry -> entry.id() == next.id() ? next : entry)
                        .toList());
    }

    public List<PublicKey> administratorKeys() {
        return registrations.stream()
                .filter(Registration::isAdministrator)
                .map(Registration::key)
                .toList();
    }

    /** Returns the clients in order of their IDs, including revoked ones. */
    public List<Registration> clients() {
        return registrations.stream().filter(entry -> !entry.isAdministrator()).toList();
    }
}
