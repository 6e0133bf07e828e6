package io.pbft.simulator;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.admin.Inheritance;
import io.pbft.replica.core.admin.Registry;
import io.pbft.simulator.CharterCluster.Violation;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;

/** Founds successors from the last state of a simulated cluster, and compares their registries with the model. */
final class SuccessorCheck {
    /** The keys that a successor drops or rewrites. Any other kind of system entry, including a new one, must be copied. */
    private static final String NOT_COPIED = "(?s)[ABCDEGHIKLNPRSVWXZ].*|F|F.{4,}";

    private final CharterCluster cluster;
    private final CharterModel model;
    private final List<StateView.Entry> backup;
    private int keyCount;

    SuccessorCheck(CharterCluster cluster, CharterModel model, List<StateView.Entry> backup) {
        this.cluster = cluster;
        this.model = model;
        this.backup = backup;
    }

    static List<StateView.Entry> toList(Map<Bytes, Optional<Bytes>> entries) {
        List<StateView.Entry> list = new ArrayList<>();
        entries.forEach((key, value) -> value.ifPresent(present -> list.add(new StateView.Entry(key, present))));
        return list;
    }

    /** Tries every number of continuing organizations. Namesakes with new keys replace the others. */
    void run(Random random) {
        List<String> names = new ArrayList<>(model.organizations.keySet());
        Collections.shuffle(names, random);
        for (int count = 0; count <= names.size(); count++) {
            List<String> continuing = names.subList(0, count);
            ClusterConfig successor = found(continuing, newKey());
            Optional<List<StateView.Entry>> state = inherit(cluster.genesis, backup, successor);
            require(state.isPresent() == (count >= model.threshold), count + " founders get the wrong verdict");
            state.ifPresent(entries -> checkRegistry(successor, entries, continuing));
        }
        ClusterConfig first = found(names, newKey());
        List<StateView.Entry> state = inherit(cluster.genesis, backup, first).orElseThrow();
        ClusterConfig second = found(names, newKey());
        checkRegistry(second, inherit(first, state, second).orElseThrow(), names);
        Set<PublicKey> retired = new HashSet<>(model.usedKeys);
        cluster.genesis.replicas().forEach(replica -> retired.add(replica.publicKey()));
        first.charter().keys().forEach(retired::remove);
        for (PublicKey key : retired) {
            ClusterConfig reusing = found(names, key);
            require(inherit(cluster.genesis, backup, reusing).isEmpty(), "a founder reuses a key");
            require(inherit(first, state, reusing).isEmpty(), "a successor forgets a retired key");
        }
    }

    private ClusterConfig found(List<String> continuing, PublicKey firstReplicaKey) {
        List<Descriptor> founders = new ArrayList<>();
        model.organizations.forEach((name, keys) -> founders.add(new Descriptor(
                name,
                continuing.contains(name) ? keys.approval() : newKey(),
                newKey(),
                List.of(new Descriptor.Replica(name, 7_000, founders.isEmpty() ? firstReplicaKey : newKey())))));
        return Genesis.build(founders, 3, cluster.genesis.parameters());
    }

    private static Optional<List<StateView.Entry>> inherit(
            ClusterConfig old, List<StateView.Entry> entries, ClusterConfig successor) {
        try {
            return Optional.of(
                    toList(new Inheritance(old, entries, EraConfig.of(successor), successor.clusterId()).entries()));
        } catch (IllegalArgumentException refused) {
            return Optional.empty();
        }
    }

    private void checkRegistry(ClusterConfig successor, List<StateView.Entry> entries, List<String> continuing) {
        Registry registry = new Registry(new Config(
                0,
                successor.quorum(),
                0,
                successor.parameters(),
                List.of(ExecutionParameters.of(0, 0, successor.parameters())),
                GenesisRegistry.of(successor),
                successor.era(),
                List.of()));
        registry.load(entries);
        Map<Integer, ClientRecord> expected = new TreeMap<>(model.clients);
        expected.values().removeIf(client -> !client.owner().isEmpty() && !continuing.contains(client.owner()));
        Map<Integer, ClientRecord> active = new TreeMap<>();
        registry.activeKeys()
                .keySet()
                .forEach(id -> registry.registration(id).ifPresent(client -> active.put(id, ClientRecord.of(client))));
        require(active.equals(expected), "the clients are " + active.keySet() + " instead of " + expected.keySet());
        for (StateView.Entry entry : backup) {
            String key = new String(entry.key().toByteArray(), StandardCharsets.ISO_8859_1);
            if (key.matches("(OG|OI|U).+")) {
                require(
                        entries.contains(entry) == continuing.contains(key.replaceFirst("OG|OI|U", "")),
                        "the grant, identity or budget " + key + " is wrong if " + continuing + " continue");
            } else if (!key.matches(NOT_COPIED)) {
                require(entries.contains(entry), "the entry " + entry.key() + " is lost");
            }
        }
        List<String> seen = registry.ownership().organizations();
        for (String name : model.organizations.keySet()) {
            require(
                    continuing.contains(name)
                            ? seen.contains(model.serviceName(name))
                            : !seen.contains(model.serviceName(name)) && !seen.contains(name),
                    "services see " + seen + " if " + continuing + " continue");
        }
    }

    private PublicKey newKey() {
        return CharterCluster.signer(cluster.world.scheme(), "successor " + ++keyCount)
                .publicKey();
    }

    private static void require(boolean holds, String otherwise) {
        if (!holds) {
            throw new Violation("charter", "in a successor, " + otherwise);
        }
    }
}
