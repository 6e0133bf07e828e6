package io.pbft.audit.observer;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.replica.ledger.LedgerFrames;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.RemoteLedgerSource;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import io.pbft.transport.discovery.ProofSearch;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The connections through which an observer reads the ledgers of the replicas. The configuration only selects the
 * peers, because the copier verifies everything that they send. One thread calls this class, except for {@link #expire}.
 */
public final class VoterSources implements AutoCloseable {
    private final NodeId self;
    private final Bytes privateKey;
    private final Administrators trustedAdministrators;
    private ClusterConfig cluster;
    private Transport transport;
    private volatile Map<NodeId, RemoteLedgerSource> sources = Map.of();

    public VoterSources(ClusterConfig cluster, int client, Bytes privateKey) {
        this.self = NodeId.client(client);
        this.privateKey = privateKey;
        this.trustedAdministrators = cluster.administrators();
        this.cluster = cluster;
        this.transport = connect();
    }

    private Transport connect() {
        Map<NodeId, RemoteLedgerSource> connected = new TreeMap<>();
        FrameHandler handler = new FrameHandler() {
            @Override
            public void onFrame(InboundConnection from, Bytes frame) {
                RemoteLedgerSource source = sources.get(from.peer());
                if (source != null && LedgerFrames.isResponse(frame)) {
                    source.onResponse(frame);
                }
            }

            @Override
            public void onPeerConnection(NodeId peer, boolean up) {}
        };
        PublicKey publicKey = new Ed25519().signer(privateKey).publicKey();
        Transport opened = new Transport(TransportConfig.client(cluster, self, publicKey, privateKey), handler);
        for (ClusterConfig.ReplicaInfo replica : cluster.replicas()) {
            NodeId peer = NodeId.replica(replica.id());
            connected.put(
                    peer,
                    new RemoteLedgerSource(
                            "replica " + replica.id(), frame -> opened.send(peer, Lane.BULK, frame), System::nanoTime));
        }
        sources = connected;
        opened.start();
        return opened;
    }

    /** Returns the replicas in descending order, because the first replica is the most likely primary. */
    List<LedgerSource> sources() {
        List<LedgerSource> all = new ArrayList<>(sources.values());
        Collections.reverse(all);
        return all;
    }

    /** Reconnects if {@code proven} is a later era with different replicas. No read may be in flight. */
    public void moveTo(ClusterConfig proven) {
        if (proven.era().number() > cluster.era().number()) {
            boolean same = proven.replicas().equals(cluster.replicas());
            cluster = proven;
            if (!same) {
                transport.close();
                transport = connect();
            }
        }
    }

    /** Looks for a later era if a replica has presented an unknown key, as all of them do after a round of renewals. */
    void findRenewedKeys() {
        if (transport.lastUnknownKey().isPresent()) {
            ProofSearch search = new ProofSearch(self, privateKey, Bytes.EMPTY, 0, ProofSearch.TIMEOUT);
            moveTo(search.run(searchStart(), cluster.replicas(), proofs -> true));
        }
    }

    /**
     * Returns the newest era with the administrators of the operator's file. A faulty source may have omitted a key change
     * from the proofs so far, and the replicas send only the changes after the configuration that a search starts from.
     */
    public ClusterConfig searchStart() {
        return cluster.charter().exists() ? cluster : cluster.with(trustedAdministrators);
    }

    /** Fails the reads of replicas that have stopped responding. Thread-safe. */
    void expire() {
        sources.values().forEach(RemoteLedgerSource::expire);
    }

    @Override
    public void close() {
        transport.close();
    }
}
