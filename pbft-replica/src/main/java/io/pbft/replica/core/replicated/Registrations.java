package io.pbft.replica.core.replicated;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.InvariantViolation;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Stores the current registration of each client and administrator, indexed by ID and by key. Not thread-safe. */
final class Registrations {
    private static final byte REGISTRATION = 'C';
    private static final byte FOUNDER = 'B';

    private final TreeMap<Integer, Registration> byId = new TreeMap<>();
    private final TreeMap<Bytes, Integer> byKey = new TreeMap<>();

    /** The initial values of the registrations that have changed since. */
    private final TreeMap<Integer, Registration> first = new TreeMap<>();

    /** Every key that a changed registration has ever had, including those that {@link #byKey} has dropped. */
    private final TreeSet<Bytes> keysOfChanged = new TreeSet<>();

    /** The IDs whose registrations changed since the last checkpoint. */
    private final TreeSet<Integer> changed = new TreeSet<>();

    private int clients;

    /** Loads the initial registrations. They are first stored with the next checkpoint. */
    void begin(GenesisRegistry founders) {
        founders.registered().forEach(this::put);
        changed.addAll(byId.keySet());
    }

    /** Adds or replaces a registration. */
    void change(Registration next) {
        Registration founder = byId.get(next.id());
        if (founder != null && founder.number() == GenesisRegistry.FIRST_NUMBER) {
            first.put(next.id(), founder);
            addKeyOfChanged(founder.key());
        }
        addKeyOfChanged(next.key());
        put(next);
        changed.add(next.id());
    }

    private void put(Registration next) {
        Registration before = byId.put(next.id(), next);
        if (before != null) {
            byKey.remove(before.key().encoded());
            clients -= isServedClient(before) ? 1 : 0;
        }
        // Index revoked keys too. A key may have been revoked because it leaked, so it must not return under a new ID.
        byKey.put(next.key().encoded(), next.id());
        clients += isServedClient(next) ? 1 : 0;
    }

    private static boolean isServedClient(Registration one) {
        return one.active() && !one.isAdministrator();
    }

    void addKeyOfChanged(PublicKey key) {
        keysOfChanged.add(key.encoded());
    }

    /** Returns whether a registration that has changed ever had this key. */
    boolean isKeyOfChanged(PublicKey key) {
        return keysOfChanged.contains(key.encoded());
    }

    @Nullable
    Registration get(int id) {
        return byId.get(id);
    }

    /** Returns the initial value of a registration that has changed since, or null. */
    @Nullable
    Registration initial(int id) {
        return first.get(id);
    }

    /** Returns the key of an active client or administrator, or null. */
    @Nullable
    PublicKey activeKey(int id) {
        Registration found = byId.get(id);
        return found == null || !found.active() ? null : found.key();
    }

    /** Returns the ID of the active or revoked node that has this key, or null. */
    @Nullable
    Integer owner(PublicKey key) {
        return byKey.get(key.encoded());
    }

    Collection<Registration> all() {
        return byId.values();
    }

    /** Returns the registrations in the order of their IDs, starting at {@code id}. */
    Collection<Registration> from(int id) {
        return byId.tailMap(id, true).values();
    }

    int activeClients() {
        return clients;
    }

    int nextClientId() {
        return byId.headMap(Administrators.FIRST_ID).size();
    }

    boolean changedSinceCheckpoint() {
        return !changed.isEmpty();
    }

    void drain(Map<Bytes, Optional<Bytes>> changes) {
        for (int id : changed) {
            Registration now =
                    InvariantViolation.present(byId.get(id), "a modified registration is missing from the registry");
            changes.put(registrationKey(id), Optional.of(encoded(now)));
            Registration founder = first.get(id);
            if (founder != null) {
                changes.put(key(FOUNDER, id), Optional.of(encoded(founder)));
            }
        }
        changed.clear();
    }

    private static Bytes encoded(Registration one) {
        WireWriter content = new WireWriter();
        one.put(content);
        return content.toBytes();
    }

    static Bytes registrationKey(int id) {
        return key(REGISTRATION, id);
    }

    private static Bytes key(byte kind, int id) {
        return Bytes.wrap(
                ByteBuffer.allocate(1 + Integer.BYTES).put(kind).putInt(id).array());
    }

    /** Resets the registrations to a checkpoint. The caller must then pass the keys of its changes to {@link #addKeyOfChanged}. */
    void load(List<StateView.Entry> entries) {
        byId.clear();
        byKey.clear();
        first.clear();
        keysOfChanged.clear();
        changed.clear();
        clients = 0;
        for (StateView.Entry entry : entries) {
            ByteBuffer key = entry.key().asReadOnlyBuffer();
            byte kind = key.get();
            if (kind == REGISTRATION) {
                put(Registration.read(new WireReader(entry.value())));
            } else if (kind == FOUNDER) {
                first.put(key.getInt(), Registration.read(new WireReader(entry.value())));
            }
        }
        first.values().forEach(founder -> addKeyOfChanged(founder.key()));
    }
}
