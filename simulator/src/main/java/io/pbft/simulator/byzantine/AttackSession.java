package io.pbft.simulator.byzantine;

import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Statement;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The classes, keys and batches that the users' attacks of one run share. Not thread-safe. */
final class AttackSession {
    private static final int BATCHES_MAX = 256;

    private final Map<Digest, Batch> recentBatches = new LinkedHashMap<>();
    private final Map<String, List<AttackLoader>> loaders = new HashMap<>();
    private final Map<NodeId, ByzantineHost> members = new HashMap<>();

    /** The keys that observed batches listed for their clients. A new batch must list them too. */
    private final Map<Integer, PublicKey> clientKeys = new HashMap<>();

    /** Adds a faulty replica, and returns the copies of its attack. A simulation has a second copy as a control. */
    List<AttackLoader> join(ByzantineHost host, AttackCode code) {
        members.put(NodeId.replica(host.self()), host);
        return loaders.computeIfAbsent(
                code.location,
                location -> host instanceof SimulatedHost
                        ? List.of(new AttackLoader(code, false), new AttackLoader(code, true))
                        : List.of(new AttackLoader(code, false)));
    }

    /** Signs with the signer's key if the signer is a member, and otherwise attaches a signature that does not match. */
    <S extends Statement> Signed<S> sign(S statement, ByzantineHost host) {
        ByzantineHost signer = members.get(statement.signer());
        return signer != null
                ? signer.sealer().seal(statement).message()
                : new Signed<>(
                        statement,
                        sign(new Prepare(0, 0, Digest.ZERO, host.self()), host).signature());
    }

    /** Returns the batch with this digest, if a member has recently seen it. */
    Optional<Batch> knownBatch(Digest digest) {
        return Optional.ofNullable(recentBatches.get(digest));
    }

    void observe(Batch batch) {
        recentBatches.put(batch.digest(), batch);
        if (recentBatches.size() > BATCHES_MAX) {
            recentBatches.remove(recentBatches.keySet().iterator().next());
        }
        for (int i = 0; i < batch.keys().size(); i++) {
            clientKeys.put(
                    batch.requests().get(i).statement().client(), batch.keys().get(i));
        }
    }

    Batch batch(long timeMillis, List<Signed<Request>> requests) {
        List<PublicKey> keys = requests.stream()
                .map(request -> clientKeys.get(request.statement().client()))
                .toList();
        return new Batch(timeMillis, requests, keys.contains(null) ? List.of() : keys);
    }
}
