package io.pbft.simulator.attack;

import io.pbft.crypto.Digest;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.Outbox;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.admin.Registry;
import io.pbft.simulator.attack.AttackPlan.Parameter;
import io.pbft.simulator.node.FixedRateClient;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import io.pbft.simulator.world.InFlightMessage;
import io.pbft.simulator.world.MessageHash;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * A Byzantine replica that tries to become the primary and then to delay one client. It adapts to the backups: it ignores a
 * request for as long as only the client knows it, and starts its delay when a backup forwards the request. Not thread-safe.
 */
final class Adversary implements Outbox {
    /** The claims that the replica makes in its STATUS while it is a backup. */
    enum FalseStatus {
        NONE,
        LEFT_VIEW,
        /** The claim comes with a VIEW-CHANGE, which only the primary receives. */
        LEFT_VIEW_SIGNED,
        COMPLAINT,
        AWAITS_CHECKPOINT,
        FAR_AHEAD
    }

    private static final long ACTIVE_MICROS_PER_PERIOD = 500_000;

    /** A backup claims to have left the view only for half of this period, so that it also qualifies for handovers. */
    private static final long CLAIM_PERIOD_MICROS = 20_000_000;

    private final World world;
    private final ReplicaNode node;
    private final AttackPlan plan;
    private final int victim;

    /** Whether each of the victim's requests is attacked. */
    private final Map<Digest, Boolean> attackedRequests = new HashMap<>();

    private final Set<Digest> forwardedRequests = new HashSet<>();
    private final Set<Digest> attackedBatches = new HashSet<>();
    private boolean releasing;
    private boolean leads;

    /** The batch with the jar change that began the last stall. */
    private long stalledSeq;

    private long stallEndMicros;
    private long stallCount;

    private Adversary(World world, ReplicaNode node, AttackPlan plan, int victim) {
        this.world = world;
        this.node = node;
        this.plan = plan;
        this.victim = victim;
    }

    static void install(World world, ReplicaNode node, AttackPlan plan, int victim) {
        Adversary adversary = new Adversary(world, node, plan, victim);
        node.makeByzantine(adversary, adversary::shouldDeliver, adversary::updateRole);
        // Without the preference, the replica never hands over.
        Config config = node.config();
        node.setNextStartConfig(new Config(
                config.self(),
                config.quorum(),
                config.clients(),
                ProtocolParameters.DEFAULT,
                config.terms(),
                config.founders(),
                config.era(),
                config.links()));
    }

    private long holdMicros() {
        boolean isOpening = world.now() - FixedRateClient.STARTUP_MICROS < 1_000L * plan.get(Parameter.OPENING);
        return (isOpening ? 3_000L : 1_000L) * plan.get(Parameter.HOLD);
    }

    private void updateRole() {
        leads = node.report().map(ReplicaReport::primary).orElse(false);
    }

    private boolean shouldDeliver(NodeId from, Message message) {
        if (message instanceof Signed<?> own && own.statement().signer().equals(node.node())) {
            // The core must not learn of a VIEW-CHANGE that it did not send, which the primary relays.
            return false;
        }
        if (releasing
                || !leads
                || (plan.get(Parameter.STALL) > 0 && plan.get(Parameter.HOLD) == 0)
                || !(message instanceof Signed<?> signed && signed.statement() instanceof Request request)
                || request.client() != victim
                || !attackedRequests.computeIfAbsent(request.digest(), unused -> shouldAttackNextRequest())) {
            return true;
        }
        if (from.isClient() && plan.get(Parameter.RELAY) == 1) {
            broadcast(message);
        } else if (from.isReplica() && forwardedRequests.add(request.digest())) {
            world.eventQueue().scheduleAfter(plan.get(Parameter.DELAYED) == 0 ? holdMicros() : 0, () -> {
                releasing = true;
                node.deliver(new InFlightMessage(from, message, MessageHash.of(message)));
                releasing = false;
            });
        }
        return false;
    }

    private boolean shouldAttackNextRequest() {
        long periodMicros = 1_000_000L * plan.get(Parameter.PERIOD);
        return attackedRequests.size() % plan.get(Parameter.EVERY) == 0
                && (periodMicros == 0 || world.now() % periodMicros < ACTIVE_MICROS_PER_PERIOD);
    }

    @Override
    public void broadcast(Message message) {
        for (int replica = 0; replica < world.options().replicas(); replica++) {
            if (replica != node.index()) {
                send(NodeId.replica(replica), message);
            }
        }
    }

    @Override
    public void send(NodeId to, Message message) {
        if (message instanceof Status status && !leads && !status.changingView()) {
            sendFalseStatus(to, status);
        } else if (!shouldWithhold(to, message.type())) {
            long micros = Math.max(delayMicros(to, message), stallMicros(to, message));
            world.network().send(node.endpoint(), to, message, micros);
        }
    }

    /** Leaves two backups waiting for the checkpoint before a jar change, which the third backup does not receive. */
    private long stallMicros(NodeId to, Message message) {
        if (world.now() >= stallEndMicros
                && message instanceof ProposedBatch proposed
                && proposed.prePrepare().statement().seq() > stalledSeq
                && Registry.hasJarChange(proposed.batch())) {
            stalledSeq = proposed.prePrepare().statement().seq();
            stallEndMicros = world.now() + 1_000L * plan.get(Parameter.STALL);
            stallCount++;
        }
        boolean isStalling = leads && to.isReplica() && world.now() < stallEndMicros;
        return isStalling && !passesStall(backupPosition(to, 0), message) ? stallEndMicros - world.now() : 0;
    }

    private boolean passesStall(int backup, Message message) {
        Message header = message instanceof ProposedBatch proposed ? proposed.prePrepare() : message;
        if (header instanceof Signed<?> signed && signed.statement() instanceof Checkpoint checkpoint) {
            boolean isFavored = plan.get(Parameter.ALTERNATE) == 1 && backup == 1 + stallCount % 2;
            return checkpoint.seq() < stalledSeq - 1 || isFavored;
        }
        return header instanceof Signed<?> signed
                && signed.statement() instanceof Vote vote
                && (vote.seq() < stalledSeq || (vote.seq() == stalledSeq && backup != 0));
    }

    private boolean shouldWithhold(NodeId to, MessageType type) {
        boolean isVote = type == MessageType.PREPARE || type == MessageType.COMMIT;
        boolean isOptional = to.isClient() || type == MessageType.CHECKPOINT || (isVote && !leads);
        return (plan.get(Parameter.MUTE) == 1 && isOptional)
                || (plan.get(Parameter.STARVE) == 1 && leads && to.isReplica() && backupPosition(to, 0) == 0);
    }

    /** Returns 0, 1 or 2. The order of the backups depends on {@code rotation}. */
    private int backupPosition(NodeId backup, long rotation) {
        return (int) ((Math.floorMod(backup.index() - node.index(), 4) + rotation) % 3);
    }

    private long delayMicros(NodeId to, Message message) {
        if (message.type() == MessageType.NEW_VIEW) {
            return 1_000L * plan.get(Parameter.NEW_VIEW);
        }
        int delayed = plan.get(Parameter.DELAYED);
        if (delayed > 0 && message instanceof ProposedBatch proposed && containsAttackedRequest(proposed)) {
            attackedBatches.add(proposed.prePrepare().statement().digest());
            long seq = proposed.prePrepare().statement().seq();
            return delayed == 1 || backupPosition(to, seq) == 0 ? holdMicros() : 0;
        }
        // One backup lacks the PRE-PREPARE and a second one this COMMIT, so only the third can execute and reply.
        boolean isNeededCommit = message instanceof Signed<?> signed
                && signed.statement() instanceof Commit commit
                && attackedBatches.contains(commit.digest())
                && backupPosition(to, commit.seq()) != 2;
        return isNeededCommit ? holdMicros() : 0;
    }

    private boolean containsAttackedRequest(ProposedBatch proposed) {
        return proposed.batch().requests().stream()
                .anyMatch(request ->
                        forwardedRequests.contains(request.statement().digest()));
    }

    private void sendFalseStatus(NodeId to, Status real) {
        long view = real.view();
        boolean claims = world.now() % CLAIM_PERIOD_MICROS < CLAIM_PERIOD_MICROS / 2;
        Status left = claims ? new Status(view + 1, true, real.lastExecuted(), real.stableSeq(), true) : real;
        List<Message> messages = switch (FalseStatus.values()[plan.get(Parameter.STATUS)]) {
            case NONE -> List.of(real);
            case LEFT_VIEW -> List.of(left);
            case LEFT_VIEW_SIGNED ->
                claims && to.index() == view % 4 ? List.of(viewChange(view + 1), left) : List.of(left);
            case COMPLAINT -> List.of(real.asSlowPrimaryReport(), real);
            case AWAITS_CHECKPOINT ->
                List.of(new Status(
                        view, false, real.lastExecuted(), real.stableSeq(), true, real.lastExecuted() + 256));
            case FAR_AHEAD -> List.of(new Status(view, false, real.lastExecuted() + 1_000, real.stableSeq(), true));
        };
        if (!messages.equals(List.of(real))) {
            world.faultCounts().add(FalseStatus.class);
        }
        messages.forEach(message -> world.network().send(node.endpoint(), to, message, 0));
    }

    private Message viewChange(long view) {
        return node.sealer()
                .seal(new ViewChange(view, CheckpointCertificate.GENESIS, List.of(), node.index()))
                .message();
    }
}
