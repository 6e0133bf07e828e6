package io.pbft.replica.server.runtime;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.files.ProofFiles;
import io.pbft.replica.server.status.Readiness;
import io.pbft.transport.DaemonThreads;
import io.pbft.transport.Incident;
import io.pbft.transport.PeriodicTask;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import io.pbft.transport.discovery.AnnouncedEra;
import io.pbft.transport.discovery.ProofSearch;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the current era for a replica that its peers cannot lead there with LINK messages. Either it does not know their
 * keys, because they were renewed while it was offline, or it needs older proofs than they hold in memory, or it is a
 * learner that must skip the eras in which a former member had its ID.
 *
 * <p>The peers are not trusted. Every proof needs the signatures that a client requires, which is more than a LINK
 * needs, so retired keys gain nothing from this path. Thread-safe.
 */
final class MissedEraFinder implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaServer.class);
    private static final long CHECK_INTERVAL_SECONDS = 3;
    private static final long PAUSE_SECONDS_MAX = 60;

    private final int id;
    private final PublicKey ownKey;
    private final ClusterConfig cluster;
    private final ReplicaFolder directory;
    private final Set<Integer> connectedMembers;
    private final Consumer<ClusterConfig> onEraFound;

    /** The members that announced an era beyond the next one. */
    private final Set<Integer> membersFarAhead = ConcurrentHashMap.newKeySet();

    private volatile Runnable stopAction = () -> {};

    // Only the searching thread uses these two fields.
    private long unknownKeys;
    private long pauseSeconds = CHECK_INTERVAL_SECONDS;

    /**
     * @param connectedMembers the members that are connected at any time
     * @param onEraFound receives a later configuration, once the proofs that lead to it are stored
     */
    MissedEraFinder(
            int id,
            PublicKey ownKey,
            ClusterConfig cluster,
            ReplicaFolder directory,
            Set<Integer> connectedMembers,
            Consumer<ClusterConfig> onEraFound) {
        this.id = id;
        this.ownKey = ownKey;
        this.cluster = cluster;
        this.directory = directory;
        this.connectedMembers = connectedMembers;
        this.onEraFound = onEraFound;
    }

    /** Returns whether this replica is a learner, and a former member has its ID in the given later era. */
    boolean mustSkip(ClusterConfig later) {
        return !cluster.era().members().has(id)
                && later.replica(id)
                        .filter(member -> !member.publicKey().equals(ownKey))
                        .isPresent();
    }

    void onGreeting(int member, Bytes greeting) {
        if (AnnouncedEra.of(greeting) > cluster.era().number() + 1) {
            membersFarAhead.add(member);
        }
    }

    void start(Transport transport, Bytes greeting) {
        Thread thread = DaemonThreads.create("pbft-" + id + "-discovery", () -> runChecks(transport, greeting));
        stopAction = thread::interrupt;
        thread.start();
    }

    private void runChecks(Transport transport, Bytes greeting) {
        unknownKeys = transport.stats().count(Incident.REFUSED_KEY);
        Runnable check = new PeriodicTask("the search for missed eras", () -> check(transport, greeting));
        try {
            while (true) {
                TimeUnit.SECONDS.sleep(pauseSeconds);
                check.run();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Unknown keys trigger a search even with a quorum, because that quorum may consist of retired keys. */
    private void check(Transport transport, Bytes greeting) {
        long before = unknownKeys;
        unknownKeys = transport.stats().count(Incident.REFUSED_KEY);
        boolean mayLag = unknownKeys > before
                || !membersFarAhead.isEmpty()
                || !Readiness.hasQuorum(cluster.quorum(), connectedMembers.size());
        pauseSeconds = mayLag ? Math.min(2 * pauseSeconds, PAUSE_SECONDS_MAX) : CHECK_INTERVAL_SECONDS;
        if (mayLag) {
            queryPeersForProofs(greeting);
        }
    }

    /** Tries the next key too, because peers accept only that key if it was rotated in while the replica was offline. */
    private void queryPeersForProofs(Bytes greeting) {
        List<ReplicaInfo> peers = cluster.replicas().stream()
                .filter(peer -> peer.id() != id
                        && (!connectedMembers.contains(peer.id()) || membersFarAhead.contains(peer.id())))
                .toList();
        ClusterConfig target = cluster;
        for (Path key : List.of(directory.key(), directory.nextKey())) {
            try {
                if (!peers.isEmpty() && target.equals(cluster) && Files.exists(key)) {
                    ProofRecorder follower = new ProofRecorder();
                    new ProofSearch(
                                    NodeId.replica(id),
                                    KeyFiles.readPrivate(key),
                                    TransportConfig.PROOFS_ONLY_PREFIX.concat(greeting),
                                    0,
                                    ProofSearch.TIMEOUT)
                            .run(cluster, peers, follower);
                    target = follower.target;
                }
            } catch (KeyFiles.KeyFileException e) {
                LOG.warn("replica {} cannot query its peers for later eras: {}", id, e.getMessage());
            }
        }
        if (!target.equals(cluster) && !Thread.currentThread().isInterrupted()) {
            onEraFound.accept(target);
        }
    }

    /** Stores the proofs. It stops before a removal of this replica, because a removed replica stays in its last era. */
    private final class ProofRecorder implements ProofSearch.Listener {
        private volatile ClusterConfig provenConfig = cluster;

        /** The newest proven era that this replica can enter. */
        private volatile ClusterConfig target = cluster;

        @Override
        public boolean onProven(List<Link> proofs) {
            ClusterConfig next = provenConfig;
            ClusterConfig enterable = target;
            List<Link> followed = new ArrayList<>();
            for (Link proof : proofs) {
                boolean isMember = enterable.era().members().has(id);
                if (isMember && !proof.plan().plan().members().has(id)) {
                    break;
                }
                next = next.next(proof);
                followed.add(proof);
                if (isMember || !mustSkip(next)) {
                    enterable = next;
                }
            }
            try {
                new ProofFiles(directory.path()).add(followed);
            } catch (StorageFailure e) {
                LOG.warn("replica {} cannot store the proofs of the eras that it missed: {}", id, e.getMessage());
                return false;
            }
            provenConfig = next;
            target = enterable;
            return followed.size() == proofs.size();
        }
    }

    @Override
    public void close() {
        stopAction.run();
    }
}
