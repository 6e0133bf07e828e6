package io.pbft.simulator.node;

import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.validation.ClientKeys;
import io.pbft.protocol.validation.VerifierContext;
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
    private final int verifierCacheEntries;
    private final List<VerifierContext> contextsByEra = new ArrayList<>();
    private VerifierContext clientContext;

    /** Used only for lookups, so the iteration order cannot affect a run. */
    private final Map<VerifierKey, Verifier> verifiersByKey = new HashMap<>();

    private final Map<Long, Verifier> verifiersByEra = new HashMap<>();
    private final Map<Long, Verifier> uncachedVerifiers = new HashMap<>();

    EraRegistry(VerifierContext first, GenesisRegistry genesis, SignatureScheme scheme, int verifierCacheEntries) {
        this.genesis = genesis;
        this.scheme = scheme;
        this.verifierCacheEntries = verifierCacheEntries;
        contextsByEra.add(first);
        this.clientContext = first;
    }

    /** Returns a replica's configuration for the era that {@code proof} leads to. */
    Config nextEraConfig(Config before, Link proof) {
        Plan plan = proof.plan().plan();
        Era era = before.era().next(plan, proof.border());
        List<Link> proofs = new ArrayList<>(before.links());
        proofs.add(proof);
        return config(before.self(), before, era, plan, proofs);
    }

    /** Distributes the cluster file of this era to all clients. */
    void distributeToClients(Config any, AdminResult.EraStatus now) {
        joiningReplicaConfig(now.plan().orElseThrow().plan().firstPrimary(), any, now);
        clientContext = contextsByEra.get(Math.toIntExact(now.number()));
    }

    /** Returns the cluster file that clients read at startup. */
    VerifierContext clientContext() {
        return clientContext;
    }

    /** Returns the initial configuration of a new replica that joins in the current era. */
    Config joiningReplicaConfig(int self, Config any, AdminResult.EraStatus now) {
        Plan plan = now.plan().orElseThrow().plan();
        CheckpointCertificate base = new CheckpointCertificate(now.baseSeq(), now.baseRoot(), List.of());
        Era era = new Era(now.number(), now.id(), base, plan.members(), now.firstPrimary(), plan.recovery());
        return config(self, any, era, plan, List.of());
    }

    private Config config(int self, Config before, Era era, Plan plan, List<Link> proofs) {
        if (era.number() == contextsByEra.size()) {
            VerifierContext first = contextsByEra.get(0);
            contextsByEra.add(new VerifierContext(
                    first.clusterId(),
                    era.members().quorum(),
                    plan.replicas().stream().map(ReplicaInfo::publicKey).toList(),
                    first.clientKeys(),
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
                proofs);
    }

    private Verifier verifier(long era) {
        return verifiersByEra.computeIfAbsent(
                era, number -> new Verifier(contextsByEra.get(Math.toIntExact(number)), scheme, verifierCacheEntries));
    }

    /** Returns the shared verifier for the replicas in {@code era} whose state registers the given keys. */
    Verifier verifierFor(long era, Map<Integer, PublicKey> served) {
        return verifiersByKey.computeIfAbsent(new VerifierKey(era, Map.copyOf(served)), verifierKey -> {
            ClientKeys now = client -> {
                PublicKey key = verifierKey.clientKeys().get(client);
                return key == null ? List.of() : List.of(key);
            };
            // Batches from before the activation of administrators carry no keys.
            return era > 0 || genesis.activeAfterSeq() == 0
                    ? verifier(era).withClientsInState(now)
                    : verifier(era).withClientsInState(now, genesis.preActivationKeys());
        });
    }

    /** Verifies a statement's signature with the keys of the era that it names, the only era in which it is valid. */
    public boolean isSigned(Signed<?> statement) {
        long era = Math.max(0, Era.of(statement));
        return era < contextsByEra.size()
                && uncachedVerifiers
                        .computeIfAbsent(
                                era, number -> new Verifier(contextsByEra.get(Math.toIntExact(number)), scheme, 0))
                        .isValidlySigned(statement);
    }
}
