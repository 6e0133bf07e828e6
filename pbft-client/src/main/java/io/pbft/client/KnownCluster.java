package io.pbft.client;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.Era;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.NodeId;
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
 * The cluster as a client knows it: at first by its {@code cluster.json}, and then by what replicas prove to it, link by link.
 * A replica is asked when it is connected, and when an answer shows that the cluster is further on. NOT thread-safe, but for
 * {@link #now}.
 */
final class KnownCluster {
    private static final Logger LOG = LoggerFactory.getLogger(KnownCluster.class);

    private final SignatureScheme scheme;
    private final boolean follows;
    private volatile ClusterConfig now;
    private long unproven;

    /** Those of the {@code cluster.json} that this client began with. */
    private final Administrators given;

    /**
     * Replicas that were asked how the administrators came to their keys from {@link #given} on. Whoever led from there to
     * {@link #now} may have left a change out, and what was signed with the key that it hid seems to be nobody's. To
     * misuse it takes the keys of those first administrators and of a quorum of the replicas of {@link #now}.
     */
    private final Set<Integer> askedAnew = new TreeSet<>();

    /** The last era that an answer of each replica showed: each is asked for it once, since one alone may say nothing. */
    private final Map<Integer, Long> seen = new TreeMap<>();

    /** Where a replica is asked to go on whose last answer did not reach the next link: {@link EraProofChain.Reached#next}. */
    private final Map<Integer, ClusterConfig> partly = new TreeMap<>();

    /** The era that each replica announced in a handshake with its key of {@link #now}. */
    private final Map<Integer, Long> announced = new TreeMap<>();

    private boolean confirmed;

    /** @param client whoever changes the cluster, an administrator, decides itself which era it speaks to */
    KnownCluster(ClusterConfig cluster, SignatureScheme scheme, int client) {
        this.follows = cluster.administrators().exist() && client < Administrators.FIRST_ID;
        this.now = cluster;
        this.given = cluster.administrators();
        this.scheme = scheme;
    }

    /** Any thread may ask. */
    ClusterConfig now() {
        return now;
    }

    /** Records a replica's announcement. {@code then} is the configuration whose key authenticated the replica. */
    void onEra(int replica, long era, ClusterConfig then) {
        if (hasSameKey(replica, then, now)) {
            announced.put(replica, era);
        }
    }

    private static boolean hasSameKey(int replica, ClusterConfig one, ClusterConfig other) {
        NodeId node = NodeId.replica(replica);
        return one.has(node) && other.has(node) && one.key(node).equals(other.key(node));
    }

    /**
     * Whether a quorum of the known replicas has confirmed, since this client started, that it knows no later era. Until
     * then the client must not trust f + 1 signatures, because the configuration may be so old that more than f of its keys
     * are retired and leaked. Every quorum contains a correct, up-to-date replica unless a quorum of the keys is retired or
     * faulty, and such a replica announces the later era and proves it.
     */
    boolean isConfirmed() {
        if (follows && !confirmed) {
            long confirming = announced.values().stream()
                    .filter(era -> era <= now.era().number())
                    .count();
            confirmed = confirming >= now.quorum().quorum();
        }
        return confirmed || !follows;
    }

    /** What a replica that was just connected is asked; nothing where the replicas of a cluster do not change. */
    Optional<Bytes> question(int replica) {
        partly.remove(replica);
        askedAnew.remove(replica);
        return follows ? Optional.of(EraProofChain.question(now)) : Optional.empty();
    }

    /** What {@code replica} is asked that has sent this. */
    Optional<Bytes> questionAfter(int replica, Message message) {
        boolean asks = isLater(message) && !Objects.equals(seen.put(replica, era(message)), era(message));
        return asks ? question(replica) : Optional.empty();
    }

    /** Whether it is from an era that this client does not know yet, where its sender may have another key. */
    boolean isLater(Message message) {
        return follows && era(message) > now.era().number();
    }

    /** 0 where it does not say. */
    private static long era(Message message) {
        return message instanceof Reply reply ? Era.of(reply.root().statement().view()) : 0;
    }

    /**
     * What came of an answer.
     *
     * @param next the cluster that it proves, where that is a newer one: all replicas are asked for what follows
     * @param question what its sender is asked now, where the answer ended before the next link was proven
     */
    record Learned(Optional<ClusterConfig> next, Optional<Bytes> question) {
        static final Learned NOTHING = new Learned(Optional.empty(), Optional.empty());
    }

    Learned learn(int replica, Bytes answer) {
        ClusterConfig from = partly.getOrDefault(replica, now);
        try {
            EraProofChain.Answer shown = EraProofChain.readAnswer(answer);
            if (shown.links().stream()
                    .allMatch(link -> link.plan().plan().era() <= now.era().number())) {
                // Another replica was faster, or only administrators have changed: who they are counts with the next
                // link.
                return Learned.NOTHING;
            }
            EraProofChain.Reached reached = EraProofChain.follow(from, shown, scheme);
            if (reached.proven().era().number() > now.era().number()) {
                return new Learned(Optional.of(changeTo(reached.proven())), Optional.empty());
            }
            if (reached.isBehind(from)) {
                return goOn(replica, reached.next());
            }
            if (!now.administrators().equals(given) && askedAnew.add(replica)) {
                return goOn(replica, now.with(given));
            }
        } catch (MalformedMessage | ConfigException e) {
            LOG.debug("replica {} shows no chain: {}", replica, e.getMessage());
        }
        // A later era that cannot be proven must not block the client for ever.
        announced.replace(replica, now.era().number());
        unproven++;
        if (Long.bitCount(unproven) == 1) {
            LOG.warn(
                    "replica {} says that the cluster has other replicas now, and does not prove it ({} such answers so"
                            + " far): it lies, or this client's cluster.json is of another cluster",
                    replica,
                    unproven);
        }
        return Learned.NOTHING;
    }

    private Learned goOn(int replica, ClusterConfig from) {
        partly.put(replica, from);
        return new Learned(Optional.empty(), Optional.of(EraProofChain.question(from)));
    }

    private ClusterConfig changeTo(ClusterConfig next) {
        if (!confirmed && !now.replicas().equals(next.replicas())) {
            LOG.warn(
                    "The cluster has reached era {}, which is newer than this client's cluster.json. Update the file:"
                            + " until then, every start trusts the replica keys of the old era.",
                    next.era().number());
        }
        LOG.info(
                "the cluster has changed: its replicas are {} now, in era {}",
                next.era().members().ids(),
                next.era().number());
        announced.keySet().removeIf(replica -> !hasSameKey(replica, now, next));
        now = next;
        partly.clear();
        askedAnew.clear();
        return next;
    }
}
