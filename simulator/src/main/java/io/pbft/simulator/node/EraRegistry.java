package io.pbft.simulator.node;

import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClientKeys;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.VerifierContext;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.GenesisRegistry;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The eras that replicas have reached, and the keys that are trusted in each. A replica's verifiers accept only the
 * replica's own era. Not thread-safe.
 */
public final class EraRegistry {
    /** Identifies the replicas that can share a verifier, because they have the same era and client keys. */
    private record VerifierKey(long era, Map<Integer, PublicKey> clientKeys) {}

    private final GenesisRegistry genesis;
    private final SignatureScheme scheme;
    private final int cacheEntries;
    private final List<VerifierContext> contexts = new ArrayList<>();
    private VerifierContext clientContext;

    /** Used only for lookups, so the iteration order cannot affect a run. */
    private final Map<VerifierKey, Verifier> verifiersByKey = new HashMap<>();

    private final Map<Long, Verifier> verifiers = new HashMap<>();
    private final Map<Long, Verifier> uncachedVerifiers = new HashMap<>();

    EraRegistry(VerifierContext first, GenesisRegistry genesis, SignatureScheme scheme, int cacheEntries) {
        this.genesis = genesis;
        this.scheme = scheme;
        this.cacheEntries = cacheEntries;
        contexts.add(first);
        this.clientContext = first;
    }

    /** Returns a replica's configuration for the era that {@code link} leads to. */
    Config nextConfig(Config before, Link link) {
        Plan plan = link.plan().plan();
        Era era = before.era().next(plan, link.border());
        List<Link> links = new ArrayList<>(before.links());
        links.add(link);
        return config(before.self(), before, era, plan, links);
    }

    /** Distributes the cluster file of this era to all clients. */
    void distributeToClients(Config any, AdminResult.EraStatus now) {
        joinConfig(now.plan().orElseThrow().plan().firstPrimary(), any, now);
        clientContext = contexts.get(Math.toIntExact(now.number()));
    }

    /** Returns the cluster file that clients read at startup. */
    VerifierContext clientContext() {
        return clientContext;
    }

    /** Returns the initial configuration of a new replica that joins in the current era. */
    Config joinConfig(int self, Config any, AdminResult.EraStatus now) {
        Plan plan = now.plan().orElseThrow().plan();
        CheckpointCertificate base = new CheckpointCertificate(now.baseSeq(), now.baseRoot(), List.of());
        Era era = new Era(now.number(), now.id(), base, plan.members(), now.firstPrimary(), plan.recovery());
        return config(self, any, era, plan, List.of());
    }

    private Config config(int self, Config before, Era era, Plan plan, List<Link> links) {
        if (era.number() == contexts.size()) {
            VerifierContext first = contexts.get(0);
            contexts.add(new VerifierContext(
                    first.clusterId(),
                    era.members().quorum(),
                    plan.replicas().stream().map(ReplicaInfo::publicKey).toList(),
                    first.clients(),
                    plan.parameters(),
                    Optional.empty(),
                    era));
        }
        return new Config(
                self,
                era.members().quorum(),
                before.clients(),
                plan.parameters(),
                List.of(ExecutionParameters.of(0, 0, plan.parameters())),
                before.founders(),
                era,
                links);
    }

    private Verifier verifier(long era) {
        return verifiers.computeIfAbsent(
                era, number -> new Verifier(contexts.get(Math.toIntExact(number)), scheme, cacheEntries));
    }

    /** Returns the shared verifier for the replicas in {@code era} whose state registers the given keys. */
    Verifier verifierFor(long era, Map<Integer, PublicKey> served) {
        return verifiersByKey.computeIfAbsent(new VerifierKey(era, Map.copyOf(served)), judges -> {
            ClientKeys now = client -> {
                PublicKey key = judges.clientKeys().get(client);
                return key == null ? List.of() : List.of(key);
            };
            // Batches from before the activation of administrators carry no keys.
            return era > 0 || genesis.activeAfterSeq() == 0
                    ? verifier(era).withClientsInState(now)
                    : verifier(era).withClientsInState(now, genesis.keys());
        });
    }

    /** Verifies a statement's signature with the keys of the era that it names, the only era in which it is valid. */
    public boolean isSigned(Signed<?> statement) {
        long era = Math.max(0, Era.of(statement));
        return era < contexts.size()
                && uncachedVerifiers
                        .computeIfAbsent(era, number -> new Verifier(contexts.get(Math.toIntExact(number)), scheme, 0))
                        .isValidlySigned(statement);
    }
}
