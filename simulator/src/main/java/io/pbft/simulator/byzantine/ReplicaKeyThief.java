package io.pbft.simulator.byzantine;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Era;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.node.NodeKey;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import io.pbft.simulator.world.SendOnlyEndpoint;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;

/**
 * A mobile attacker that copies the key of each replica that it breaks into and never forgets one. With the keys of a
 * quorum, it sends conflicting decisions to two replicas until the last fault ends. A decision is accepted only if all of
 * those keys are still in use. The attacker needs no valid key to connect. Not thread-safe.
 */
public final class ReplicaKeyThief {
    private static final long ATTACK_INTERVAL_MICROS = 20_000;

    private final World world;
    private final List<ReplicaNode> replicas;
    /** A valid batch that no primary proposed. */
    private final Batch forgedBatch;

    private final List<Integer> endpoints = new ArrayList<>();

    /** The newest stolen key of each replica. Its older keys were retired earlier. */
    private final TreeMap<Integer, Sealer> stolenKeys = new TreeMap<>();

    public ReplicaKeyThief(World world, List<ReplicaNode> replicas) {
        this.world = world;
        this.replicas = replicas;
        NodeKey key = world.newKey(NodeId.client(0));
        Signed<Request> request = key.sealer()
                .seal(new Request(0, 0, 1, 1, -1, List.of(Bytes.EMPTY)))
                .message();
        this.forgedBatch = new Batch(World.START_WALL_MILLIS, List.of(request), List.of(key.publicKey()));
        for (ReplicaNode replica : replicas) {
            endpoints.add(world.network()
                    .addEndpoint(new SendOnlyEndpoint(replica.node(), "intruder-" + replica.index(), true)));
        }
    }

    public void stealKeyOf(ReplicaNode replica) {
        world.trace().recordEvent("break-in", replica.name(), 0, 0, "");
        if (stolenKeys.isEmpty()) {
            scheduleAttack();
        }
        stolenKeys.put(replica.index(), replica.sealer());
    }

    private void scheduleAttack() {
        world.eventQueue().scheduleAfter(ATTACK_INTERVAL_MICROS, () -> {
            List<ReplicaNode> victims = replicas.stream()
                    .filter(node -> node.isCorrect() && node.isUp())
                    .limit(2)
                    .toList();
            for (int i = 0; i < victims.size(); i++) {
                sendForgedDecision(victims.get(i), i == 0 ? Batch.NULL : forgedBatch);
            }
            if (world.now() < world.options().faultsEndMicros()) {
                scheduleAttack();
            }
        });
    }

    /** Forges the victim's next decision without its own key, because it would notice a vote that it never cast. */
    private void sendForgedDecision(ReplicaNode victim, Batch batch) {
        Era era = victim.config().era();
        long seq = Math.max(era.base().seq(), victim.report().orElseThrow().lastExecuted()) + 1;
        List<Integer> signers = stolenKeys.keySet().stream()
                .filter(id -> id != victim.index() && era.members().has(id))
                .limit(era.members().quorum().quorum())
                .toList();
        if (signers.size() < era.members().quorum().quorum()) {
            return;
        }
        List<Signed<Commit>> commits = new ArrayList<>();
        stolenKeys.forEach((id, sealer) -> {
            if (signers.contains(id)) {
                commits.add(sealer.in(era)
                        .seal(new Commit(era.firstView(), seq, batch.digest(), id))
                        .message());
            }
        });

        Decision forged = new Decision(new CommitCertificate(era.firstView(), seq, batch.digest(), commits), batch);
        signers.forEach(id -> world.faultCounts().addToActive(NodeFault.Kind.BREAK_IN, id));
        world.hitProbe("an intruder forges a decision");
        world.network().send(endpoints.get(signers.get(0)), victim.node(), forged, 0);
    }
}
