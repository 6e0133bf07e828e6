package io.pbft.replica.core.replicated;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.Release;
import java.util.List;
import java.util.Optional;

/**
 * Declares every kind of system entry, with its keys, the first release that wrote it, and its treatment in a successor. The
 * class that stores a kind documents its values. A released declaration must never change, because states contain the keys,
 * and auditors derive a successor's initial state again.
 */
public enum SystemEntry {
    REPLY(Keys.startingWith("R"), Release.V0_1, Successor.DROPPED),
    SESSION(Keys.startingWith("S"), Release.V0_1, Successor.DROPPED),
    EPOCH_FLOOR(new Keys(Bytes.utf8("F"), Integer.BYTES), Release.V0_1, Successor.DROPPED),
    AGREED_TIME(Keys.only("T"), Release.V0_1, Successor.COPIED_ALSO_BY_RESTORE),

    /** The earliest deadline of a timer that can fire. The entry exists once the timers have been activated. */
    NEXT_TIMER(Keys.only("TN"), Release.V0_6, Successor.COPIED_ALSO_BY_RESTORE),

    EVENT_BLOCK(Keys.startingWith("E"), Release.V0_2, Successor.DROPPED),
    EVICTED_EVENTS(Keys.only("G"), Release.V0_2, Successor.DROPPED),
    REGISTRY_ACTIVATION(Keys.only("A"), Release.V0_2, Successor.DROPPED),
    REGISTRATION(Keys.startingWith("C"), Release.V0_2, Successor.DERIVED),
    INITIAL_REGISTRATION(Keys.startingWith("B"), Release.V0_2, Successor.DROPPED),
    CONFIGURATION_NUMBER(Keys.only("N"), Release.V0_2, Successor.DERIVED),
    CONFIGURATION_CHANGE(Keys.startingWith("H"), Release.V0_2, Successor.DROPPED),
    PLAN(Keys.startingWith("P"), Release.V0_2, Successor.DROPPED),
    WAITING_PLAN(Keys.only("W"), Release.V0_2, Successor.DROPPED),

    /**
     * The {@link StoredSettings}. The key deliberately equals the prefix of {@link #EPOCH_FLOOR}. Releases before 0.4.0
     * would skip an entry with a new prefix, ignore the settings and diverge. They read this key as a truncated epoch
     * floor instead, and halt.
     */
    SETTINGS(Keys.only("F"), Release.V0_4, Successor.DERIVED),
    QUOTA(Keys.startingWith("Q"), Release.V0_4, Successor.COPIED),
    PENDING_QUOTA(Keys.startingWith("Y"), Release.V0_4, Successor.COPIED),
    PRUNING_ACTIVATION(Keys.only("K"), Release.V0_4, Successor.DROPPED),
    LEDGER_FRONTIER(Keys.only("L"), Release.V0_4, Successor.DROPPED),
    ACCEPTED_PROPOSAL(Keys.startingWith("X"), Release.V0_4, Successor.DROPPED),
    DROPPED_PROPOSAL(Keys.startingWith("D"), Release.V0_4, Successor.DROPPED),
    RESERVED_KEY(Keys.startingWith("Z"), Release.V0_4, Successor.DERIVED),

    /**
     * An empty entry that exists once an accepted proposal has needed a feature of charters that release 0.4.0 lacks.
     * Its only purpose is to keep that release from running the state. As with {@link #SETTINGS}, the key looks like a
     * truncated {@link #EPOCH_FLOOR} to that release, so it halts.
     */
    EXTENDED_CHARTER(Keys.only("F\5"), Release.V0_5, Successor.COPIED),
    GRANT(Keys.startingWith("OG"), Release.V0_5, Successor.COPIED_IF_ORGANIZATION_CONTINUES),
    SHARED_QUOTA(Keys.startingWith("OC"), Release.V0_5, Successor.COPIED),
    LEDGER_BUDGET(Keys.startingWith("U"), Release.V0_5, Successor.COPIED_IF_ORGANIZATION_CONTINUES),
    LEDGER_BUDGET_USAGE(Keys.startingWith("V"), Release.V0_5, Successor.DROPPED),
    INHERITED_EXPULSIONS(Keys.startingWith("I"), Release.V0_5, Successor.DERIVED),

    RESTORED_IDENTITY(Keys.startingWith("OI"), Release.V0_6, Successor.COPIED_IF_ORGANIZATION_CONTINUES),
    /**
     * The sequence number and digest of the last outcome that needs confirmation by a quorum. The digest of the next
     * outcome covers this digest, so a replica that loads the state needs the entry to compute the same digests as its
     * peers.
     */
    LAST_OUTCOME(Keys.only("M"), Release.V0_7, Successor.DROPPED),

    /** A new cluster keeps the bindings, because retries of the old cluster's operations can still arrive. */
    LOG_BINDING(Keys.startingWith("OL"), Release.V0_11, Successor.COPIED_ALSO_BY_RESTORE);

    /** The treatment of an entry when a new cluster continues from a backup. */
    public enum Successor {
        /** The entry belongs to the old cluster. */
        DROPPED,
        /** A successor copies the entry. A restore keeps only the quotas, together with their clients. */
        COPIED,
        /** A successor copies the entry, and so does the new cluster that {@code pbft restore} creates from a backup. */
        COPIED_ALSO_BY_RESTORE,
        /** A successor copies the entry if the rest of its key is empty or names an organization that continues. */
        COPIED_IF_ORGANIZATION_CONTINUES,
        /** {@code Inheritance} computes the successor's entries of this kind. */
        DERIVED
    }

    /** The keys that consist of a prefix and {@code suffixBytes} further bytes. */
    record Keys(Bytes prefix, int suffixBytes) {
        private static final int ANY_LENGTH = -1;

        static Keys only(String key) {
            return new Keys(Bytes.utf8(key), 0);
        }

        static Keys startingWith(String prefix) {
            return new Keys(Bytes.utf8(prefix), ANY_LENGTH);
        }

        boolean contains(Bytes key) {
            return key.startsWith(prefix) && (suffixBytes == ANY_LENGTH || key.size() == prefix.size() + suffixBytes);
        }
    }

    private static final List<SystemEntry> ALL = List.of(values());

    @SuppressWarnings("ImmutableEnumChecker") // Bytes is immutable.
    private final Keys keys;

    private final Release release;
    private final Successor successor;

    SystemEntry(Keys keys, Release release, Successor successor) {
        this.keys = keys;
        this.release = release;
        this.successor = successor;
    }

    /** Returns the kind of the entry with this key, or empty if this release does not know it. */
    public static Optional<SystemEntry> find(Bytes key) {
        for (SystemEntry kind : ALL) {
            if (kind.matches(key)) {
                return Optional.of(kind);
            }
        }
        return Optional.empty();
    }

    /**
     * Returns the kind of the entry with this key.
     *
     * @throws ConfigException if this release does not know it
     */
    public static SystemEntry of(Bytes key) {
        return find(key)
                .orElseThrow(() ->
                        FeatureLevel.newerReleaseNeeded("it has a system entry with the unknown key " + key.toHex()));
    }

    /**
     * Checks that this release can run a state. Call it with verified entries, before anything else interprets them.
     *
     * @throws ConfigException if the state has an unknown system entry or feature level
     */
    public static void requireKnown(List<StateView.Entry> system) {
        for (StateView.Entry entry : system) {
            if (of(entry.key()) == SETTINGS) {
                StoredSettings.decode(entry.value());
            }
        }
    }

    public boolean matches(Bytes key) {
        return keys.contains(key);
    }

    /** Returns the prefix of this kind's keys, which is the whole key if the kind has only one entry. */
    public Bytes key() {
        return keys.prefix();
    }

    public Bytes key(Bytes suffix) {
        return key().concat(suffix);
    }

    public Bytes key(byte[] suffix) {
        return key(Bytes.wrap(suffix));
    }

    /** Reverses {@link #key(Bytes)}. */
    public Bytes suffix(Bytes key) {
        return key.slice(key().size(), key.size());
    }

    public Release release() {
        return release;
    }

    public Successor successor() {
        return successor;
    }
}
