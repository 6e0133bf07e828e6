package io.pbft.client.runtime;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.Era;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.proof.EraProofChain;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the client's knowledge of the cluster configuration. It starts from {@code cluster.json} and advances through
 * the era transition proofs that replicas send. The client requests proofs when a replica connects, when a reply
 * comes from a later era, and while calls or subscriptions wait. Only {@link #current} is thread-safe.
 */
public final class ClusterConfigTracker {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterConfigTracker.class);

    private final SignatureScheme scheme;
    private final boolean followsEraChanges;

    /** An operator accepts expired keys, because it must be able to repair proactive recovery. */
    private final boolean isOperator;

    private volatile ClusterConfig current;
    private long unprovenClaimCount;

    /** The administrators in the {@code cluster.json} that this client started with. */
    private final Administrators initialAdministrators;

    /**
     * Replicas that were asked for the administrator key changes starting from {@link #initialAdministrators}. The replica that
     * supplied the proofs up to {@link #current} may have omitted a change, so that signatures by the omitted key appear
     * invalid. Abusing this fallback requires the keys of the original administrators and of a quorum of the current
     * replicas.
     */
    private final Set<Integer> requeriedReplicas = new TreeSet<>();

    /**
     * The latest era seen in each replica's replies. Every replica is queried once per era, since some may not reply.
     */
    private final Map<Integer, Long> latestEraByReplica = new TreeMap<>();

    /**
     * The point to resume from for each replica whose last reply ended before the next era transition. See {@link
     * EraProofChain.ChainProgress#cursor}.
     */
    private final Map<Integer, ClusterConfig> proofCursors = new TreeMap<>();

    /** The era that each replica announced in a handshake with its key of {@link #current}. */
    private final Map<Integer, Long> announcedEras = new TreeMap<>();

    private boolean eraConfirmed;

    private ClusterConfig discoveryBaseConfig;

    /**
     * @param client the client ID. Administrators do not follow era changes, because they choose the era themselves. The
     *     operators of a charter do, because a proposal can wait through many key renewals
     */
    public ClusterConfigTracker(ClusterConfig cluster, SignatureScheme scheme, int client) {
        this.isOperator =
                cluster.charter().exists() && client >= Administrators.FIRST_ID && client <= Administrators.LAST_ID;
        this.followsEraChanges = isOperator || (cluster.administrators().exist() && client < Administrators.FIRST_ID);
        this.current = cluster;
        this.discoveryBaseConfig = cluster;
        this.initialAdministrators = cluster.administrators();
        this.scheme = scheme;
    }

    /** Returns the latest proven configuration. Thread-safe. */
    public ClusterConfig current() {
        return current;
    }

    /**
     * Returns {@link #current} with the {@link #initialAdministrators} administrators, from which no key change can have
     * been omitted.
     */
    public ClusterConfig discoveryBaseConfig() {
        return discoveryBaseConfig;
    }

    /** Returns whether this client follows era changes. */
    public boolean followsEraChanges() {
        return followsEraChanges;
    }

    /** Adopts a configuration that was proven elsewhere, and returns it if it is newer than the known one. */
    public Optional<ClusterConfig> adoptIfNewer(ClusterConfig proven) {
        return proven.era().number() > current.era().number() ? Optional.of(switchConfig(proven)) : Optional.empty();
    }

    /**
     * Returns whether the message relies on a replica key that is older than the cluster's key lifetime. Any number of
     * such keys may have been stolen since, so they must not count towards a result (rule: recovery keys).
     */
    public boolean usesExpiredKey(int sender, Message message, long nowMillis) {
        RecoveryPolicy policy = current.era().recovery();
        return followsEraChanges
                && !isOperator
                && (policy.isKeyExpired(sender, nowMillis)
                        || (message instanceof Reply reply
                                && policy.isKeyExpired(
                                        reply.root().statement().signer().index(), nowMillis)));
    }

    /** Records a replica's announcement. {@code then} is the configuration whose key authenticated the replica. */
    public void onEraAnnounced(int replica, long era, ClusterConfig then) {
        if (hasSameKey(replica, then, current)) {
            announcedEras.put(replica, era);
        }
    }

    private static boolean hasSameKey(int replica, ClusterConfig first, ClusterConfig other) {
        NodeId node = NodeId.replica(replica);
        return first.has(node) && other.has(node) && first.key(node).equals(other.key(node));
    }

    /**
     * Whether a quorum of the known replicas has confirmed, since this client started, that it has no later era. Until
     * then the client must not trust f + 1 signatures, because the configuration may be so old that more than f of its keys
     * are retired and leaked. Every quorum contains a correct, up-to-date replica unless a quorum of the keys is retired or
     * faulty, and such a replica announces the later era and proves it.
     */
    public boolean isEraConfirmed() {
        if (followsEraChanges && !eraConfirmed) {
            long confirming = announcedEras.values().stream()
                    .filter(era -> era <= current.era().number())
                    .count();
            eraConfirmed = confirming >= current.quorum().quorum();
        }
        return eraConfirmed || !followsEraChanges;
    }

    /** Returns the proof request for a newly connected replica, or empty if this client does not follow era changes. */
    public Optional<Bytes> proofRequest(int replica) {
        proofCursors.remove(replica);
        requeriedReplicas.remove(replica);
        return followsEraChanges ? Optional.of(EraProofChain.encodeRequest(current)) : Optional.empty();
    }

    /** Like {@link #proofRequest}, but returns empty while a long history may be arriving, which duplicates would delay. */
    public Optional<Bytes> repeatedProofRequest(int replica) {
        boolean isAhead =
                announcedEras.getOrDefault(replica, 0L) > current.era().number();
        return isAhead || proofCursors.containsKey(replica) ? Optional.empty() : proofRequest(replica);
    }

    /** Returns a proof request if the message shows that the replica has reached a new, unknown era. */
    public Optional<Bytes> proofRequestIfNewEra(int replica, Message message) {
        boolean needsProof =
                isFromLaterEra(message) && !Objects.equals(latestEraByReplica.put(replica, era(message)), era(message));
        return needsProof ? proofRequest(replica) : Optional.empty();
    }

    /** Returns whether the message is from an unknown later era, in which its sender may have a different key. */
    public boolean isFromLaterEra(Message message) {
        return followsEraChanges && era(message) > current.era().number();
    }

    /** Returns whether the message is a reply from an earlier or later era, in which its signer may have a different key. */
    public boolean isFromOtherEra(Message message) {
        return message instanceof Reply && era(message) != current.era().number();
    }

    /** Returns the era of the message, or 0 if the message does not carry one. */
    private static long era(Message message) {
        return message instanceof Reply reply ? Era.of(reply.root().statement().view()) : 0;
    }

    /**
     * The result of processing a reply to a proof request.
     *
     * @param newConfig the newer configuration that the reply proves, if any. All replicas are then asked for later proofs
     * @param followUpRequest the follow-up request for the sender, if the reply ended before the next transition was proven
     */
    public record ProofOutcome(Optional<ClusterConfig> newConfig, Optional<Bytes> followUpRequest) {
        public static final ProofOutcome NOTHING = new ProofOutcome(Optional.empty(), Optional.empty());
    }

    public ProofOutcome onProofResponse(int replica, Bytes responseBytes) {
        ClusterConfig from = proofCursors.getOrDefault(replica, current);
        try {
            EraProofChain.ProofResponse response = EraProofChain.decodeResponse(responseBytes);
            if (response.proofs().stream()
                    .allMatch(
                            proof -> proof.plan().plan().era() <= current.era().number())) {
                // A different replica replied first, or only the administrators changed. Administrator changes are
                // applied with the next era transition.
                return ProofOutcome.NOTHING;
            }
            EraProofChain.ChainProgress reached = EraProofChain.verifyChain(from, response, scheme);
            if (reached.provenConfig().era().number() > current.era().number()) {
                return new ProofOutcome(Optional.of(switchConfig(reached.provenConfig())), Optional.empty());
            }
            if (reached.isAheadOf(from)) {
                return requestProofsFrom(replica, reached.cursor());
            }
            if (!current.administrators().equals(initialAdministrators) && requeriedReplicas.add(replica)) {
                return requestProofsFrom(replica, discoveryBaseConfig);
            }
        } catch (MalformedMessage | ConfigException e) {
            LOG.debug("replica {} sent an invalid era transition proof: {}", replica, e.getMessage());
        }
        // The replica's announcement stands, because a correct replica can be unable to prove its era.
        unprovenClaimCount++;
        if (Long.bitCount(unprovenClaimCount) == 1) {
            LOG.warn(
                    "Cannot verify the reconfiguration that replica {} reported ({} such replies so far). The replica"
                            + " may still be fetching the state, or be faulty. If requests fail, replace this"
                            + " client's cluster.json with a current one",
                    replica,
                    unprovenClaimCount);
        }
        return ProofOutcome.NOTHING;
    }

    private ProofOutcome requestProofsFrom(int replica, ClusterConfig from) {
        proofCursors.put(replica, from);
        return new ProofOutcome(Optional.empty(), Optional.of(EraProofChain.encodeRequest(from)));
    }

    private ClusterConfig switchConfig(ClusterConfig next) {
        if (!eraConfirmed && !current.replicas().equals(next.replicas())) {
            LOG.warn(
                    "The cluster has reached era {}, which is newer than this client's cluster.json. Update the file:"
                            + " until then, every start trusts the replica keys of the old era.",
                    next.era().number());
        }
        LOG.info(
                "the cluster was reconfigured and now has replicas {} in era {}",
                next.era().members().ids(),
                next.era().number());
        announcedEras.keySet().removeIf(replica -> !hasSameKey(replica, current, next));
        current = next;
        discoveryBaseConfig = next.with(initialAdministrators);
        proofCursors.clear();
        requeriedReplicas.clear();
        return next;
    }
}
