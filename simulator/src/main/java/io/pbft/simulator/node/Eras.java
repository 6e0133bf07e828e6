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
public final class Eras {
    /** Identifies the replicas that can share a verifier, because they have the same era and client keys. */
    private record Judges(long era, Map<Integer, PublicKey> served) {}

    private final GenesisRegistry founders;
    private final SignatureScheme scheme;
    private final int cacheEntries;
    private final List<VerifierContext> contexts = new ArrayList<>();
    private VerifierContext told;

    /** Used only for lookups, so the iteration order cannot affect a run. */
    private final Map<Judges, Verifier> serving = new HashMap<>();

    private final Map<Long, Verifier> verifiers = new HashMap<>();
    private final Map<Long, Verifier> withoutMemory = new HashMap<>();

    Eras(VerifierContext first, GenesisRegistry founders, SignatureScheme scheme, int cacheEntries) {
        this.founders = founders;
        this.scheme = scheme;
        this.cacheEntries = cacheEntries;
        contexts.add(first);
        this.told = first;
    }

    /** Returns a replica's configuration for the era that {@code link} leads to. */
    Config next(Config before, Link link) {
        Plan plan = link.plan().plan();
        Era era = before.era().next(plan, link.border());
        List<Link> links = new ArrayList<>(before.links());
        links.add(link);
        return config(before.self(), before, era, plan, links);
    }

    /** Distributes the cluster file of this era to all clients. */
    void tell(Config any, AdminResult.Standing now) {
        joins(now.plan().orElseThrow().plan().leader(), any, now);
        told = contexts.get(Math.toIntExact(now.number()));
    }

    /** Returns the cluster file that clients read at startup. */
    VerifierContext told() {
        return told;
    }

    /** Returns the initial configuration of a new replica that joins in the current era. */
    Config joins(int self, Config any, AdminResult.Standing now) {
        Plan plan = now.plan().orElseThrow().plan();
        CheckpointCertificate base = new CheckpointCertificate(now.base(), now.root(), List.of());
        Era era = new Era(now.number(), now.id(), base, plan.members(), now.leader(), plan.recovery());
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
    Verifier verifierServing(long era, Map<Integer, PublicKey> served) {
        return serving.computeIfAbsent(new Judges(era, Map.copyOf(served)), judges -> {
            ClientKeys now = client -> {
                PublicKey key = judges.served().get(client);
                return key == null ? List.of() : List.of(key);
            };
            // Batches from before the activation of administrators carry no keys.
            return era > 0 || founders.after() == 0
                    ? verifier(era).withClientsInState(now)
                    : verifier(era).withClientsInState(now, founders.keys());
        });
    }

    /** Verifies a statement's signature with the keys of the era that it names, the only era in which it is valid. */
    public boolean isSigned(Signed<?> statement) {
        long era = Math.max(0, Era.of(statement));
        return era < contexts.size()
                && withoutMemory
                        .computeIfAbsent(era, number -> new Verifier(contexts.get(Math.toIntExact(number)), scheme, 0))
                        .isSigned(statement);
    }
}
