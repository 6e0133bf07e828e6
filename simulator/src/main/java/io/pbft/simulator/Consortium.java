package io.pbft.simulator;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.membership.InitialServices;
import io.pbft.protocol.service.JarVersion;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;

/** Stores the keys of all organizations of a simulated cluster or a test cluster, and signs for them. Not thread-safe. */
public final class Consortium {
    private final SignatureScheme scheme;
    private final Supplier<Bytes> newPrivateKey;

    /** Used only for lookups, so the iteration order cannot affect a run. */
    private final Map<PublicKey, Bytes> privateKeys = new HashMap<>();

    public Consortium(SignatureScheme scheme, Supplier<Bytes> newPrivateKey) {
        this.scheme = scheme;
        this.newPrivateKey = newPrivateKey;
    }

    /** Builds a genesis in which the founders share the replicas evenly, and more than two thirds must approve. */
    public ClusterConfig found(
            List<String> names,
            List<Descriptor.Replica> replicas,
            ProtocolParameters parameters,
            List<JarVersion> jars,
            InitialServices services) {
        // A genesis numbers the replicas in the order of their owners' names.
        List<String> sorted = names.stream().sorted().toList();
        List<Descriptor> founders = new ArrayList<>();
        for (int i = 0; i < sorted.size(); i++) {
            List<Descriptor.Replica> owned =
                    replicas.subList(i * replicas.size() / sorted.size(), (i + 1) * replicas.size() / sorted.size());
            founders.add(new Descriptor(sorted.get(i), newKey(), newKey(), owned));
        }
        return Genesis.build(founders, 2 * names.size() / 3 + 1, parameters, jars, services);
    }

    public PublicKey newKey() {
        Bytes privateKey = newPrivateKey.get();
        PublicKey key = scheme.signer(privateKey).publicKey();
        privateKeys.put(key, privateKey);
        return key;
    }

    public Bytes privateKey(PublicKey key) {
        return Objects.requireNonNull(privateKeys.get(key), "the charter has a key that this cluster did not create");
    }

    /** Returns the approvals of as many organizations as the charter requires. */
    public List<Approval> approve(Proposal proposal, Charter charter) {
        return charter.organizations().stream()
                .limit(charter.threshold())
                .map(organization -> proposal.approve(scheme.signer(privateKey(organization.approvalKey()))))
                .toList();
    }
}
