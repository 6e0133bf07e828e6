package io.pbft.replica.core.admin;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.governance.Identities;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.Registration;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.replicated.StoredSettings;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * Derives the system entries with which a successor starts from those in a backup. An organization that does not
 * continue is treated as expelled. {@link SystemEntry} declares which entries are copied, derived or dropped.
 *
 * <p>The result for a given backup must never change between releases. The successor's genesis contains the root digest
 * of its initial state, and auditors check that digest by repeating this derivation. A different result would make them
 * reject a valid successor.
 */
public final class Inheritance {
    private final Map<Bytes, Optional<Bytes>> entries = new TreeMap<>();
    private final Registry registry;
    private final EraConfig lastConfig;
    private final List<String> continuing;

    /**
     * Checks the founders and derives the entries.
     *
     * @param cluster a configuration of the old cluster, of which the caller must have verified only the ID. Its
     *     charter is used only if the backup contains no plan. It must then be the genesis, which the ID authenticates
     * @param system the certified system entries of the backup
     * @throws IllegalArgumentException if these founders may not continue the cluster
     */
    public Inheritance(ClusterConfig cluster, List<StateView.Entry> system, EraConfig founders, Digest successorId) {
        OldCluster old = new OldCluster(cluster, system);
        registry = old.registry;
        lastConfig = old.certifiedConfig()
                .filter(config -> config.charter().exists())
                .orElseThrow(() -> new IllegalArgumentException("its cluster has no charter. Use 'pbft restore'"));
        Charter charter = lastConfig.charter();
        continuing = Genesis.continuing(charter, founders.charter());
        if (continuing.size() < charter.threshold()) {
            throw new IllegalArgumentException(
                    "its charter requires " + charter.threshold() + " organizations, but only " + continuing
                            + " are founders with the same name and approval key. Copy the directory 'approval'"
                            + " to the new directory before you run 'pbft org create'");
        }
        copyEntries(cluster.clusterId(), successorId, system);
        inheritClients(founders.charter());
        inheritExpulsions();
        retireKeys(founders, old.usedKeys());
    }

    private void copyEntries(Digest clusterId, Digest successorId, List<StateView.Entry> system) {
        StoredSettings settings = StoredSettings.initial(clusterId, List.of());
        for (StateView.Entry entry : system) {
            if (entry.key().equals(StoredSettings.KEY)) {
                settings = StoredSettings.decode(entry.value());
            } else if (isCopied(entry.key())) {
                entries.put(entry.key(), Optional.of(entry.value()));
            }
        }
        // Discard the recorded size of the state. Founding a successor also migrates the entries of the etcd service,
        // and that migration does not update the size. If there is a size limit, the successor measures its state
        // again.
        entries.put(
                StoredSettings.KEY,
                Optional.of(settings.inherit(clusterId, successorId).encode()));
    }

    private boolean isCopied(Bytes key) {
        SystemEntry kind = SystemEntry.of(key);
        return switch (kind.successor()) {
            case COPIED, COPIED_ALSO_BY_RESTORE -> true;
            case COPIED_IF_ORGANIZATION_CONTINUES -> stays(kind.suffix(key).toUtf8());
            case DERIVED, DROPPED -> false;
        };
    }

    /**
     * Returns whether the successor keeps a client or entry of this owner. The empty name means that no single
     * organization owns it, as for the default ledger budget, so it is always kept.
     */
    private boolean stays(String owner) {
        return owner.isEmpty() || continuing.contains(owner);
    }

    private void inheritClients(Charter founders) {
        List<Registration> clients = new ArrayList<>();
        for (Registration client : registry.registrations().all()) {
            if (!client.isAdministrator()) {
                clients.add((stays(client.owner()) ? client : ClientActions.revoked(client))
                        .withConfiguration(GenesisRegistry.FIRST_CONFIGURATION_NUMBER));
            }
        }
        Registrations registrations = new Registrations();
        registrations.loadGenesis(new GenesisRegistry(founders.threshold(), clients, List.of()));
        registrations.drainChanges(entries);
        ConfigurationHistory history = new ConfigurationHistory();
        history.loadGenesis();
        history.putCurrentNumber(founders.threshold(), entries);
    }

    private void inheritExpulsions() {
        StoredNumbers stored = new StoredNumbers(SystemEntry.INHERITED_EXPULSIONS);
        identities().expulsions().forEach((name, count) -> stored.put(Bytes.utf8(name), count));
        stored.drainChanges(entries);
    }

    /** Reserves every key of the old cluster. Only a continuing organization may keep its approval and operator keys. */
    private void retireKeys(EraConfig founders, Set<Bytes> used) {
        List<PublicKey> assigned = new ArrayList<>(founders.keys());
        for (String name : continuing) {
            Organization founder = founders.charter().organization(name).orElseThrow();
            assigned.remove(founder.approvalKey());
            if (lastConfig
                    .charter()
                    .organization(name)
                    .orElseThrow()
                    .operatorKey()
                    .equals(founder.operatorKey())) {
                assigned.remove(founder.operatorKey());
            }
        }
        for (PublicKey key : assigned) {
            if (used.contains(key.encoded())) {
                throw new IllegalArgumentException("its cluster has used the key " + key + ". Generate a new key");
            }
        }
        registry.registrations().all().stream()
                .filter(client -> !client.isAdministrator())
                .forEach(client -> used.remove(client.key().encoded()));
        StoredNumbers stored = new StoredNumbers(SystemEntry.RESERVED_KEY);
        used.forEach(key -> stored.put(key, 0));
        stored.drainChanges(entries);
    }

    public Map<Bytes, Optional<Bytes>> entries() {
        return Collections.unmodifiableMap(entries);
    }

    /** Returns the last configuration that the old cluster had adopted. */
    public EraConfig lastConfig() {
        return lastConfig;
    }

    /** Returns the identities that the successor's services see. */
    public Identities identities() {
        Map<String, Integer> counts = new TreeMap<>(registry.identities().expulsions());
        leaving().forEach(name -> counts.merge(name, 1, Integer::sum));
        Map<String, Integer> restored = new TreeMap<>(registry.identities().restored());
        restored.keySet().retainAll(continuing);
        return new Identities(counts, restored);
    }

    /** Returns the names of the old organizations that do not continue. */
    public List<String> leaving() {
        return lastConfig.charter().organizations().stream()
                .map(Organization::name)
                .filter(name -> !continuing.contains(name))
                .toList();
    }

    /** Returns the digest of an accepted proposal that had not taken effect, and that the successor drops. */
    public Optional<Digest> droppedProposal() {
        return registry.reconfiguration()
                .waitingProposal()
                .map(waiting -> waiting.proposal().digest());
    }
}
