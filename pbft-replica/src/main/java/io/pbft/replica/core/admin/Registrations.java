package io.pbft.replica.core.admin;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.replicated.ClientMap;
import io.pbft.replica.core.replicated.SystemEntry;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Stores the current registration of each client and administrator, indexed by ID and by key. Not thread-safe. */
final class Registrations {

    private final ClientMap<Registration> byId = new ClientMap<>();
    private final TreeMap<Bytes, Integer> byKey = new TreeMap<>();

    /** The initial values of the registrations that have changed since. */
    private final TreeMap<Integer, Registration> initialRegistrations = new TreeMap<>();

    /** Every key that a changed registration has ever had, including those that {@link #byKey} has dropped. */
    private final TreeSet<Bytes> historicalKeys = new TreeSet<>();

    /** The IDs whose registrations changed since the last checkpoint. */
    private final TreeSet<Integer> changedIds = new TreeSet<>();

    private int activeClientCount;

    /** The IDs of the revoked clients, or null if they must be collected again. */
    private @Nullable Set<Integer> revokedIds;

    /** Loads the initial registrations. They are first stored with the next checkpoint. */
    void loadGenesis(GenesisRegistry founders) {
        founders.registrations().forEach(this::put);
        byId.values().forEach(registration -> changedIds.add(registration.id()));
    }

    /** Adds or replaces a registration. */
    void update(Registration next) {
        Registration founder = byId.get(next.id());
        if (founder != null && founder.configuration() == GenesisRegistry.FIRST_CONFIGURATION_NUMBER) {
            initialRegistrations.put(next.id(), founder);
            addHistoricalKey(founder.key());
        }
        addHistoricalKey(next.key());
        put(next);
        changedIds.add(next.id());
    }

    private void put(Registration next) {
        revokedIds = null;
        Registration before = byId.put(next.id(), next);
        if (before != null) {
            byKey.remove(before.key().encoded());
            activeClientCount -= isActiveClient(before) ? 1 : 0;
        }
        // Index revoked keys too. A key may have been revoked because it leaked, so it must not return under a new ID.
        byKey.put(next.key().encoded(), next.id());
        activeClientCount += isActiveClient(next) ? 1 : 0;
    }

    private static boolean isActiveClient(Registration registration) {
        return registration.active() && !registration.isAdministrator();
    }

    void addHistoricalKey(PublicKey key) {
        historicalKeys.add(key.encoded());
    }

    /** Returns whether a registration that has changed ever had this key. */
    boolean isHistoricalKey(PublicKey key) {
        return historicalKeys.contains(key.encoded());
    }

    @Nullable
    Registration get(int id) {
        return byId.get(id);
    }

    /** Returns the initial value of a registration that has changed since, or null. */
    @Nullable
    Registration initialRegistration(int id) {
        return initialRegistrations.get(id);
    }

    /** Returns the key of an active client or administrator, or null. */
    @Nullable
    PublicKey activeKey(int id) {
        Registration found = byId.get(id);
        return found == null || !found.active() ? null : found.key();
    }

    /** Returns the ID of the active or revoked node that has this key, or null. */
    @Nullable
    Integer ownerIdOf(PublicKey key) {
        return byKey.get(key.encoded());
    }

    Collection<Registration> all() {
        return byId.values();
    }

    /** Returns the registrations in the order of their IDs, starting at {@code id}. */
    Collection<Registration> startingAtId(int id) {
        return byId.valuesFrom(id);
    }

    int activeClientCount() {
        return activeClientCount;
    }

    /** Returns an immutable set, which other threads may read. */
    Set<Integer> revokedIds() {
        if (revokedIds == null) {
            List<Integer> ids = all().stream()
                    .filter(each -> !each.active())
                    .map(Registration::id)
                    .toList();
            revokedIds = Collections.unmodifiableSet(new TreeSet<>(ids));
        }
        return revokedIds;
    }

    /** Returns whether a client or administrator has or ever had this key. */
    boolean wasKeyRegistered(PublicKey key) {
        return ownerIdOf(key) != null || isHistoricalKey(key);
    }

    /** Returns all keys for which {@link #wasKeyRegistered} is true. */
    Set<Bytes> registeredKeys() {
        Set<Bytes> keys = new TreeSet<>(historicalKeys);
        keys.addAll(byKey.keySet());
        return keys;
    }

    int nextClientId() {
        return byId.size() - byId.valuesFrom(Administrators.FIRST_ID).size();
    }

    boolean changedSinceCheckpoint() {
        return !changedIds.isEmpty();
    }

    void drainChanges(Map<Bytes, Optional<Bytes>> changes) {
        for (int id : changedIds) {
            Registration now = InvariantViolation.checkNotNull(
                    byId.get(id), "a modified registration is missing from the registry");
            changes.put(registrationEntryKey(id), Optional.of(encode(now)));
            Registration founder = initialRegistrations.get(id);
            if (founder != null) {
                changes.put(entryKey(SystemEntry.INITIAL_REGISTRATION, id), Optional.of(encode(founder)));
            }
        }
        changedIds.clear();
    }

    private static Bytes encode(Registration registration) {
        WireWriter content = new WireWriter();
        registration.put(content);
        return content.toBytes();
    }

    static Bytes registrationEntryKey(int id) {
        return entryKey(SystemEntry.REGISTRATION, id);
    }

    private static Bytes entryKey(SystemEntry kind, int id) {
        return kind.key(ByteBuffer.allocate(Integer.BYTES).putInt(id).array());
    }

    /**
     * Resets the registrations to a checkpoint. The caller must then pass the keys of its changes to {@link #addHistoricalKey}.
     */
    void load(List<StateView.Entry> entries) {
        revokedIds = null;
        byId.clear();
        byKey.clear();
        initialRegistrations.clear();
        historicalKeys.clear();
        changedIds.clear();
        activeClientCount = 0;
        for (StateView.Entry entry : entries) {
            if (SystemEntry.REGISTRATION.matches(entry.key())) {
                put(Registration.read(new WireReader(entry.value())));
            } else if (SystemEntry.INITIAL_REGISTRATION.matches(entry.key())) {
                initialRegistrations.put(entry.key().getInt(1), Registration.read(new WireReader(entry.value())));
            }
        }
        initialRegistrations.values().forEach(founder -> addHistoricalKey(founder.key()));
    }
}
