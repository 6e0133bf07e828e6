package io.pbft.benchmarks.floor;

import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.VerifierContext;
import io.pbft.protocol.VerifierResult;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.Operation;
import io.pbft.replica.ReplySealer;
import io.pbft.replica.core.Effect;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * An unreplicated key-value server, which is the baseline for the cost of replication. Like a replica, it uses TLS,
 * verifies signed requests, fsyncs a journal with group commit, takes checkpoints, and signs the replies of a batch
 * once. It runs no agreement protocol and does not detect duplicate requests.
 *
 * <p>It uses the key and address of replica 0.
 *
 * <pre>
 * network -> verify -> core: gather, append -> journal -> core: apply -> replies: sign -> network
 * </pre>
 */
public final class UnreplicatedServer implements FrameHandler, AutoCloseable {
    private static final NodeId SELF = NodeId.replica(0);
    private static final int CACHE_ENTRIES = 50_000;

    private final KvStateMachine service = new KvStateMachine();
    private final Verifier verifier;
    private final ReplySealer replySealer;
    private final int checkpointInterval;
    private final int batchOperationsMax;
    private final int pipelineDepth;
    private final ExecutorService verifyExecutor =
            Executors.newSingleThreadExecutor(task -> daemon(task, "floor-verify"));
    private final ExecutorService coreExecutor = Executors.newSingleThreadExecutor(task -> daemon(task, "floor-core"));
    private final ExecutorService replyExecutor =
            Executors.newSingleThreadExecutor(task -> daemon(task, "floor-replies"));
    private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
    private final SegmentJournal journal;
    private final LmdbStateStore store;
    private final Transport transport;

    // Accessed only by the core thread.
    private final Deque<Signed<Request>> queuedRequests = new ArrayDeque<>();
    private long seq;
    private int batchesInFlight;

    /**
     * Starts the server.
     *
     * @param folder the directory that contains the private key of replica 0 and receives the journal and state
     */
    public UnreplicatedServer(ClusterConfig cluster, Path folder) {
        Bytes privateKey = KeyFiles.readPrivate(folder.resolve("key.pem"));
        Ed25519 scheme = new Ed25519();
        Signer signer = scheme.signer(privateKey);
        this.verifier = new Verifier(VerifierContext.of(cluster).withSelf(SELF), scheme, CACHE_ENTRIES);
        this.replySealer = new ReplySealer(SELF.index(), new Sealer(cluster.clusterId(), SELF, signer));
        this.checkpointInterval = cluster.parameters().checkpointInterval();
        this.batchOperationsMax = cluster.parameters().batchOperationsMax();
        this.pipelineDepth = cluster.parameters().pipelineDepth();
        this.journal = SegmentJournal.open(folder, this::runOnCoreThread, failure::set);
        if (!journal.load().isEmpty()) {
            throw new IllegalStateException("This server requires an empty journal");
        }
        this.store = LmdbStateStore.open(folder, this::runOnCoreThread, failure::set);
        Map<NodeId, PublicKey> keys = new TreeMap<>();
        keys.put(SELF, cluster.key(SELF));
        for (ClusterConfig.ClientInfo client : cluster.clients()) {
            keys.put(NodeId.client(client.id()), client.publicKey());
        }
        ClusterConfig.ReplicaInfo own = cluster.replicas().get(SELF.index());
        InetSocketAddress address = new InetSocketAddress(own.host(), own.port());
        this.transport =
                new Transport(TransportConfig.replica(SELF, privateKey, address, Map.of(SELF, address), keys), this);
        transport.start();
    }

    /** Returns the failure that stopped the server, or null. */
    public @Nullable Throwable failure() {
        return failure.get();
    }

    private void runOnCoreThread(Runnable task) {
        try {
            coreExecutor.execute(() -> runRecordingFailure(task));
        } catch (RejectedExecutionException e) {
            failure.compareAndSet(null, e);
        }
    }

    private void runRecordingFailure(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | Error e) {
            failure.compareAndSet(null, e);
            throw e;
        }
    }

    @Override
    public void onFrame(InboundConnection from, Bytes frame) {
        verifyExecutor.execute(() -> runRecordingFailure(() -> verify(from.peer(), frame)));
    }

    @Override
    public void onPeerConnection(NodeId peer, boolean up) {
        // The transport drops replies to disconnected clients.
    }

    private void verify(NodeId from, Bytes frame) {
        try {
            if (verifier.verify(from, Codec.decode(frame)) instanceof VerifierResult.Accepted accepted) {
                Signed<Request> request = accepted.message().signed(Request.class);
                runOnCoreThread(() -> {
                    queuedRequests.add(request);
                    journalNextBatch();
                });
            }
        } catch (MalformedMessage e) {
            // Malformed frames are ignored.
            return;
        }
    }

    /** Batches the waiting requests, unless the pipeline depth of a primary has been reached. */
    private void journalNextBatch() {
        if (queuedRequests.isEmpty() || batchesInFlight == pipelineDepth) {
            return;
        }
        List<Signed<Request>> requests = new ArrayList<>();
        int operations = 0;
        while (!queuedRequests.isEmpty() && operations < batchOperationsMax) {
            Signed<Request> next = queuedRequests.remove();
            requests.add(next);
            operations += next.statement().operations().size();
        }
        Batch batch = new Batch(System.currentTimeMillis(), requests);
        long number = ++seq;
        batchesInFlight++;
        journal.append(
                () -> List.of(new JournalEntry(JournalEntry.Kind.PROPOSAL, number, 0, Bytes.wrap(Codec.encode(batch)))),
                () -> execute(number, batch));
    }

    private void execute(long number, Batch batch) {
        batchesInFlight--;
        List<Effect.UnsignedReply> answers = new ArrayList<>();
        for (Signed<Request> signed : batch.requests()) {
            Request request = signed.statement();
            for (int i = 0; i < request.operations().size(); i++) {
                Bytes payload = request.operations().get(i);
                Bytes result = service.apply(
                        new Operation(payload, request.client(), number, batch.timeMillis(), Digest.ZERO),
                        store.state());
                answers.add(new Effect.UnsignedReply(
                        request.client(),
                        request.epoch(),
                        request.firstNumber() + i,
                        number,
                        batch.timeMillis(),
                        Digest.of(payload),
                        Outcome.EXECUTED,
                        result,
                        true));
            }
        }
        replyExecutor.execute(() -> runRecordingFailure(() -> replySealer.seal(
                new Effect.SendReplies(0, answers),
                (client, reply) -> transport.send(client, Lane.BULK, Bytes.wrap(Codec.encode(reply))))));
        if (number % checkpointInterval == 0) {
            store.takeCheckpoint(number, Map.of(), root -> {
                journal.truncate(number);
                store.markStable(number, Set.of());
            });
        }
        journalNextBatch();
    }

    @Override
    public void close() {
        transport.close();
        verifyExecutor.shutdownNow();
        journal.close();
        store.close();
        coreExecutor.shutdownNow();
        replyExecutor.shutdownNow();
    }

    private static Thread daemon(Runnable task, String name) {
        Thread thread = new Thread(task, name);
        thread.setDaemon(true);
        return thread;
    }
}
